import { FileError, ignoreErrors } from '@etcd-agent/platform';
import {
  type BinaryChunk,
  describeDefect,
  etcdReserveBytes,
  Fault,
  fileChunkBytesMax,
  type SnapshotDefect,
  type StoredSnapshot,
} from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { UploadMetadata } from '../../host/file-upload.js';
import { Mutex } from '../../host/mutex.js';
import { SingleTask } from '../../host/single-task.js';
import { findRestoreTool } from '../../member/binary/restore-tool.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { deviceOf, fileBytes } from '../../member/data/file-systems.js';
import { findQuarantine } from '../../member/data/quarantine-data.js';
import { databasePath } from '../../member/data/read-database.js';
import { copyDatabase } from './copy-database.js';
import { Layouts } from './layout/layouts.js';
import { type RestoreRequest, restoreBytes, restoreSnapshot } from './restore-snapshot.js';
import { SnapshotMarks } from './retention/snapshot-marks.js';
import { memberCopyBytes, snapshotMember, snapshotQuarantinedData } from './snapshot-quarantine.js';
import { asVerified, SnapshotStore } from './snapshot-store.js';
import {
  type SnapshotTestOptions,
  takeScheduledSnapshot,
  testScheduledSnapshot,
} from './take-scheduled-snapshot.js';
import { removeTestRestores, testRestore, testRestoreSpace } from './test-restore.js';
import type { WorkRequest } from './work/plan/choose-work-disk.js';
import { type FoundSnapshot, SnapshotFinder } from './work/snapshot-finder.js';
import { SnapshotReceiver } from './work/snapshot-receiver.js';
import { WorkDirectories } from './work/work-directories.js';
import { WorkingCopies } from './work/working-copies.js';

/** A transfer keeps its turn for this long after a chunk, which also covers a reconnect. */
const transferIdleMsMax = 30_000;

/**
 * Options for restoring a snapshot stored on this host. The SHA-256 checksum that identifies the snapshot is passed
 * separately.
 */
export type RestoreDataDirRequest = Omit<RestoreRequest, 'file' | 'checksum'>;

export class Snapshots {
  readonly task = new SingleTask();
  readonly marks: SnapshotMarks;
  readonly work: WorkDirectories;
  readonly copies: WorkingCopies;
  readonly finder: SnapshotFinder;
  readonly receiver: SnapshotReceiver;
  private readonly layouts: Layouts;
  private readonly pieces = new Mutex();
  /** The directory that a restore is writing. */
  private restoring: string | undefined;
  private transferUntilMs = 0;
  private lastRead: (FoundSnapshot & { readonly atMs: number }) | undefined;

  constructor(private readonly host: AgentHost) {
    this.marks = new SnapshotMarks(host.files, host.clock);
    this.layouts = new Layouts(host);
    this.copies = new WorkingCopies(host, () => this.work.all(), this.task);
    this.work = new WorkDirectories(host, this.marks, () => this.store(), this.copies);
    this.finder = new SnapshotFinder(host.files, this.work);
    this.receiver = new SnapshotReceiver(host, this.work, this.finder);
  }

  /** Describes the work that a scheduled snapshot must wait for. */
  activity(): string | undefined {
    const isTransferring = this.host.clock.monotonicMs() < this.transferUntilMs;
    return this.task.current ?? (isTransferring ? 'transferring a snapshot' : undefined);
  }

  /** Call this after each chunk. A scheduled snapshot would delay the next chunk, or prune the file. */
  recordTransfer(doneBytes: number, totalBytes: number): void {
    this.transferUntilMs = doneBytes < totalBytes ? this.host.clock.monotonicMs() + transferIdleMsMax : 0;
  }

  isBeingRead(sha256: string): boolean {
    const { lastRead } = this;
    return (
      lastRead?.snapshot.sha256 === sha256 &&
      this.host.clock.monotonicMs() - lastRead.atMs < transferIdleMsMax
    );
  }

