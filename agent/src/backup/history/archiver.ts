/**
 * Drives the archive worker and reports its state. It shares no lock with healing, and all reading, compression and
 * uploading happens in the worker.
 */

import { join } from 'node:path';
import { parseEtcdVersion, type RevisionSample, replayBlocker } from '@etcd-agent/etcd';
import {
  type ArchiveStatus,
  archiveMinFreeBytes,
  historyIdOf,
  type MemberSpec,
  type UploadConfig,
} from '@etcd-agent/protocol';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { Mutex } from '../../host/mutex.js';
import { ResidentWorker } from '../../host/worker-process.js';
import { walPathOf } from '../../member/data/wal-links.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import { uploadWorkerConfig } from '../uploads/credentials.js';
import { UploadStore, uploadDestination } from '../uploads/upload-store.js';
import type { BaseSnapshot } from './archive/layout.js';
import { uploadDelayMs } from './archive/plan/upload-precedence.js';
import type { ArchiveRound, ArchiveRoundResult, UploadRound } from './archive/round.js';
import { listRetainedBases } from './base-snapshots.js';
import type { RevisionTimeline, TimelinePosition } from './timeline.js';

/** An idle archive still checks the disk space and its snapshots this often. */
const idleMs = 60_000;
const roundMsMax = 5 * 60_000;
const restartMsMax = 60_000;
const peerMsMax = 1_000;
/** The hosts take their base snapshots in turn, which takes minutes for a large database. */
const baseMsMax = 10 * 60_000;
/** A loss that keeps recurring is reported this often. */
const repeatMs = 3_600_000;
const backlogMax = 10_000;

export type ArchiveWorker = Pick<ResidentWorker<ArchiveRound, ArchiveRoundResult>, 'request' | 'kill'>;

interface Session {
  /** A worker is replaced if its history, directory or upload settings change. */
  readonly key: string;
  readonly worker: ArchiveWorker;
  round?: ArchiveRound;
  result?: ArchiveRoundResult;
}

