/** Handles this host's part of a salvage. It only reads the member's files, so etcd may be running. */

import {
  effectiveQuota,
  parseEtcdVersion,
  replayBlocker,
  type salvage,
  zeroedRecordId,
} from '@etcd-agent/etcd';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import {
  type AgentMethods,
  describeDefect,
  Fault,
  historyIdOf,
  type RpcParams,
  type RpcResult,
  type StoredSnapshot,
} from '@etcd-agent/protocol';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import { databasePath } from '../../member/data/read-database.js';
import { walPathOf } from '../../member/data/wal-links.js';
import type { SnapshotHistory } from '../snapshots/snapshot-history.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import type { FoundSnapshot } from '../snapshots/work/snapshot-finder.js';
import { findDataDirectories, surveySnapshots, withZeroWarnings } from './host-sources.js';
import { replayName } from './kept-replays.js';
import type { KeyHistory } from './key-history.js';
import { clusterIdOfHistory } from './salvage/survey-host.js';

type Params<Method extends keyof AgentMethods> = RpcParams<AgentMethods, Method>;
type Result<Method extends keyof AgentMethods> = Promise<RpcResult<AgentMethods, Method>>;

export class HostSalvage {
  constructor(
    private readonly host: AgentHost,
    private readonly healer: Healer,
    private readonly snapshots: Snapshots,
    private readonly snapshotHistory: SnapshotHistory,
    private readonly keyHistory: KeyHistory,
  ) {}

  async survey(request: Params<'salvage.survey'>, signal: AbortSignal): Result<'salvage.survey'> {
    const { host, healer, keyHistory } = this;
    const spec = await keyHistory.spec();
    const store = await this.snapshots.store();
    const serving = ((await healer.assess())?.observation.endpoints ?? []).filter(
      ({ list, status }) => list !== undefined && status?.clusterId === clusterIdOfHistory(request.history),
    );
    const own = serving.find(({ node }) => node === spec.node)?.status;
    // `surveySnapshots` reports the reason.
    const isReadable = (await store.list().catch(ignoreErrors(FileError))) !== undefined;
    const job = {
      ...request,
      ...(await findDataDirectories(host, spec, request.history)),
      confirmedZeros: (await healer.zeroed.list())
        .filter(({ state }) => state === 'confirmed')
        .map(zeroedRecordId),
      owner: spec.node,
      logDir: isReadable ? store.logDir : null,
      applied: own && { index: Number(own.raftAppliedIndex), term: Number(own.raftTerm) },
    };
    const remembered = healer
      .knownPositions()
      .filter(({ memberId }) => job.memberIds.includes(memberId))
      .map(({ index }) => Number(index));
    const { current, quarantined, problems } = await keyHistory.run(
      'surveyHost',
      job,
      signal,
      job.logDir === null ? [] : [job.logDir],
    );
    const isDiscarded = (at: string) =>
      request.history !== historyIdOf(spec.cluster) || this.snapshotHistory.isDiscarded(at);
    const stored = await surveySnapshots(host, store, job, isDiscarded).catch((error: unknown) => {
      if (!(error instanceof FileError)) throw error;
      return { bases: [], problems: [error.message] };
    });
    if (current.logs.some(({ kind, damage }) => kind === 'archive' && damage.length > 0))
      keyHistory.onFailure();
    const bases = await withZeroWarnings(host, store, stored.bases, await healer.zeroed.list());
    const version = parseEtcdVersion((await host.installedEtcd()) ?? spec.etcd.version);
    return {
      current: { ...current, bases, knownIndex: Math.max(current.knownIndex, ...remembered) },
      quarantined,
      dataDir: job.dataDir,
      canReplay: version !== undefined && replayBlocker(version) === undefined,
      hasQuorum: serving.length > 0,
      problems: [...problems, ...stored.problems],
    };
  }