  /** Cleans up the test restore of a previous agent process, and takes over its other files. Never rejects. */
  async removeInterrupted(): Promise<void> {
    await this.task
      .run('cleaning up an interrupted test restore', async () => {
        for (const { layout, testRestoreDir } of await this.work.all()) {
          await removeTestRestores(this.host, testRestoreDir);
          await layout.inherit();
        }
      })
      .catch((error: unknown) => this.host.log.error({ err: error }, 'cannot clean up a test restore'));
  }

  async list() {
    const store = await this.store();
    const [snapshots, freeBytes] = await Promise.all([
      store.list(),
      this.host.files.freeBytes(store.directory),
    ]);
    return { directory: store.directory, freeBytes, snapshots };
  }

  async progress(): Promise<{ task: string | null; writtenBytes: number }> {
    const backups = await this.store();
    const { uploadDir, testRestoreDir } = this.work.latest ?? backups;
    // The task can delete a file while it is being measured.
    const measure = async (path: string) =>
      (await this.host.files.usedBytes(path).catch(ignoreErrors(FileError))) ?? 0;
    if (this.restoring !== undefined)
      return { task: 'restoring a snapshot', writtenBytes: await measure(this.restoring) };
    let writtenBytes = 0;
    for (const path of new Set([uploadDir, testRestoreDir, backups.uploadDir]))
      writtenBytes += await measure(path);
    return { task: this.task.current ?? null, writtenBytes };
  }

  /** Returns the space that the running task will free on the file system of `path`. Other work waits for that task. */
  async scratchBytes(path: string): Promise<number> {
    const { files } = this.host;
    const directory = this.work.latest?.testRestoreDir;
    if (directory === undefined || this.task.current === undefined) return 0;
    const measure = async () =>
      (await deviceOf(files, directory)) === (await deviceOf(files, path)) ? files.usedBytes(directory) : 0;
    return (await measure().catch(ignoreErrors(FileError))) ?? 0;
  }

  async beginUpload(file: UploadMetadata): Promise<{ received: number }> {
    const known = await this.finder.find(file.sha256);
    // An altered snapshot must not block the restore of an intact copy.
    if (known !== undefined && !(await isAltered(known))) return { received: file.bytes };
    return this.task.run('receiving a snapshot', async () => {
      const { received } = await this.receiver.begin(file);
      this.recordTransfer(received, file.bytes);
      return { received };
    });
  }

  /** Chunks that arrive together are written in order. */
  receivePiece(piece: BinaryChunk): Promise<{ received: number }> {
    return this.pieces.run(() =>
      this.task.run('receiving a snapshot', async () => {
        const { received, bytes } = await this.receiver.append(piece);
        this.recordTransfer(received, bytes);
        return { received };
      }),
    );
  }

  /** See `snapshot.verify`. */
  async verify(sha256: string, shouldTestRestore: boolean): Promise<StoredSnapshot> {
    return this.task.run('verifying a snapshot', async () => {
      const { store, snapshot } = await this.requireIntact(sha256);
      if (!shouldTestRestore) return snapshot;
      const defect = await store.check(snapshot, this.host.database);
      if (defect !== undefined)
        throw new Fault('refused', `${snapshot.name} ${describeDefect(defect)}`, 'coordinator snapshot list');
      return this.testRestore({ store, snapshot }, this.host.config.etcdBinary);
    });
  }

  /** Like `testOnce`, this is part of a restore, for which the operator may have accepted a defect. */
  async verifyWith(sha256: string, etcdBinary: string): Promise<StoredSnapshot> {
    return this.task.run('verifying a snapshot', async () =>
      this.testRestore(await this.requireIntact(sha256), etcdBinary),
    );
  }

  /** See `snapshot.check`. */
  async check(sha256: string): Promise<{ defect: SnapshotDefect | null; warnings: string[] }> {
    const { store, snapshot } = await this.finder.require(sha256);
    const defect = (await store.check(snapshot, this.host.database)) ?? null;
    return { defect, warnings: [...(this.marks.checked.get(store.pathOf(snapshot)) ?? [])] };
  }

