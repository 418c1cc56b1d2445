/** Answers requests for the key history, and connects the log archive to the snapshot schedule. */

import { join, resolve } from 'node:path';
import { effectiveQuota, replayBlocker } from '@etcd-agent/etcd';
import {
  DirectoryUnavailableError,
  describeProgramResult,
  FileError,
  gatedWork,
  ignoreErrors,
  isWithinDirectory,
  type ProcessPriority,
} from '@etcd-agent/platform';
import {
  type AgentMethods,
  describeDefect,
  etcdReserveBytes,
  Fault,
  historyIdOf,
  historyLimits,
  type MemberSpec,
  type RecoverableRange,
  type RpcParams,
  type RpcResult,
  replayMinFreeBytes,
  type StoredSnapshot,
  storedSnapshotsMax,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import { clientCredentials } from '../../certificates/client-certificate.js';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import { partialUploadPath } from '../../host/file-upload.js';
import { createLauncher } from '../../host/launcher.js';
import { ResidentWorker, runInWorker } from '../../host/worker-process.js';
import { findRestoreTool } from '../../member/binary/restore-tool.js';
import { deviceOf, fileBytes } from '../../member/data/file-systems.js';
import { databasePath } from '../../member/data/read-database.js';
import { localEndpoint } from '../../member/local-endpoint.js';
import { listedEntries } from '../snapshots/listed-snapshots.js';
import type { LogArchive } from '../snapshots/schedule.js';
import type { SnapshotStore } from '../snapshots/snapshot-store.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import { Archiver, type ArchiveWorker } from './archiver.js';
import { addBaseSnapshot, listArchives, listBaseSnapshots, pruneBaseSnapshots } from './base-snapshots.js';
import type { HistoryFiles } from './changes/scan-files.js';
import type { ReplayRequest } from './kept-replays.js';
import { KeptReplays, replayName } from './kept-replays.js';
import type { ReplayOptions } from './replay/replay.js';
import { backendCommitMsMax, RevisionTimeline } from './timeline.js';
import type { HistoryJobs } from './worker.js';

/** A scheduled test replays at most this many revisions. */
const testedRevisions = 10_000;
/** Each worker takes memory and CPU from the member. */
const workersMax = 3;
const memberMsMax = 5_000;
/** A replay's database, a local copy of its base, and a defragmented result. */
const replayCopies = 3;

/** An operator's replay may borrow etcd's reserve, except for the space of the next WAL segments. */
const commandReserveBytes = 128 * 1024 ** 2;

export class KeyHistory implements LogArchive {
  readonly archiver: Archiver;
  readonly replays: KeptReplays;
  /** Called if a job fails, which a damaged snapshot or segment can cause. */
  onFailure: () => void = () => {};
  private readonly timeline: RevisionTimeline;
  private readonly closing = new AbortController();
  private workers = 0;

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Healer,
    private readonly snapshots: Snapshots,
  ) {
    this.timeline = new RevisionTimeline(host, () => healer.lastAssessment());
    this.archiver = new Archiver(host, healer, snapshots, this.timeline, startGatedWorker);
    this.replays = new KeptReplays(host, snapshots, (...args) => this.replay(...args));
  }

  start(): void {
    this.archiver.start();
    this.timeline.start();
  }

  async close(): Promise<void> {
    this.closing.abort();
    this.replays.close();
    await Promise.all([this.archiver.close(), this.timeline.close()]);
  }

  needsBase(): boolean {
    return this.archiver.needsBase();
  }

  async beforeSnapshot(spec: MemberSpec): Promise<number> {
    if (spec.snapshots?.continuous) await this.archiver.flush();
    const { position } = this.timeline;
    return position?.history === historyIdOf(spec.cluster) ? Number(position.status.raftAppliedIndex) : 0;
  }

  async addBase(
    spec: MemberSpec,
    snapshot: StoredSnapshot,
    appliedIndex: number,
  ): Promise<number | undefined> {
    if (!spec.snapshots?.continuous) return undefined;
    return addBaseSnapshot(await this.snapshots.store(), historyIdOf(spec.cluster), snapshot, appliedIndex);
  }

  async afterSnapshot(spec: MemberSpec, interruption: AbortSignal): Promise<void> {
    const history = spec.snapshots?.continuous && historyIdOf(spec.cluster);
    await pruneBaseSnapshots(await this.snapshots.store(), history);
    const signal = AbortSignal.any([this.closing.signal, interruption]);
    if (history === undefined || signal.aborted) return;
    try {
      const text = await this.testReplay(history, signal);
      this.archiver.replayFailure = undefined;
      await this.healer.events.record('done', 'archive', text);
    } catch (error) {
      if (signal.aborted || (error instanceof Fault && error.retryable)) return;
      if (error instanceof DirectoryUnavailableError) return;
      this.archiver.replayFailure = `a test replay failed: ${(error as Error).message}`.slice(0, 1_000);
      await this.healer.events.record('failed', 'archive', this.archiver.replayFailure);
    }
  }

  /** In a shared directory, this includes the archives of nodes that cannot report them. */
  async ranges(signal: AbortSignal): Promise<RecoverableRange[]> {
    const ranges = await this.ownRanges(signal);
    for (const archive of await this.otherArchives())
      ranges.push(...(await this.run('ranges', archive, signal)));
    return ranges.slice(0, storedSnapshotsMax);
  }

  private async otherArchives(): ReturnType<typeof listArchives> {
    const store = await this.snapshots.store();
    const listed = listedEntries(await store.listRestorable(), this.healer.lastAssessment());
    return (await listArchives(store, listed)).filter(({ logDir }) => logDir !== store.logDir);
  }

  private async ownRanges(signal: AbortSignal): Promise<RecoverableRange[]> {
    const store = await this.snapshots.store();
    const bases = await listBaseSnapshots(store);
    if (bases.length === 0) return [];
    await this.archiver.flush();
    const present = new Map(bases.map((base) => [base.name, this.archiver.presentFrom(base)]));
    return (await this.run('ranges', { logDir: store.logDir, bases }, signal)).map((range) => {
      const sample = present.get(range.name);
      if (sample === undefined || range.afterGap !== null || sample.revision < range.until.revision)
        return range;
      return { ...range, until: { revision: sample.revision, at: new Date(sample.atMs).toISOString() } };
    });
  }

  async resolve(
    request: RpcParams<AgentMethods, 'history.resolve'>,
    signal: AbortSignal,
  ): ReturnType<HistoryJobs['resolve']> {
    await this.timeline.poll(true);
    const { logDir } = await this.snapshots.store();
    const logDirs = [logDir, ...(await this.otherArchives()).map((archive) => archive.logDir)];
    return this.run('resolve', { ...request, logDirs, timelineDir: this.timeline.directory }, signal);
  }

  async countDated(
    { history, revisions }: RpcParams<AgentMethods, 'history.countDated'>,
    signal: AbortSignal,
  ): ReturnType<HistoryJobs['countDated']> {
    const { cluster } = await this.spec();
    await this.timeline.poll(true);
    const job = { timelineDir: this.timeline.directory, history: history ?? historyIdOf(cluster), revisions };
    return this.run('countDated', job, signal, []);
  }

  async changes(
    request: RpcParams<AgentMethods, 'history.changes'>,
    signal: AbortSignal,
  ): ReturnType<HistoryJobs['changes']> {
    const [spec, store] = await Promise.all([this.spec(), this.snapshots.store()]);
    const { cluster, etcd, hold } = spec;
    if (hold !== undefined)
      throw new Fault('refused', 'a restore or recovery is in progress', 'coordinator status');
    // A deletion that is still running continues during the search anyway.
    await Promise.all([
      this.archiver.flush(),
      this.host.clock.sleep(request.deletion ? 0 : backendCommitMsMax),
    ]);
    const history = request.history ?? historyIdOf(cluster);
    const { position, isCurrent, directory } = this.timeline;
    // Later changes have no sample yet, so their time and user would be unknown.
    const until =
      request.until ??
      (isCurrent && position?.history === history ? { revision: position.sample.revision } : null);
    const credentials = isCurrent ? await clientCredentials(this.host) : undefined;
    const job = {
      ...request,
      member: credentials && {
        ...credentials,
        endpoint: await localEndpoint(this.host, spec),
        deadlineMs: memberMsMax,
      },
      isQuick:
        request.since === null &&
        request.until === null &&
        request.deletion === undefined &&
        history === historyIdOf(cluster),
      until,
      history,
      dataDir: history === historyIdOf(cluster) ? etcd.dataDir : null,
      logDir: store.logDir,
      timelineDir: directory,
    };
    return this.search(job, request.since !== null, (files) =>
      this.run('changes', { ...job, ...files }, signal),
    );
  }

  async deletedObjects(
    request: RpcParams<AgentMethods, 'history.deletedObjects'>,
    signal: AbortSignal,
  ): Promise<RpcResult<AgentMethods, 'history.deletedObjects'>> {
    const sources = await this.filesOf(request.history);
    const store = await this.snapshots.work.choose({
      bytes: 0,
      extraBytes: await this.largestDatabaseBytes(),
    });
    const name = `objects-${this.host.chance.uuid()}.snapshot.db`;
    const output = join(store.uploadDir, `${name}.part`);
    try {
      const { path, digest, historyAfter } = await this.search(sources, true, async (files) => {
        await this.host.files.remove(output);
        return this.run('exportDeleted', { ...request, ...files, output }, signal);
      });
      const about = { name, at: this.host.clock.now().toISOString(), origin: 'received' } as const;
      return { file: await store.add(path, about, digest.sha256, digest), historyAfter };
    } finally {
      await this.host.files.remove(output);
    }
  }

  async findDeleted(
    request: RpcParams<AgentMethods, 'history.findDeleted'>,
    signal: AbortSignal,
  ): Promise<RpcResult<AgentMethods, 'history.findDeleted'>> {
    return this.search(await this.filesOf(request.history), true, (files) =>
      this.run('findDeleted', { ...request, ...files }, signal),
    );
  }

  private async filesOf(requested: string | null): Promise<HistoryFiles> {
    const [{ cluster, etcd }, { logDir }] = await Promise.all([this.spec(), this.snapshots.store()]);
    const history = requested ?? historyIdOf(cluster);
    const dataDir = history === historyIdOf(cluster) ? etcd.dataDir : null;
    return { history, dataDir, logDir, timelineDir: this.timeline.directory };
  }

  /** Reads the member's database first, because a replay of the archive must wait for other snapshot work. */
  private async search<Result extends { readonly historyAfter: unknown }>(
    files: HistoryFiles,
    mayReplay: boolean,
    read: (files: HistoryFiles) => Promise<Result>,
  ): Promise<Result> {
    const bases = (await listBaseSnapshots(await this.snapshots.store())).filter(
      ({ history }) => history === files.history,
    );
    if (files.dataDir !== null) {
      const recent = await read(files);
      if (recent.historyAfter === null || !mayReplay || bases.length === 0) return recent;
      // A compaction may have passed the end of the archive meanwhile.
      await this.archiver.flush();
    } else if (bases.length === 0)
      throw new Fault('failed', 'the history is no longer on this host', 'coordinator snapshot list');
    return this.withReplay('normal', (options) => read({ ...files, archive: { options, bases } }));
  }

  private replay(
    request: ReplayRequest,
    id: string,
    signal: AbortSignal,
  ): Promise<RpcResult<AgentMethods, 'history.replayAndKeep'>> {
    const { sha256, uploaded, target, keys } = request;
    return this.withReplay('normal', async (options, work) => {
      if (target === 'end' && !uploaded) await this.archiver.flush();
      const found = await this.snapshots.finder.find(sha256);
      const source = uploaded ? await this.uploadedLog(uploaded) : await this.archivedLog(sha256);
      if (found === undefined || source === undefined)
        throw new Fault('failed', 'the snapshot is no longer on this host', 'coordinator snapshot list');
      const { store, snapshot: stored } = found;
      const { position, log } = source;
      // The result is rewritten, which could hide the damage. The coordinator checks a snapshot that it uploads.
      const defect = uploaded ? undefined : await store.check(stored, this.host.database);
      if (defect !== undefined)
        throw new Fault('failed', `${stored.name} ${describeDefect(defect)}`, 'coordinator snapshot list');
      const base = { ...position, file: store.pathOf(stored) };
      const quotaBytes = effectiveQuota((await this.spec()).etcd);
      const job = {
        options: { ...options, ...(keys === undefined && { quotaBytes }) },
        base,
        log,
        target,
        keys,
      };
      const paths = [options.directory, base.file, 'file' in log ? log.file : log.logDir];
      const { path, revision, digest } = await this.run('replay', job, signal, paths).finally(
        () => 'file' in log && this.host.files.remove(log.file),
      );
      const about = {
        name: replayName(request, revision, id),
        at: this.host.clock.now().toISOString(),
        origin: 'received',
      } as const;
      return { snapshot: await work.add(path, about, digest.sha256, digest), revision };
    });
  }

  private async uploadedLog(uploaded: NonNullable<ReplayRequest['uploaded']>) {
    const store = await this.snapshots.finder.findUpload(uploaded.sha256);
    return (
      store && {
        position: uploaded,
        log: { ...uploaded, file: partialUploadPath(store.uploadDir, uploaded.sha256) },
      }
    );
  }

  private async archivedLog(sha256: string) {
    const store = await this.snapshots.store();
    for (const { logDir, bases } of await listArchives(store, await store.listRestorable())) {
      const position = bases.find((base) => base.sha256 === sha256);
      if (position !== undefined) return { position, log: { logDir } };
    }
    return undefined;
  }

  /** Starts from the previous snapshot if possible, because hardly any log follows the new one. */
  private async testReplay(history: string, signal: AbortSignal): Promise<string> {
    const ranges = (await this.ownRanges(signal)).filter((range) => range.history === history);
    const { name, sha256, from, until } = ranges.at(-2) ?? ranges.at(-1)!;
    const target = { revision: Math.min(until.revision, from.revision + testedRevisions), index: 0 };
    const store = await this.snapshots.store();
    await this.withReplay('low', async (options) => {
      const base = (await listBaseSnapshots(store)).find((each) => each.sha256 === sha256)!;
      await this.run('replay', { options, base, log: { logDir: store.logDir }, target }, signal);
    });
    return `a test replay of ${name} reached revision ${target.revision}`;
  }

  private withReplay<T>(
    priority: ProcessPriority,
    act: (options: ReplayOptions, store: SnapshotStore) => Promise<T>,
  ): Promise<T> {
    return this.withScratch('replaying the log', priority, (options, store) => {
      const blocker = replayBlocker(options.program.etcd.version);
      if (blocker !== undefined) throw new Fault('refused', blocker);
      return act(options, store);
    });
  }

  /** Runs a task in the scratch directory, with the settings and the disk reserve of a replay. */
  async withScratch<T>(
    task: string,
    priority: ProcessPriority,
    act: (options: ReplayOptions, store: SnapshotStore) => Promise<T>,
  ): Promise<T> {
    // The size of the result is unknown, so a replay watches the free space itself.
    const expectedBytes = await this.largestDatabaseBytes();
    const space = {
      bytes: 0,
      extraBytes: etcdReserveBytes(replayCopies * expectedBytes),
      isRoutine: priority === 'low',
    };
    return this.snapshots.withWorkDirectory(task, space, async (store) => {
      const [restoreTool, { etcd, snapshots }] = await Promise.all([findRestoreTool(this.host), this.spec()]);
      const { files } = this.host;
      const routineBytes = replayMinFreeBytes(
        this.timeline.position?.status.dbSizeBytes ?? 0,
        snapshots?.minFreeBytes ?? Number.POSITIVE_INFINITY,
        (await deviceOf(files, etcd.dataDir)) === (await deviceOf(files, store.directory)),
      );
      const reserveBytes = priority === 'low' ? routineBytes : Math.min(routineBytes, commandReserveBytes);
      const { heartbeatInterval, electionTimeout } = etcd;
      const launcher = await createLauncher(this.host, priority);
      return act(
        {
          launcher,
          program: restoreTool,
          directory: store.testRestoreDir,
          heartbeatInterval,
          electionTimeout,
          reserveBytes,
          expectedBytes,
        },
        store,
      );
    });
  }

  private async largestDatabaseBytes(): Promise<number> {
    const database = databasePath((await this.spec()).etcd.dataDir);
    const ownBytes = await fileBytes(this.host.files, database).catch(ignoreErrors(FileError));
    const stored = await this.snapshots.finder.list();
    return Math.max(ownBytes ?? 0, ...stored.map(({ snapshot }) => snapshot.bytes));
  }

  async spec(): Promise<MemberSpec> {
    const spec = await this.healer.spec();
    if (spec !== undefined) return spec;
    throw new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
  }

  /**
   * The RPC layer validates the results that leave this host.
   * @param paths the paths that the job uses, if it may be independent of the snapshot directory
   */
  async run<Kind extends keyof HistoryJobs>(
    kind: Kind,
    job: Parameters<HistoryJobs[Kind]>[0],
    signal: AbortSignal,
    paths?: readonly string[],
  ): Promise<Awaited<ReturnType<HistoryJobs[Kind]>>> {
    const { directory } = await this.snapshots.store();
    if (paths?.every((path) => !isWithinDirectory(path, resolve(directory))))
      return this.runWorker(kind, job, signal);
    return gatedWork(directory, (failed) => this.runWorker(kind, job, AbortSignal.any([signal, failed])));
  }

  private async runWorker<Kind extends keyof HistoryJobs>(
    kind: Kind,
    job: Parameters<HistoryJobs[Kind]>[0],
    signal: AbortSignal,
  ): Promise<Awaited<ReturnType<HistoryJobs[Kind]>>> {
    if (this.workers >= workersMax) throw new Fault('busy', 'this agent is already reading the key history');
    this.workers += 1;
    const outcome = await runInWorker(
      'history',
      { kind, job },
      {
        resultSchema: z.union([
          z.strictObject({ error: z.string() }),
          z.strictObject({ result: z.unknown() }),
        ]),
        timeoutMs: historyLimits.replayMsMax,
        signal,
        // The worker's output may contain keys, so it is not quoted.
        onNoResult: (exit) => ({
          error: describeProgramResult('the history worker', { ...exit, stdout: '', stderr: '' }),
        }),
      },
    );
    this.workers -= 1;
    if ('error' in outcome) {
      if (!signal.aborted) this.onFailure();
      throw new Fault('failed', outcome.error);
    }
    return outcome.result as Awaited<ReturnType<HistoryJobs[Kind]>>;
  }
}

/** The archiver kills a worker whose request has failed. */
function startGatedWorker(): ArchiveWorker {
  const worker: ArchiveWorker = new ResidentWorker('archive');
  return {
    request: (round, timeoutMs) => gatedWork(round.logDir, () => worker.request(round, timeoutMs)),
    kill: () => worker.kill(),
  };
}
