/**
 * Provides the directories for working files: the snapshot directory, and `.etcd-agent-work` in the state and data
 * directories. Each is a `SnapshotStore`, so that a result is stored by a rename.
 */

import { join } from 'node:path';
import {
  DirectoryUnavailableError,
  FileError,
  gatedWork,
  ignoreErrors,
  isOnLocalDisk,
} from '@etcd-agent/platform';
import { etcdReserveBytes, Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { explainInaccessible } from '../../../host/inaccessible-path.js';
import { prepareDataDir } from '../../../member/data/data-dir.js';
import { compareFileSystems, deviceOf, fileBytes } from '../../../member/data/file-systems.js';
import { databasePath } from '../../../member/data/read-database.js';
import { etcdFileOwner } from '../../../member/service/start-etcd.js';
import { isOwnDirectory, WorkLayout } from '../layout/work-layout.js';
import type { SnapshotMarks } from '../retention/snapshot-marks.js';
import { SnapshotStore } from '../snapshot-store.js';
import { removeTestRestores } from '../test-restore.js';
import {
  chooseWorkDisk,
  describeShortage,
  isAmple,
  usableBytes,
  type WorkDisk,
  type WorkRequest,
} from './plan/choose-work-disk.js';
import type { WorkingCopies } from './working-copies.js';

interface Candidate extends WorkDisk {
  readonly store: SnapshotStore;
  readonly hasData: boolean;
}

interface Candidates {
  disks: Candidate[];
  /** The reasons why the other directories are unusable. */
  readonly problems: string[];
}

export class WorkDirectories {
  /** The directory that was chosen last. */
  latest: SnapshotStore | undefined;
  /** The directories in which abandoned work still waits for a hung mount. */
  private readonly blocked = new Set<string>();
  /** Whether each data directory has working files. The others are not searched, because their disk may have stalled. */
  private readonly usedDataDirs = new Map<string, boolean>();

  constructor(
    private readonly host: AgentHost,
    private readonly marks: SnapshotMarks,
    private readonly backups: () => Promise<SnapshotStore>,
    private readonly copies: Pick<WorkingCopies, 'evict' | 'evictableBytes'>,
  ) {}

  /** Returns a prepared directory, or throws a Fault that says how much space each disk needs. */
  async choose(request: WorkRequest): Promise<SnapshotStore> {
    return (await this.chooseAmong(await this.inspectFor(request), request)).store;
  }

  /** Runs work in the chosen directory, then removes its scratch files and processes. Call this within `Snapshots.task`. */
  async use<T>(request: WorkRequest, act: (work: SnapshotStore) => Promise<T>): Promise<T> {
    return this.runIn(await this.choose(request), act);
  }

  /**
   * Like `use`, for a test restore. Only an attempt shows whether a share has the owners and locks that etcd needs, so
   * a test that fails there is repeated on a local disk. `act` must then leave `reserveBytes` free.
   */
  async useForTest<T>(
    request: WorkRequest,
    act: (work: SnapshotStore, reserveBytes?: number) => Promise<T>,
  ): Promise<T> {
    const first = await this.chooseAmong(await this.inspectFor(request), request);
    try {
      return await this.runIn(first.store, act);
    } catch (error) {
      if (first.kind !== 'share' || !mayDependOnDisk(error)) throw error;
      const { disks, problems } = await this.inspect();
      const local = disks.filter(({ kind }) => kind !== 'share');
      if (chooseWorkDisk(local, request) === undefined) throw withShortages(error, local, request);
      const disk = await this.chooseAmong({ disks: local, problems }, request);
      this.host.log.info(
        { err: error, directory: disk.directory },
        'repeating a test restore on a local disk',
      );
      return this.runIn(disk.store, (work) => act(work, disk.reserveBytes)).catch((again: unknown) => {
        throw mayDependOnDisk(again) ? withShortages(again, [disk], request) : again;
      });
    }
  }

  /** Returns the directory with the most space for working files. It writes nothing, because a share may hang. */
  async capacity(
    backups: { readonly isWritable: boolean },
    scope: 'allDisks' | 'otherDisks' = 'allDisks',
  ): Promise<{ directory: string; freeBytes: number }> {
    const disks: Candidate[] = [];
    for (const disk of (await this.inspect()).disks) {
      const isUsable = disk.kind === 'state' || disk.kind === 'data' || backups.isWritable;
      if (isUsable && (scope === 'allDisks' || !disk.hasData))
        disks.push({
          ...disk,
          freeBytes: disk.freeBytes + (await this.copies.evictableBytes(disk.directory)),
        });
    }
    const [largest] = disks.sort((a, b) => usableBytes(b) - usableBytes(a));
    if (largest === undefined) return { directory: this.host.paths.stateDir, freeBytes: 0 };
    return { directory: largest.directory, freeBytes: usableBytes(largest) };
  }

  /** Returns the stores that may have files, other than the snapshot directory. */
  async local(): Promise<SnapshotStore[]> {
    const { paths, store, files } = this.host;
    const inState = this.storeIn(paths.stateDir);
    const dataDir = (await store.spec())?.etcd.dataDir;
    if (dataDir === undefined || this.usedDataDirs.get(dataDir) === false) return [inState];
    const inData = this.storeIn(dataDir);
    const isUsed = await isOwnDirectory(files, inData.directory).catch(ignoreErrors(FileError));
    if (isUsed !== undefined && !this.usedDataDirs.has(dataDir)) this.usedDataDirs.set(dataDir, isUsed);
    return isUsed ? [inState, inData] : [inState];
  }

  /** Like `local`, followed by the snapshot directory. */
  async all(): Promise<SnapshotStore[]> {
    return [...(await this.local()), await this.backups()];
  }

  /** The disk budget makes the space for routine work, and spares a command that may yet reconnect. */
  private async inspectFor(request: WorkRequest): Promise<Candidates> {
    const candidates = await this.inspect();
    const isShort = !request.isRoutine && !candidates.disks.some((disk) => isAmple(disk, request));
    return isShort && (await this.copies.evict()) ? this.inspect() : candidates;
  }

  private async chooseAmong(candidates: Candidates, request: WorkRequest): Promise<Candidate> {
    for (;;) {
      const disk = chooseWorkDisk(candidates.disks, request);
      if (disk === undefined) throw noDiskFault(candidates, request);
      try {
        await this.prepare(disk);
        this.latest = disk.store;
        return disk;
      } catch (error) {
        if (!(error instanceof FileError) || (request.isRoutine && disk.kind === 'backupDisk')) throw error;
        candidates.problems.push(error.message);
        candidates.disks = candidates.disks.filter((each) => each !== disk);
      }
    }
  }

  private runIn<T>(work: SnapshotStore, act: (work: SnapshotStore) => Promise<T>): Promise<T> {
    return gatedWork(work.directory, async (abandoned) => {
      abandoned.addEventListener('abort', () => this.blocked.add(work.directory));
      try {
        return await act(work);
      } finally {
        await removeTestRestores(this.host, work.testRestoreDir).catch((error: unknown) =>
          this.host.log.warn({ err: error }, 'cannot clean up a test restore'),
        );
        this.blocked.delete(work.directory);
      }
    });
  }

  private storeIn(parent: string): SnapshotStore {
    const layout = new WorkLayout(this.host.files, parent);
    return new SnapshotStore(this.host.files, layout.homeDir, this.marks, layout);
  }

  private async inspect(): Promise<Candidates> {
    const { files, paths } = this.host;
    const etcd = (await this.host.store.spec())?.etcd;
    const data = etcd && (await this.measureData(etcd).catch(ignoreErrors(FileError)));
    const candidates: Candidates = { disks: [], problems: [] };
    const noteProblem = (error: unknown): void => {
      if (!(error instanceof FileError)) throw error;
      candidates.problems.push(error.message);
    };
    const add = async (kind: WorkDisk['kind'], directory: string, store: SnapshotStore): Promise<void> => {
      const hasData = data !== undefined && data.device === (await deviceOf(files, directory));
      const reserveBytes = etcdReserveBytes(hasData ? data.bytes : 0);
      // A partial transfer is resumed or replaced, so it must not move the next attempt to another disk.
      const freeBytes = (await files.freeBytes(store.directory)) + (await files.usedBytes(store.uploadDir));
      if (kind !== 'data' || data?.device !== (await deviceOf(files, paths.stateDir)))
        candidates.disks.push({ kind, directory, store, hasData, freeBytes, reserveBytes });
    };
    const backups = await this.backups();
    await this.kindOf(backups)
      .then((kind) => add(kind, backups.directory, backups))
      .catch(noteProblem);
    await add('state', paths.stateDir, this.storeIn(paths.stateDir)).catch(noteProblem);
    if (etcd !== undefined && data?.isMounted)
      await add('data', etcd.dataDir, this.storeIn(etcd.dataDir)).catch(noteProblem);
    return candidates;
  }

  private async kindOf({ directory }: SnapshotStore): Promise<WorkDisk['kind']> {
    if (this.blocked.has(directory))
      throw new FileError('work in', directory, 'EAGAIN', 'earlier work there is not responding');
    const closed = await explainInaccessible(directory, 'snapshots.dir');
    if (closed !== undefined) throw new FileError('work in', directory, 'EACCES', closed.why);
    return directory === this.host.paths.snapshotsDir || (await isOnLocalDisk(directory))
      ? 'backupDisk'
      : 'share';
  }

  private async measureData(
    etcd: MemberSpec['etcd'],
  ): Promise<{ device: number; bytes: number; isMounted: boolean }> {
    const { files, heal } = this.host;
    return {
      device: await deviceOf(files, etcd.dataDir),
      bytes: await fileBytes(files, databasePath(etcd.dataDir)),
      isMounted: (await compareFileSystems(this.host, etcd, (await heal.read()).fileSystem)) === 'same',
    };
  }

  private async prepare({ kind, directory, store }: Candidate): Promise<void> {
    const { files } = this.host;
    if (kind === 'data') {
      this.usedDataDirs.set(directory, true);
      if (!(await files.exists(directory)))
        await prepareDataDir(files, directory, await etcdFileOwner(this.host));
    }
    await store.prepare();
    // The free space reveals neither a read-only mount nor an exhausted quota.
    const probe = join(store.layout.workDir, 'write-probe');
    await files.writeAtomic(probe, 'probe', { mode: 0o600, volatile: true });
    await files.remove(probe, { volatile: true });
  }
}

/** No other disk helps if the snapshot is invalid, or if its mount has failed. */
function mayDependOnDisk(error: unknown): error is Error {
  if (error instanceof Fault) return error.kind !== 'refused';
  return error instanceof Error && !(error instanceof DirectoryUnavailableError);
}

/** Adds the disk space with which the test would not depend on the share's owners. */
function withShortages(
  error: Error,
  disks: readonly WorkDisk[],
  { bytes, extraBytes = 0 }: WorkRequest,
): Error {
  const withCopy = { bytes: bytes + extraBytes };
  const short = disks.filter((disk) => usableBytes(disk) < withCopy.bytes);
  if (short.length === 0) return error;
  const shortages = short.map((disk) => describeShortage(disk, withCopy)).join('; ');
  return new Fault(
    'failed',
    `${error.message}; to test a local copy instead, free up disk space: ${shortages}`,
    undefined,
    { cause: error },
  );
}

function noDiskFault({ disks, problems }: Candidates, request: WorkRequest): Fault {
  const reasons = [...disks.map((disk) => describeShortage(disk, request)), ...problems];
  return new Fault(
    'failed',
    `no disk has space for the working files: ${reasons.join('; ')}`,
    'free up disk space in one of these directories, then run the same command again',
  );
}