  /** See `snapshot.test`. */
  async testOnce(sha256: string): Promise<StoredSnapshot> {
    const { store, snapshot } = await this.finder.require(sha256);
    const { etcd } = await findRestoreTool(this.host);
    if (await store.isTestedWith(snapshot, etcd.version.text)) return snapshot;
    return this.task.run('testing a snapshot', () =>
      this.testRestore({ store, snapshot }, this.host.config.etcdBinary),
    );
  }

  /** Creates a snapshot from the local database file, for use when etcd does not respond. */
  async copyDatabase(): Promise<StoredSnapshot> {
    const dataDir = await this.dataDir();
    const bytes = await fileBytes(this.host.files, databasePath(dataDir));
    return this.withWorkDirectory(
      'copying the database',
      { bytes, extraBytes: restoreBytes(bytes) },
      (work) => copyDatabase(this.host, work, dataDir),
    );
  }

  /** See `snapshot.ofWal`. */
  async snapshotMember(): Promise<StoredSnapshot> {
    const bytes = await memberCopyBytes(this.host.files, await this.dataDir());
    return this.withWorkDirectory('replaying the WAL', { bytes }, (work) => snapshotMember(this.host, work));
  }

  /** Creates a snapshot from the etcd data that was quarantined on this node during the given operation. */
  async snapshotQuarantine(operation: string): Promise<StoredSnapshot> {
    const spec = await effectiveSpec(this.host);
    const kept = spec === undefined ? null : await findQuarantine(this.host, spec, operation);
    if (kept === null)
      throw new Fault('refused', `this node has no quarantined data directory from operation ${operation}`);
    const bytes = await memberCopyBytes(this.host.files, kept.path);
    return this.withWorkDirectory('creating a snapshot of quarantined data', { bytes }, (work) =>
      snapshotQuarantinedData(this.host, work, kept.path),
    );
  }

  async read(sha256: string, offset: number): Promise<{ bytes: number; attachment: Uint8Array }> {
    // Finding a snapshot reads the metadata of all of them, which takes longer than a chunk.
    const known = offset > 0 && this.isBeingRead(sha256) ? this.lastRead : undefined;
    const { store, snapshot } = known ?? (await this.finder.require(sha256));
    this.lastRead = { store, snapshot, atMs: this.host.clock.monotonicMs() };
    const attachment = await this.host.files.readRange(
      store.pathOf(snapshot),
      offset,
      fileChunkBytesMax,
      Buffer.allocUnsafe(fileChunkBytesMax),
    );
    return { bytes: snapshot.bytes, attachment };
  }

  async forget(sha256: string): Promise<{ removed: boolean }> {
    return this.task.run('removing a snapshot', async () => {
      await this.receiver.discard(sha256);
      // An uploaded file can be identical to a scheduled snapshot, which only the retention policy deletes.
      const copies = (await this.finder.list()).filter(
        ({ snapshot }) => snapshot.sha256 === sha256 && snapshot.origin === 'received',
      );
      for (const { store, snapshot } of copies) await store.remove(snapshot);
      await this.copies.forget(sha256);
      return { removed: copies.length > 0 };
    });
  }

  /**
   * Verifies a stored snapshot's checksum and restores the snapshot to `dataDir`. If the snapshot is missing or
   * corrupt, throws a Fault without creating the directory.
   */
  async restore(sha256: string, order: RestoreDataDirRequest): Promise<void> {
    const { store, snapshot } = await this.finder.require(sha256);
    const file = store.pathOf(snapshot);
    await store.verifyStored(snapshot);
    if ((await this.host.files.freeBytes(order.dataDir)) < etcdReserveBytes(2 * snapshot.bytes))
      await this.copies.evict();
    this.restoring = `${order.dataDir}.part`;
    try {
      const isShared = !(await store.owns(snapshot));
      await restoreSnapshot(this.host, {
        ...order,
        file,
        checksum: snapshot.seal,
        ...(isShared && { isShared }),
      });
    } finally {
      this.restoring = undefined;
    }
  }

