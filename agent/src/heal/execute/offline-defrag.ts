/**
 * Defragments the local member offline, for automatic maintenance and for `coordinator defrag`: stops etcd, replaces its
 * database with a defragmented copy, starts etcd and waits until it has caught up.
 *
 * The staging directory exists from before the stop until etcd serves again. If the agent or the host dies in between,
 * the next agent process finds it and starts etcd at once, even while healing is paused.
 */

import { defragMsMax, type EtcdConnection, EtcdError } from '@etcd-agent/etcd';
import { ServiceError } from '@etcd-agent/platform';
import { dbLoadMsPerByte, Fault, formatDuration, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { Mutex } from '../../host/mutex.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { pendingRestart } from '../../member/service/pending-restart.js';
import { launchEtcd } from '../../member/service/start-etcd.js';
import { summarizeService } from '../../member/service/summarize-service.js';
import type { HealAssessment } from '../assessment.js';
import type { MaintenanceState } from '../observe/maintenance-state.js';
import { asStoppedForDefrag, restartBlocker } from '../plan/maintenance/offline-defrag.js';
import type { ObservedState } from '../plan/observed-state.js';
import type { DataGate } from './data-gate.js';

/** How long a started member may take to catch up, in addition to the time for loading its database. */
const catchUpMsMax = 120_000;
const retryMs = 50;
/** The copy is cancelled once the other members have had no quorum for this long, which outlasts a leader election. */
const noQuorumMsMax = 3_000;
/** After a failure, the member is defragmented online for this long, so that a broken tool cannot keep the database full. */
const onlineAfterFailureMs = 60 * 60_000;

type Readiness = { readonly tool: string } | { readonly blocker: string };

interface Job {
  readonly spec: MemberSpec;
  readonly tool: string;
  readonly fileBytes: number;
  readonly connection: EtcdConnection;
  readonly stopDeadlineMs: number;
  /** Throws if the observation that allowed the stop is stale. */
  readonly stillFresh: () => void;
}

interface Parts {
  readonly mutex: Mutex;
  readonly gate: Pick<DataGate, 'refuseKnownHazards' | 'permitOfflineDefrag' | 'permitStart'>;
  readonly maintenance: Pick<MaintenanceState, 'isOffline'>;
  readonly onStart: () => void;
}

export class OfflineDefrag {
  private phase: 'idle' | 'stopped' | 'starting' = 'idle';
  /** True if an earlier attempt stopped etcd, which has not served since. Undefined until the disk has been checked. */
  private needsStart: Promise<boolean> | undefined;
  private failure: { readonly message: string; readonly atMs: number } | undefined;
  private running: Promise<unknown> = Promise.resolve();
  private readonly closing = new AbortController();
  /** Cancels the current copy. */
  private copying = new AbortController();
  private noQuorumSinceMs: number | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly parts: Parts,
  ) {}

  /** While this is true, no other part of the agent may start etcd. */
  get isStopped(): boolean {
    return this.phase === 'stopped';
  }

  /** Checks the conditions on this host. The caller checks the cluster with `quorumBlocker`. */
  async readiness({ spec, observed }: Pick<HealAssessment, 'spec' | 'observed'>): Promise<Readiness> {
    const { host, failure } = this;
    if (failure !== undefined && host.clock.monotonicMs() - failure.atMs < onlineAfterFailureMs)
      return { blocker: `the last offline attempt failed (${failure.message})` };
    const pending = await pendingRestart(host, spec);
    const isPending =
      pending === undefined || pending.settings.length > 0 || pending.trust || pending.program;
    const blocker = restartBlocker(observed, isPending);
    if (blocker !== undefined) return { blocker };
    const dependents = await this.dependentBlocker();
    if (dependents !== undefined) return { blocker: dependents };
    return host.database.findTool(host, spec.etcd.dataDir).then(
      (tool) => ({ tool }),
      (error: unknown) => ({ blocker: (error as Error).message }),
    );
  }

  /**
   * Returns once etcd is stopped. The caller must hold the agent's mutex, and must release it before awaiting `done`,
   * which resolves to the new file size when the member has caught up.
   */
  async begin(job: Job): Promise<{ readonly done: Promise<number> }> {
    this.phase = 'stopped';
    this.copying = new AbortController();
    this.noQuorumSinceMs = undefined;
    this.parts.maintenance.isOffline = true;
    const stopped = this.stop(job);
    const done = this.finish(job, stopped).finally(() => {
      this.phase = 'idle';
      this.parts.maintenance.isOffline = false;
    });
    // The caller receives both errors through `done`.
    this.running = done.catch(() => {});
    await stopped.catch(() => {});
    return { done };
  }

  /** Runs an observation, and marks a stop by this class so that the rules do not mistake it for an operator's. */
  async explain<T extends { readonly observed: ObservedState }>(
    { etcd: { dataDir } }: MemberSpec,
    observe: () => Promise<T>,
  ): Promise<T> {
    const before = this.phase;
    const running = this.running;
    this.needsStart ??= this.findInterrupted(dataDir);
    const needsStart = await this.needsStart;
    const current = await observe();
    const { observed } = current;
    if (this.isStopped) this.followQuorum(observed);
    if (before === 'stopped' || this.running !== running)
      return { ...current, observed: asStoppedForDefrag(observed) };
    if (!needsStart) return current;
    if (this.phase !== 'idle' || observed.service.kind !== 'active' || observed.own.kind !== 'answers')
      return {
        ...current,
        observed: { ...observed, service: { ...observed.service, stoppedCleanly: false } },
      };
    await this.unstage(dataDir);
    return current;
  }

  /** Cancels the tool and starts etcd, because the member must not stay down while its agent is stopped. */
  async close(): Promise<void> {
    this.closing.abort(new Error('the agent is shutting down'));
    this.copying.abort(this.closing.signal.reason);
    await this.running;
  }

  /** A pause of the member harms an application less than its own restart, which is a failover for Patroni. */
  private async dependentBlocker(): Promise<string | undefined> {
    try {
      const names = (await this.host.dependents?.bound())?.join(', ') ?? '';
      return names === '' ? undefined : `BindsTo= would stop ${names} too; use Wants= instead`;
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error;
      return error.message;
    }
  }

  /** If another member fails meanwhile, the cluster needs this one back. */
  private followQuorum({ cluster }: ObservedState): void {
    const nowMs = this.host.clock.monotonicMs();
    const hasQuorum = cluster.kind === 'known' || (cluster.reading ?? 0) > 0;
    this.noQuorumSinceMs = hasQuorum ? undefined : (this.noQuorumSinceMs ?? nowMs);
    if (nowMs - (this.noQuorumSinceMs ?? nowMs) >= noQuorumMsMax)
      this.copying.abort(new Error('cancelled, because the other members lost their quorum'));
  }

  private async findInterrupted(dataDir: string): Promise<boolean> {
    const { database } = this.host;
    // An unreadable data directory must not fail the observation, which reports it. The next one checks again.
    const isStaged = await database.isStaged(dataDir).catch((error: unknown) => {
      this.host.log.debug({ err: error }, 'cannot check for an interrupted defragmentation');
      this.needsStart = undefined;
      return false;
    });
    // etcd may need the disk space of a partial copy.
    if (isStaged) await this.discardCopy(dataDir);
    return isStaged;
  }

  private discardCopy(dataDir: string): Promise<void> {
    return this.host.database
      .discardCopy(dataDir)
      .catch((error: unknown) => this.host.log.warn({ err: error }, 'cannot remove the defragmented copy'));
  }

  private async unstage(dataDir: string): Promise<void> {
    this.needsStart = this.host.database.unstage(dataDir).then(
      () => false,
      () => true,
    );
    await this.needsStart;
  }

  /** Returns the PID that etcd had. */
  private async stop({ spec, stopDeadlineMs, stillFresh }: Job): Promise<number | undefined> {
    const { database, services } = this.host;
    const { pid } = summarizeService(await services.observeCached());
    await this.parts.gate.refuseKnownHazards('afterDefrag', spec);
    await this.needsStart;
    this.needsStart = Promise.resolve(true);
    await database.stage(spec.etcd.dataDir).catch((error: unknown) => this.fail(error));
    this.closing.signal.throwIfAborted();
    stillFresh();
    await services.stop(stopDeadlineMs);
    return pid;
  }

  private async finish(job: Job, stopped: Promise<number | undefined>): Promise<number> {
    const { database } = this.host;
    const { dataDir } = job.spec.etcd;
    const pid = await stopped;
    const limits = { timeoutMs: defragMsMax(job), signal: this.copying.signal };
    const copied = this.parts.gate
      .permitOfflineDefrag(job.spec, limits.signal)
      .then((permit) => database.defragment(this.host, job.tool, dataDir, limits, permit));
    // etcd must start again after any failure. `await installed` below throws the error.
    await copied.catch(() => {});
    const { installed } = await this.parts.mutex.run(async () => {
      const installed = this.install(copied);
      await installed.catch(() => this.discardCopy(dataDir));
      await this.start(job, pid);
      return { installed };
    });
    const fileBytes = await this.catchUp(job);
    await this.unstage(dataDir);
    await installed;
    return fileBytes;
  }

  private async install(copied: Promise<() => Promise<void>>): Promise<void> {
    try {
      const replace = await copied;
      if (await this.isEtcdUp()) throw new Error('etcd was started during the defragmentation');
      await replace();
    } catch (error) {
      this.copying.signal.throwIfAborted();
      // A refusal is not the tool's fault, so the member's replacement can be defragmented offline.
      if (error instanceof Fault && error.kind === 'refused') throw error;
      this.fail(error);
    }
  }

  /** If the start is refused, the healing loop takes over. */
  private async start({ spec }: Job, pid: number | undefined): Promise<void> {
    const { host, parts } = this;
    const current = await effectiveSpec(host);
    if (current?.cluster.bootstrapId !== spec.cluster.bootstrapId)
      throw new Error('a restore or removal has taken over the member');
    if (!(await this.isEtcdUp())) {
      await launchEtcd(host, await parts.gate.permitStart('afterDefrag', current, pid));
      parts.onStart();
    }
    this.phase = 'starting';
  }

  /**
   * A linearizable read succeeds only after the member has applied every committed entry. Returns the size that counts
   * toward the quota; the file itself is longer, because it grows in steps of 16 MiB.
   */
  private async catchUp({ connection, fileBytes }: Job): Promise<number> {
    const { clock, connectEtcd } = this.host;
    const startedMs = clock.monotonicMs();
    const forMs = catchUpMsMax + fileBytes * dbLoadMsPerByte;
    const admin = await connectEtcd(connection);
    try {
      for (;;) {
        this.closing.signal.throwIfAborted();
        try {
          await admin.linearizableRead();
          return (await admin.status()).dbSizeBytes;
        } catch (error) {
          if (!(error instanceof EtcdError)) throw error;
          const waitedMs = clock.monotonicMs() - startedMs;
          if (waitedMs > forMs)
            throw new Error(
              `the member has not caught up after ${formatDuration(waitedMs)}: ${error.message}`,
            );
          await clock.sleep(Math.max(retryMs, waitedMs / 50));
        }
      }
    } finally {
      admin.close();
    }
  }

  private async isEtcdUp(): Promise<boolean> {
    const { kind } = await this.host.services.observe();
    return !['inactive', 'failed', 'conditionFailed', 'masked'].includes(kind);
  }

  private fail(error: unknown): never {
    this.failure = { message: (error as Error).message.slice(0, 300), atMs: this.host.clock.monotonicMs() };
    throw error;
  }
}
