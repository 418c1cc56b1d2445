/**
 * Takes snapshots on the schedule in the member spec, without involving the coordinator. Every few seconds, the
 * scheduler calls `planSnapshot` with the latest cluster state. If a snapshot is due, the scheduler acquires a lock in
 * etcd so that no other agent takes one at the same time. It then confirms that the snapshot is still needed.
 * Snapshots from before a restore, undo or recovery do not count, so a new one follows each of those at once.
 */

import { agentKeyPrefix, EtcdError } from '@etcd-agent/etcd';
import type { MemberSpec, SnapshotPolicy, SnapshotScheduleView, StoredSnapshot } from '@etcd-agent/protocol';
import { describeDefect, Fault } from '@etcd-agent/protocol';
import type { HealAssessment } from '../../heal/assessment.js';
import type { Healer } from '../../heal/healer.js';
import { isAnyDefragmenting } from '../../heal/plan/maintenance/maintenance-scope.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { Mutex } from '../../host/mutex.js';
import { type ClusterLock, withClusterLock } from '../../member/cluster-lock.js';
import { BackupDateCheck } from '../uploads/date-check.js';
import type { Uploader } from '../uploads/uploader.js';
import { listedSnapshots } from './listed-snapshots.js';
import {
  planRequestedSnapshot,
  planSnapshot,
  type SnapshotDecision,
  type SnapshotPlanInput,
  spaceShortage,
  supersededSnapshots,
} from './plan/plan-snapshot.js';
import { snapshotCandidates } from './plan/snapshot-candidates.js';
import { inCreationOrder, snapshotsAheadOf } from './retention/snapshot-order.js';
import { SnapshotPruner } from './retention/snapshot-pruner.js';
import type { SnapshotHistory } from './snapshot-history.js';
import type { Snapshots } from './snapshots.js';
import { type SnapshotTestOptions, TestInterruptedError } from './take-scheduled-snapshot.js';

const rule = 'snapshot';
const observeMsMax = 10_000;
const observeMsMin = 1_000;
const observationsPerPeriod = 20;
/** For this long after a restore begins, the scheduler polls at the shortest interval. */
const urgentMs = 5 * 60_000;

/** The schedule's view of the log archive. */
export interface LogArchive {
  /** Whether this host needs a snapshot of its own to make its log usable. */
  needsBase(): boolean;
  /** Makes sure that the archive starts before the snapshot. Returns a raft index that the member has applied. */
  beforeSnapshot(spec: MemberSpec): Promise<number>;
  /** Returns the snapshot's position in the log, or undefined if the log is not archived. */
  addBase(spec: MemberSpec, snapshot: StoredSnapshot, appliedIndex: number): Promise<number | undefined>;
  /** Prunes the archive and tests a replay, which `signal` interrupts. */
  afterSnapshot(spec: MemberSpec, signal: AbortSignal): Promise<void>;
}

/** The schedule's view of the disk budget. */
export interface SpaceBudget {
  readonly reclaimableBytes: number;
  /** Deletes what has expired or no longer fits. `stored` is in creation order. Never rejects. */
  enforce(
    stored: readonly StoredSnapshot[],
    moment: 'idle' | 'beforeSnapshot' | 'afterSnapshot',
  ): Promise<void>;
}

/** The schedule's view of the wrong and damaged backups. */
export interface DamageReport {
  /** Set while one of them has not been replaced. */
  pending(): SnapshotPlanInput['damage'];
  /** Reads the marks again. Never rejects. */
  refresh(): Promise<void>;
  /** Reports a good snapshot that this host started at the given monotonic time. */
  onSnapshot(startedMs: number): void;
}

/** The state in which a snapshot was taken. */
interface Attempt {
  readonly spec: MemberSpec;
  readonly startedMs: number;
  readonly appliedIndex: number;
}

interface InterruptedTest extends Attempt {
  readonly snapshot: StoredSnapshot;
}