  /** Takes and verifies a scheduled snapshot; see `takeScheduledSnapshot`. */
  async takeScheduled(options: SnapshotTestOptions): Promise<StoredSnapshot> {
    const store = await this.store();
    return this.task.run('taking a snapshot', () =>
      takeScheduledSnapshot(this.host, store, this.work, options),
    );
  }

  /** Repeats the interrupted test of a scheduled snapshot. */
  async testScheduled(snapshot: StoredSnapshot, options: SnapshotTestOptions): Promise<StoredSnapshot> {
    const store = await this.store();
    return this.task.run('testing a snapshot', () =>
      testScheduledSnapshot(this.host, { store, snapshot }, this.work, options),
    );
  }

  /** Runs a task in a working directory; see `WorkDirectories.use`. */
  withWorkDirectory<T>(
    what: string,
    request: WorkRequest,
    act: (work: SnapshotStore) => Promise<T>,
  ): Promise<T> {
    return this.task.run(what, () => this.work.use(request, act));
  }

  async remove(snapshots: readonly StoredSnapshot[]): Promise<void> {
    const store = await this.store();
    for (const snapshot of snapshots) await store.remove(snapshot);
  }

  /** Returns the path of a stored snapshot, or undefined if it is missing, wrong or damaged. */
  async locate(sha256: string): Promise<string | undefined> {
    const store = await this.store();
    const snapshot = (await store.listUnmarked()).find((each) => each.sha256 === sha256);
    return snapshot && store.pathOf(snapshot);
  }

  async freeBytes(): Promise<number> {
    return this.host.files.freeBytes((await this.store()).directory);
  }

  /**
   * Returns the snapshot store. Its directory is set in the topology, and defaults to a subdirectory of the state
   * directory.
   */
  async store(): Promise<SnapshotStore> {
    const { store, files, paths } = this.host;
    const spec = await store.spec();
    const layout = await this.layouts.of(spec, files);
    return new SnapshotStore(files, spec?.snapshots?.dir ?? paths.snapshotsDir, this.marks, layout);
  }

  private async dataDir(): Promise<string> {
    const spec = await effectiveSpec(this.host);
    if (spec !== undefined) return spec.etcd.dataDir;
    throw new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
  }

  private async requireIntact(sha256: string): Promise<FoundSnapshot> {
    const known = await this.finder.find(sha256);
    const store = await this.finder.findUpload(sha256);
    if (store !== undefined && (known === undefined || (await isAltered(known))))
      return { store, snapshot: await this.receiver.accept(store, sha256) };
    if (known === undefined) {
      // A directory that cannot be read is the more likely cause.
      await (await this.store()).list();
      throw new Fault('refused', 'this snapshot has not been uploaded', 'run the same command again');
    }
    await known.store.verifyStored(known.snapshot);
    return known;
  }

  private async testRestore({ store, snapshot }: FoundSnapshot, etcdBinary: string): Promise<StoredSnapshot> {
    const host = { ...this.host, config: { ...this.host.config, etcdBinary } };
    const content = await this.work.useForTest(
      testRestoreSpace(snapshot),
      ({ testRestoreDir }, reserveBytes) =>
        testRestore(host, {
          file: store.pathOf(snapshot),
          checksum: snapshot.seal,
          directory: testRestoreDir,
          reserveBytes,
        }),
    );
    host.log.info({ snapshot: snapshot.name, content }, 'test restore succeeded');
    const at = host.clock.now().toISOString();
    // A snapshot on a full or read-only mount can be restored, although its test cannot be recorded.
    const recorded = await store.markVerified(snapshot, content, at).catch(ignoreErrors(FileError));
    return recorded ?? asVerified(snapshot, content, at);
  }
}

async function isAltered({ store, snapshot }: FoundSnapshot): Promise<boolean> {
  return (await store.markOf(snapshot))?.kind === 'altered';
}