export class Archiver {
  /** The error of the latest test replay. */
  replayFailure: string | undefined;
  /** Called if the worker has lost a part of the log, for example to a damaged segment. */
  onLoss: () => void = () => {};
  private readonly loop = new Loop();
  private readonly rounds = new Mutex();
  private session: Session | undefined;
  private history: string | undefined;
  private samples: RevisionSample[] = [];
  /** The positions that the archive has not reached, and when each was first observed. */
  private backlog: { readonly index: number; readonly sinceMs: number }[] = [];
  private bases: { readonly list: readonly BaseSnapshot[]; readonly readMs: number } | undefined;
  private uploadSinceMs: number | undefined;
  /** Set while the cluster is down, and the WAL may have acknowledged writes that the archive lacks. */
  private unconfirmedSinceMs: number | undefined;
  private noBaseSinceMs: number | undefined;
  private failure: { readonly text: string; readonly count: number; readonly atMs: number } | undefined;
  private reported = { text: '', atMs: 0 };

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Pick<Healer, 'lastAssessment' | 'events'>,
    private readonly snapshots: Pick<Snapshots, 'store'> & {
      readonly task: { readonly current: string | undefined };
    },
    private readonly timeline: RevisionTimeline,
    private readonly startWorker: () => ArchiveWorker = () => new ResidentWorker('archive'),
  ) {}

  start(): void {
    this.timeline.onPoll = (samples) => this.onPoll(samples);
    this.loop.start(this.host.clock, { iterate: () => this.run(false), delayMs: () => idleMs });
  }

  /** The next agent continues from the WAL, so the worker need not finish. */
  close(): Promise<void> {
    this.session?.worker.kill();
    return this.loop.close();
  }

  /** Archives the newest writes now, and reads the list of snapshots again. Never rejects because of the archive. */
  async flush(): Promise<void> {
    await this.timeline.poll(true);
    await this.run(true);
  }

  /** Lets `change` delete or rename segments. The next worker lists them again. */
  whileStopped<T>(change: () => Promise<T>): Promise<T> {
    return this.rounds.run(async () => {
      this.stopWorker();
      const result = await change();
      this.loop.wake();
      return result;
    });
  }

  storedBytes(): number {
    return this.session?.result?.storedBytes ?? 0;
  }

  /** Whether no snapshot on this host leads to the end of its archive. */
  needsBase(): boolean {
    return this.noBaseSinceMs !== undefined || this.replayFailure !== undefined;
  }

  /** Returns the newest sample if the log from this snapshot reaches it. An idle cluster writes no segment to show that. */
  presentFrom({ history, index }: BaseSnapshot): RevisionSample | undefined {
    const { round, result } = this.session ?? {};
    const sample = this.timeline.position?.history === history ? this.timeline.position.sample : undefined;
    if (round?.history !== history || result === undefined || sample === undefined) return undefined;
    return index >= result.unbrokenAfter && result.archivedIndex >= sample.maxIndex ? sample : undefined;
  }

  status(): ArchiveStatus | null {
    const spec = this.spec();
    if (spec === undefined) return null;
    const { nowMs } = this;
    const problem = this.problem();
    const { round, result } = this.session ?? {};
    // The ranges of a member that is down may hold entries that the cluster has lost. Peers must not skip those indexes.
    const isFollowing = round?.history === this.history && round?.isSampling === true;
    const sinceMs = Math.min(
      this.backlog[0]?.sinceMs ?? nowMs,
      this.uploadSinceMs ?? nowMs,
      this.unconfirmedSinceMs ?? nowMs,
    );
    return {
      history: this.history ?? historyIdOf(spec.cluster),
      lagMs: Math.round(nowMs - sinceMs),
      problem: problem && { ...problem, text: problem.text.slice(0, 1_000) },
      upload: isFollowing ? (result?.upload ?? null) : null,
    };
  }

  private problem(): ArchiveStatus['problem'] {
    const cause = this.failure
      ? ({ kind: 'archive', text: this.failure.text } as const)
      : this.session?.result?.problem;
    const withCause = (text: string) => (cause ? `${text}; ${cause.text}` : text);
    if (this.replayFailure !== undefined) return { kind: 'replay', text: withCause(this.replayFailure) };
    if (this.nowMs - (this.noBaseSinceMs ?? this.nowMs) <= baseMsMax) return cause ?? null;
    return {
      kind: 'noBase',
      text: withCause('this host has no snapshot from which its log can be replayed'),
    };
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }

  /** Returns the spec if this node is to archive its log. */
  private spec(): MemberSpec | undefined {
    const spec = this.healer.lastAssessment()?.spec;
    return spec?.snapshots?.continuous && !spec.unwanted.includes(spec.node) ? spec : undefined;
  }

  /** While another member is serving, its host archives the writes. An agent that never saw its member has read no WAL. */
  private isEndUnconfirmed(): boolean {
    const spec = this.spec();
    if (spec === undefined || spec.hold !== undefined || this.timeline.isCurrent) return false;
    if (this.healer.lastAssessment()?.observation.endpoints.some(({ list }) => list !== undefined))
      return false;
    const result = this.session?.result;
    return result === undefined || result.hasUncommitted || result.problem?.kind === 'archive';
  }

  private onPoll(samples: readonly RevisionSample[]): void {
    this.unconfirmedSinceMs = this.isEndUnconfirmed() ? (this.unconfirmedSinceMs ?? this.nowMs) : undefined;
    const position = this.spec() && this.timeline.position;
    if (position?.history !== this.history) {
      this.history = position?.history;
      this.samples = [];
      this.backlog = [];
      this.uploadSinceMs = this.noBaseSinceMs = this.failure = this.replayFailure = undefined;
      this.loop.wake();
    }
    if (position === undefined) return;
    this.samples = [...this.samples, ...samples].slice(-backlogMax);
    if (this.backlog.length < backlogMax)
      this.backlog.push(
        ...samples.slice(-1).map(({ minIndex }) => ({ index: minIndex, sinceMs: this.nowMs })),
      );
    const isPending =
      this.backlog.length > 0 || this.uploadSinceMs !== undefined || this.session?.result?.hasUnwritten;
    if (isPending || this.failure !== undefined || !this.timeline.isCurrent) this.loop.wake();
  }

  private run(flush: boolean): Promise<void> {
    return this.rounds.run(async () => {
      const spec = this.spec();
      const { position } = this.timeline;
      const { failure } = this;
      if (spec === undefined || position === undefined || this.loop.isClosed) return this.stopWorker();
      if (failure && !flush && this.nowMs - failure.atMs < Math.min(500 * 2 ** failure.count, restartMsMax))
        return;
      try {
        await this.round(spec, position, flush);
        this.failure = undefined;
      } catch (error) {
        this.stopWorker();
        this.failure = { text: (error as Error).message, count: (failure?.count ?? 0) + 1, atMs: this.nowMs };
        if (failure === undefined && !this.loop.isClosed)
          this.host.log.warn({ err: error }, 'cannot archive the log');
      }
    });
  }

  private async round(
    spec: MemberSpec,
    { history, status }: TimelinePosition,
    flush: boolean,
  ): Promise<void> {
    const samples = this.samples.splice(0);
    const blocker = replayBlocker(parseEtcdVersion(status.version)!);
    if (blocker !== undefined) throw new Error(blocker);
    const store = await this.snapshots.store();
    const config = spec.s3 && (await new UploadStore(this.host).config());
    const key = JSON.stringify([store.logDir, history, config]);
    if (this.session?.key !== key) {
      this.stopWorker();
      await store.prepare();
    }
    if (this.bases === undefined || flush || this.nowMs - this.bases.readMs >= idleMs)
      this.bases = { list: await listRetainedBases(store, this.host.files), readMs: this.nowMs };
    const round: ArchiveRound = {
      logDir: store.logDir,
      timelineDir: this.timeline.directory,
      history,
      clusterId: status.clusterId,
      walDir: walPathOf(spec.etcd.dataDir),
      samples,
      applied: { index: Number(status.raftAppliedIndex), term: Number(status.raftTerm) },
      isSampling: this.timeline.isCurrent,
      flush: flush || !this.timeline.isCurrent,
      bases: this.bases.list,
      floorBytes: archiveMinFreeBytes(
        status.dbSizeBytes,
        spec.snapshots!.minFreeBytes,
        this.snapshots.task.current !== undefined,
      ),
      upload: config && (await this.uploadRound(spec, history, config)),
    };
    if (this.loop.isClosed) return;
    this.session ??= { key, worker: this.startWorker() };
    const result = await this.session.worker.request(round, roundMsMax);
    if (result.forkIndex !== undefined) return this.restartAfterFork(round, result.forkIndex);
    Object.assign(this.session, { round, result });
    if (history === this.history) await this.note(round, result);
  }

  /** The new archive has no base, which makes the schedule take a snapshot. */
  private async restartAfterFork({ logDir, history }: ArchiveRound, forkIndex: number): Promise<void> {
    const { files, clock } = this.host;
    this.stopWorker();
    // The samples go first, because only the segments can reveal the fork again after a crash.
    await this.timeline.forget(history);
    const movedTo = join(logDir, `${history}.forked-${clock.now().getTime()}`);
    await files.move(join(logDir, history), movedTo);
    await this.healer.events.record(
      'failed',
      'archive',
      `the cluster has lost archived entries, including raft index ${forkIndex}; this host's archive was moved to ${movedTo}, and restarts with a new snapshot`,
    );
  }

  private async note({ history, bases }: ArchiveRound, result: ArchiveRoundResult): Promise<void> {
    this.backlog = this.backlog.filter(({ index }) => index > result.archivedIndex);
    this.uploadSinceMs = result.uploadLagMs === null ? undefined : this.nowMs - result.uploadLagMs;
    const hasBase = bases.some(
      (base) => base.history === history && !base.isDefective && base.index >= result.unbrokenAfter,
    );
    this.noBaseSinceMs = hasBase ? undefined : (this.noBaseSinceMs ?? this.nowMs);
    if (result.losses.length > 0) this.onLoss();
    for (const text of result.losses) {
      if (text === this.reported.text && this.nowMs - this.reported.atMs < repeatMs) continue;
      this.reported = { text, atMs: this.nowMs };
      await this.healer.events.record('waiting', 'archive', text);
    }
  }

  private async uploadRound(
    { node, agents, cluster }: MemberSpec,
    history: string,
    config: UploadConfig,
  ): Promise<UploadRound> {
    const { identity, observation } = this.healer.lastAssessment()!;
    const destination = uploadDestination(config);
    const isUp = (name: string) => observation.peers.some((peer) => peer.node === name && peer.kind === 'up');
    const requests = agents.map(async (agent) => {
      const status = isUp(agent.name)
        ? await this.host.peers.archive(agent, identity, peerMsMax).catch((error: unknown) => {
            this.host.log.debug({ err: error }, 'cannot read the archive status of a peer');
            return null;
          })
        : agent.name === node
          ? this.status()
          : null;
      return status?.history === history && status.upload?.destination === destination
        ? [{ ...status.upload, name: agent.name }]
        : [];
    });
    const uploads = (await Promise.all(requests)).flat();
    const active = uploads.filter(({ isActive }) => isActive).map(({ name }) => name);
    const delayMs = uploadDelayMs(
      node,
      agents.map(({ name }) => name),
      active,
    );
    return {
      config: uploadWorkerConfig(this.host, config),
      cluster: cluster.name,
      destination,
      delayMs,
      // A member that is down may later commit other entries at these indexes.
      confirmed: this.timeline.isCurrent ? uploads.flatMap(({ ranges }) => ranges) : [],
    };
  }

  private stopWorker(): void {
    this.session?.worker.kill();
    this.session = this.bases = undefined;
  }
}