export class SnapshotSchedule {
  private readonly loop = new Loop();
  private delayMs = observeMsMax;
  private readonly rounds = new Mutex();
  private readonly startedMs: number;
  private readonly dates: BackupDateCheck;
  private readonly pruner: SnapshotPruner;
  private failures = 0;
  private failedMs = 0;
  /** The number of consecutive snapshots that were taken early because of a gap in the log. */
  private bases = 0;
  private supersededBytes = 0;
  private isArchiveDue = false;
  private lastKeep: number | undefined;
  private interrupted: InterruptedTest | undefined;
  private activity = 'this agent has just started';
  private reportedWait = '';
  private last: SnapshotScheduleView['last'] = null;
  private newestVerified: StoredSnapshot | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Healer,
    private readonly snapshots: Snapshots,
    private readonly uploader: Pick<Uploader, 'enqueue' | 'progress'>,
    private readonly history: SnapshotHistory,
    private readonly archive: LogArchive,
    private readonly budget: SpaceBudget,
    private readonly damage: DamageReport,
  ) {
    this.dates = new BackupDateCheck(host.clock);
    this.pruner = new SnapshotPruner(host.clock, snapshots, healer.events);
    this.startedMs = host.clock.monotonicMs();
  }

  start(): void {
    this.loop.start(this.host.clock, {
      iterate: () => this.poll(),
      delayMs: () => this.delayMs,
      onError: (error) => this.host.log.error({ err: error }, 'snapshot scheduler iteration failed'),
    });
  }

  close(): Promise<void> {
    return this.loop.close();
  }

  wake(): void {
    this.loop.wake();
  }

  onSpec(spec: MemberSpec): void {
    if (this.history.observe(spec)) this.loop.wake();
  }

  /** Returns the age of this agent's newest verified snapshot since the last restore, or null if it has none. */
  ageMs(): number | null {
    if (this.newestVerified === undefined || this.history.isDiscarded(this.newestVerified.at)) return null;
    if (this.isMisdated()) return null;
    return Math.max(0, this.host.clock.now().getTime() - Date.parse(this.newestVerified.at));
  }

  /** Returns this node's snapshots, in creation order. */
  async stored(): Promise<StoredSnapshot[]> {
    const all = await (await this.snapshots.store()).list();
    return inCreationOrder(all, (at) => this.history.isDiscarded(at), this.host.clock.now().getTime());
  }

  /** Like `stored`, with the other snapshots that the coordinator can restore through this node. */
  async listed(): Promise<StoredSnapshot[]> {
    return listedSnapshots(
      await (await this.snapshots.store()).listRestorable(),
      this.healer.lastAssessment(),
      (at) => this.history.isDiscarded(at),
      this.host.clock.now().getTime(),
    );
  }

  /** @param scope `inMemory` does not wait for the snapshot directory, which may be hung */
  async view(scope: 'full' | 'inMemory' = 'full'): Promise<SnapshotScheduleView | null> {
    const policy = (await this.host.store.spec())?.snapshots;
    if (policy === undefined) return null;
    const uncertain = scope === 'full' ? await this.pruner.describeUncertain() : undefined;
    const now = uncertain === undefined ? this.activity : `${this.activity}; ${uncertain}`;
    return { policy, now: now.slice(0, 1_000), last: this.last };
  }

  /** Takes a snapshot ahead of the schedule. Throws a Fault if that is unsafe or fails. */
  takeNow(): Promise<void> {
    return this.rounds.run(() =>
      this.healer.maintenance.duringSnapshot(async () => {
        const assessment = await this.healer.assess();
        const policy = assessment?.spec.snapshots;
        if (assessment === undefined || policy === undefined)
          throw new Fault('refused', 'this agent has no snapshot schedule');
        const { kind, why } = await this.decide(policy, assessment, planRequestedSnapshot);
        if (kind === 'wait') throw new Fault('refused', why, 'coordinator status');
        await this.take(assessment, policy, why, { priority: 'normal' });
        if (this.last?.ok === false) throw new Fault('failed', this.last.text, 'coordinator snapshot list');
      }),
    );
  }

  /** Sets `delayMs` before the round, so that a failed round is retried at the same interval. */
  private async poll(): Promise<void> {
    this.delayMs = observeMsMax;
    const spec = await this.rounds.run(async () => {
      const current = await this.healer.spec();
      if (current !== undefined) await this.syncHistory(current);
      if (current?.snapshots !== undefined && current.hold === undefined)
        await this.applyKeep(current.snapshots);
      await this.budget.enforce(await this.refreshNewest(), 'idle');
      return current;
    });
    if (spec?.snapshots === undefined) return;
    const policy = spec.snapshots;
    const isUrgent = spec.hold !== undefined || this.history.ageMs() < urgentMs || this.archive.needsBase();
    const pollMs = isUrgent ? 0 : policy.everyMs / observationsPerPeriod;
    this.delayMs = Math.min(Math.max(pollMs, observeMsMin), observeMsMax);
    await this.rounds.run(async () => {
      if (this.healer.routine.isPostponed) {
        this.activity = 'snapshots are postponed during a restore or recovery';
        // `status` counts only the setbacks that are reported after the restore.
        this.reportedWait = '';
        return;
      }
      if (this.interrupted !== undefined) await this.repeatTest(this.interrupted, spec, policy);
      else if (!this.isArchiveDue) await this.round(spec, policy);
      if (!this.isArchiveDue || spec.hold !== undefined) return;
      this.isArchiveDue = false;
      const signal = this.healer.routine.signal();
      // The test runs outside the lock, so it delays neither the other hosts nor maintenance.
      await this.archive.afterSnapshot(spec, signal);
      this.isArchiveDue = signal.aborted;
    });
  }

  /** An operator lowers `keep` to free disk space, and this node's next snapshot may be a day away. */
  private async applyKeep(policy: SnapshotPolicy): Promise<void> {
    const isLowered = policy.keep < (this.lastKeep ?? 0);
    this.lastKeep = policy.keep;
    if (!isLowered) return;
    await this.pruner.prune(await this.ownSnapshots(), policy, 'all');
    this.isArchiveDue = true;
  }

  private routineOptions(): Pick<SnapshotTestOptions, 'priority' | 'signal'> {
    return { priority: 'low', signal: this.healer.routine.signal() };
  }

  /** This precedes the next snapshot, which would delete the untested one. */
  private async repeatTest(
    test: InterruptedTest,
    { hold }: MemberSpec,
    policy: SnapshotPolicy,
  ): Promise<void> {
    const { snapshot, spec } = test;
    const isStored = (await this.snapshots.locate(snapshot.sha256)) !== undefined;
    if (hold !== undefined || this.snapshots.activity() !== undefined) return;
    this.interrupted = undefined;
    if (!isStored) return;
    this.activity = `testing ${snapshot.name}`;
    const options = { ...this.routineOptions(), spec, cluster: this.healer };
    await this.healer.maintenance.duringSnapshot(() =>
      this.recordingFailure(async () => {
        const tested = await this.unlessInterrupted(test, this.snapshots.testScheduled(snapshot, options));
        if (tested === undefined) return;
        // A snapshot of replaced data must neither become the bucket's newest one, nor displace another.
        if (this.history.isDiscarded(tested.at))
          await this.healer.events.record('done', rule, `tested ${tested.name}, which predates the restore`);
        else await this.accept(tested, test, policy);
      }),
    );
  }

  private async round(spec: MemberSpec, policy: SnapshotPolicy): Promise<void> {
    const assessment = this.healer.lastAssessment();
    if (assessment === undefined || assessment.spec.generation < spec.generation) return;
    const decision = await this.decide(policy, assessment);
    await this.reportDecision(decision);
    if (decision.kind === 'wait') return;
    const busyWith = this.snapshots.activity();
    if (busyWith !== undefined) {
      this.activity = `a snapshot is due, but this agent is ${busyWith}`;
      return;
    }
    const own = assessment.observation.endpoints.find(({ node }) => node === spec.node)?.admin;
    if (own === undefined) {
      this.activity = 'a snapshot is due, but the agent is not connected to the local etcd member';
      return;
    }
    try {
      // If etcd is rejecting writes, the lock cannot be acquired and the snapshot proceeds without it. In that case,
      // the agents rely on their staggered start times to avoid concurrent snapshots.
      const locked = await withClusterLock(snapshotLock(spec), this.host.clock, [own], spec.node, () =>
        this.healer.maintenance.duringSnapshot(async () => {
          // Now that the lock is held, check that a snapshot is still due. Another agent may have just taken one.
          const reassessment = await this.healer.assess();
          if (reassessment === undefined || this.healer.routine.isPostponed) return;
          const decided = await this.decide(policy, reassessment);
          if (decided.kind === 'take')
            await this.take(reassessment, policy, decided.why, this.routineOptions());
        }),
      );
      if (locked.kind === 'busy') this.activity = `${locked.owner} is taking a snapshot`;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.activity = `a snapshot is due, but etcd is not responding: ${error.message}`;
    }
  }

  private async decide(
    policy: SnapshotPolicy,
    assessment: HealAssessment,
    plan = planSnapshot,
  ): Promise<SnapshotDecision> {
    const { spec, observed } = assessment;
    const { own } = observed;
    if (isAnyDefragmenting(observed))
      return { kind: 'wait', why: 'a member is being defragmented', notable: false };
    return plan({
      policy,
      ...snapshotCandidates(assessment, this.ageMs()),
      freeBytes: await this.snapshots.freeBytes(),
      reclaimableBytes: this.budget.reclaimableBytes,
      isMisdated: this.isMisdated(),
      supersededBytes: this.supersededBytes,
      dbSizeBytes: own.kind === 'answers' ? own.dbSizeBytes : 0,
      watchedMs: this.host.clock.monotonicMs() - this.startedMs,
      isRestored: spec.cluster.previous !== undefined,
      ...(this.archive.needsBase() && { missingBase: { attempts: this.bases } }),
      damage: this.damage.pending(),
      failures: this.failures,
      failedAgoMs: this.host.clock.monotonicMs() - this.failedMs,
    });
  }

  private async take(
    { spec, observed: { own } }: HealAssessment,
    policy: SnapshotPolicy,
    why: string,
    options: Pick<SnapshotTestOptions, 'priority' | 'signal'>,
  ): Promise<void> {
    const startedMs = this.host.clock.monotonicMs();
    this.activity = `taking a snapshot: ${why}`;
    await this.healer.events.record('decided', rule, `take a snapshot: ${why}`);
    await this.recordingFailure(async () => {
      await this.syncHistory(spec);
      await this.budget.enforce(await this.stored(), 'beforeSnapshot');
      const shortage = spaceShortage({
        policy,
        dbSizeBytes: own.kind === 'answers' ? own.dbSizeBytes : 0,
        supersededBytes: this.supersededBytes,
        freeBytes: await this.snapshots.freeBytes(),
      });
      if (shortage !== undefined) throw new Error(shortage);
      const attempt = { spec, startedMs, appliedIndex: await this.archive.beforeSnapshot(spec) };
      const taking = this.snapshots.takeScheduled({ ...options, spec, cluster: this.healer });
      const taken = await this.unlessInterrupted(attempt, taking);
      if (taken !== undefined) await this.accept(taken, attempt, policy);
    });
  }

  /** An interruption is not a failure, so it raises no alert and delays no later snapshot. */
  private async unlessInterrupted(
    attempt: Attempt,
    test: Promise<StoredSnapshot>,
  ): Promise<StoredSnapshot | undefined> {
    try {
      return await test;
    } catch (error) {
      if (!(error instanceof TestInterruptedError)) throw error;
      this.interrupted = { ...attempt, snapshot: error.snapshot };
      await this.healer.events.record('waiting', rule, error.message);
      return undefined;
    }
  }

  /** Makes a tested snapshot the newest backup. Throws if the test found a defect. */
  private async accept(
    taken: StoredSnapshot,
    { spec, startedMs, appliedIndex }: Attempt,
    policy: SnapshotPolicy,
  ): Promise<void> {
    // The snapshot is in the previous directory, so the schedule takes another.
    if (spec.snapshots?.dir !== (await this.host.store.spec())?.snapshots?.dir) return;
    const defect = await (await this.snapshots.store()).markOf(taken);
    if (defect !== undefined) {
      // The member's own file cannot be checked while etcd runs, but a comparison can get it replaced.
      if (defect.kind === 'damaged') void this.healer.compareKeys();
      await this.pruner.prune(await this.ownSnapshots(), policy, 'defective');
      throw new Error(`${taken.name} ${describeDefect(defect)}`);
    }
    this.damage.onSnapshot(startedMs);
    // The operator may still need the earlier snapshots, for example after restoring the wrong one.
    const mayPrune = this.isMisdated() || this.ageMs() !== null || this.history.ageMs() > policy.everyMs;
    this.bases =
      this.archive.needsBase() && (this.ageMs() ?? policy.everyMs) < policy.everyMs ? this.bases + 1 : 0;
    this.newestVerified = taken;
    this.dates.watch(taken.at);
    await this.history.discard(snapshotsAheadOf(await this.ownSnapshots(), taken));
    const logIndex = await this.archive.addBase(spec, taken, appliedIndex);
    await this.uploader.enqueue(taken, spec, logIndex);
    this.isArchiveDue = true;
    const { revision, keys, tookMs } = taken.verified!.content;
    const text = `${taken.name}: revision ${revision}, ${keys} keys, ${taken.bytes} bytes; a test restore took ${tookMs} ms`;
    await this.healer.events.record('done', rule, text, { sha256: taken.sha256, revision });
    this.failures = 0;
    this.last = { at: this.host.clock.now().toISOString(), ok: true, text };
    if (mayPrune) await this.pruner.prune(await this.ownSnapshots(), policy, 'all');
    await this.pruner.reportUncertain();
  }

  private async recordingFailure(act: () => Promise<void>): Promise<void> {
    const { clock } = this.host;
    try {
      await act();
    } catch (error) {
      this.failures += 1;
      this.failedMs = clock.monotonicMs();
      const text = `snapshot failed: ${(error as Error).message}`.slice(0, 1_000);
      this.last = { at: clock.now().toISOString(), ok: false, text };
      await this.healer.events.record('failed', rule, text, { failures: this.failures });
    }
    await this.budget.enforce(await this.refreshNewest(), 'afterSnapshot');
  }

  private isMisdated(): boolean {
    return this.newestVerified !== undefined && this.dates.isMisleading(this.newestVerified.at);
  }

  private syncHistory(spec: MemberSpec): Promise<void> {
    return this.history.sync(spec, async () => {
      // A restore stops etcd, which makes a running snapshot fail. That failure must not delay the next one.
      this.failures = 0;
      if (this.last?.ok === false) this.last = null;
      // The new history has no snapshot from which to test a replay.
      this.isArchiveDue = false;
      const [stored, { latest, newest }] = await Promise.all([this.ownSnapshots(), this.uploader.progress()]);
      const takenAt = [...stored.map(({ at }) => at), ...(newest === null ? [] : [newest.takenAt])];
      return { takenAt, incarnationId: latest?.incarnationId };
    });
  }

  private async refreshNewest(): Promise<StoredSnapshot[]> {
    const stored = await this.stored();
    const store = await this.snapshots.store();
    this.supersededBytes = 0;
    for (const snapshot of supersededSnapshots(stored))
      if ((await store.markOf(snapshot)) === undefined) this.supersededBytes += snapshot.bytes;
    await this.damage.refresh();
    this.newestVerified = stored.findLast(
      ({ origin, verified, at }) =>
        origin === 'scheduled' && verified !== null && !this.history.isDiscarded(at),
    );
    return stored;
  }

  private async ownSnapshots(): Promise<StoredSnapshot[]> {
    return (await this.stored()).filter(({ origin }) => origin === 'scheduled');
  }

  /**
   * Records an event if a snapshot is delayed for a reason that needs the operator's attention. The event is not
   * repeated while the reason stays the same.
   */
  private async reportDecision(decision: SnapshotDecision): Promise<void> {
    this.activity = decision.why;
    const waitReason = decision.kind === 'wait' && decision.notable ? decision.why.replace(/\d+/g, '#') : '';
    if (waitReason !== '' && waitReason !== this.reportedWait)
      await this.healer.events.record('waiting', rule, decision.why);
    this.reportedWait = waitReason;
  }
}

/** A scheduled snapshot contains the lock under which it was taken, so a restored cluster uses another key. */
function snapshotLock({ cluster: { bootstrapId, previous } }: MemberSpec): ClusterLock {
  const suffix = previous === undefined ? '' : `-${bootstrapId}`;
  return { key: `${agentKeyPrefix}lock/snapshot${suffix}`, ttlSeconds: 60 };
}