  exportLog(
    { history, piece }: Params<'salvage.exportLog'>,
    signal: AbortSignal,
  ): Result<'salvage.exportLog'> {
    return this.keyHistory.withScratch('exporting the log', 'normal', async (options, store) => {
      if (piece.kind === 'wal') await this.requireMemberPath(history, piece.name, walPathOf);
      const { logDir } = await this.snapshots.store();
      const paths = [options.directory, piece.kind === 'wal' ? piece.name : logDir];
      const job = { options, logDir, history, piece };
      const { path, digest } = await this.keyHistory.run('exportLog', job, signal, paths);
      if (await store.hasIntact(digest.sha256)) return store.require(digest.sha256);
      return store.add(
        path,
        this.temporary(`log-${digest.sha256.slice(0, 12)}.snapshot.db`),
        digest.sha256,
        digest,
      );
    });
  }

  run(request: Params<'salvage.run'>, caller: AbortSignal): Result<'salvage.run'> {
    return this.keyHistory.replays.keepResult(request.requestId, caller, (id, signal) =>
      this.salvage(request, id, signal),
    );
  }

  private salvage(request: Params<'salvage.run'>, id: string, signal: AbortSignal): Result<'salvage.run'> {
    const { history, plan, target, keys } = request;
    return this.keyHistory.withScratch('replaying the log', 'normal', async (options, store) => {
      const { logDir } = await this.snapshots.store();
      const paths = [options.directory];
      const exports: (FoundSnapshot | null)[] = [];
      for (const [at, { kind, name }] of plan.pieces.entries()) {
        const sha256 = request.exports[at];
        if (!sha256 && kind === 'wal') await this.requireMemberPath(history, name, walPathOf);
        if (!sha256 && kind === 'archive') paths.push(logDir);
        exports.push(sha256 ? await this.snapshots.finder.require(sha256) : null);
      }
      const quotaBytes = effectiveQuota((await this.keyHistory.spec()).etcd);
      const job = {
        options: { ...options, ...(keys === undefined && { quotaBytes }) },
        logDir,
        history,
        plan,
        baseFile: await this.baseFile(history, plan.base),
        exportFiles: exports.map((each) => each?.store.pathOf(each.snapshot) ?? null),
        canReplay: replayBlocker(options.program.etcd.version) === undefined,
        target,
        keys,
      };
      paths.push(job.baseFile, ...job.exportFiles.filter((each) => each !== null));
      const { path, revision, digest } = await this.keyHistory.run('salvageOnHost', job, signal, paths);
      // The coordinator may have been interrupted by now.
      for (const each of exports)
        if (each?.snapshot.origin === 'received') await each.store.remove(each.snapshot);
      const about = this.temporary(replayName(request, revision, id));
      return { snapshot: await store.add(path, about, digest.sha256, digest), revision };
    });
  }

  private async baseFile(history: string, { kind, name }: salvage.SalvageBase): Promise<string> {
    if (kind === 'empty') return '';
    if (kind !== 'snapshot') {
      await this.requireMemberPath(history, name, databasePath);
      return name;
    }
    const found = (await this.snapshots.finder.list()).find(({ snapshot }) => snapshot.name === name);
    if (found === undefined) throw new Fault('failed', `${name} is no longer on this host`);
    const { store, snapshot: stored } = found;
    // The result gets a new checksum, which would hide any damage.
    await store.verifyStored(stored);
    const defect = await store.check(stored, this.host.database);
    if (defect !== undefined) throw new Fault('failed', `${name} ${describeDefect(defect)}`);
    return store.pathOf(stored);
  }

  /** A request may name only the paths that a survey reads. */
  private async requireMemberPath(
    history: string,
    path: string,
    pathIn: (dataDir: string) => string,
  ): Promise<void> {
    const { dataDir, quarantines } = await findDataDirectories(
      this.host,
      await this.keyHistory.spec(),
      history,
    );
    if (path !== pathIn(dataDir) && !quarantines.some((each) => path === pathIn(each.path)))
      throw new Fault('refused', `${path} is not part of this member's current or quarantined data`);
  }

  private temporary(name: string): Pick<StoredSnapshot, 'name' | 'at' | 'origin'> {
    return { name, at: this.host.clock.now().toISOString(), origin: 'received' };
  }
}
