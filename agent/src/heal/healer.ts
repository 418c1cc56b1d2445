/**
 * The healing loop observes the cluster, makes a plan, executes one step, and repeats. Before a membership change, it
 * acquires the cluster lock, then observes and plans again. It proceeds only if the new plan calls for the same step.
 *
 * In-memory state (timers, open clients) is lost when the process exits. This does not affect correctness.
 */

import { isDeepStrictEqual } from 'node:util';
import { EtcdError } from '@etcd-agent/etcd';
import { stopFiles } from '@etcd-agent/platform';
import { type Evidence, type MemberLatency, type MemberSpec, stepMessage } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { Loop } from '../host/loop.js';
import type { Mutex } from '../host/mutex.js';
import { type EventLog, openEvents } from '../host/state/events.js';
import { pendingReplaceRequest } from '../host/state/memory.js';
import type { StoredIdentity } from '../host/state/store.js';
import { lockFailureReason, membershipLock, underLock } from '../member/cluster-lock.js';
import { effectiveSpec } from '../member/config/effective-spec.js';
import { rememberFileSystems } from '../member/data/file-systems.js';
import type { WalTracker } from '../member/data/wal-tracker.js';
import type { Assessment } from './assessment.js';
import { BootGuard } from './boot-guard.js';
import { EventThrottle } from './event-throttle.js';
import { executeHeal, type HealStepContext, healExecutors, lockedSteps } from './execute/execute-heal.js';
import { backgroundSteps } from './execute/execute-maintenance.js';
import { votersForLock } from './execute/membership-calls.js';
import { OfflineDefrag } from './execute/offline-defrag.js';
import type { Credentials } from './observe/cluster/etcd-clients.js';
import { ObservationHistory } from './observe/cluster/observation-history.js';
import { ServedReads } from './observe/cluster/served-reads.js';
import type { MaintenanceState } from './observe/maintenance-state.js';
import { type ObservationMode, Observer } from './observe/observer.js';
import type { TransferHistory } from './observe/transfer-history.js';
import { claimOf, guardPrecedence } from './plan/guards/precedence.js';
import { transferWithinMs } from './plan/latency/move-slow-leader.js';
import { isQueued } from './plan/maintenance/maintenance-scope.js';
import { forbidsManualStart, isBriefPlannedStop } from './plan/manual-start.js';
import type { ObservedState } from './plan/observed-state.js';
import { type HealPlan, planHeal } from './plan/plan-heal.js';
import type { HealStep } from './plan/step.js';
import { LockRefusals, ReportedClaim } from './reported-claim.js';
import { nextOwnState, type OwnState, peerView } from './views.js';

/** Default time that cluster polling stays suspended while a new member starts. */
const restMsMax = 10_000;
/**
 * Delay before cluster polling resumes after a new member has started. It gives the coordinator time to print its
 * result and exit.
 */
const restAfterMs = 500;
/**
 * Polling interval while the node is healthy. A long interval is safe, because the loop wakes immediately if etcd exits
 * or its data disappears.
 */
const idleMs = 5_000;
/** Added at random. With a fixed interval, every poll would miss a periodic stall, such as that of a CPU quota. */
const jitterMs = 1_500;
/** Polling interval while steps are running or a suspected problem is being confirmed. */
const busyMs = 100;
/** If a linearizable read takes this long, the members are polled concurrently. */
const slowReadMs = 200;
/** Initial retry delay after a failed step. */
const failedMs = 500;
/** Maximum backoff for a step that keeps failing. */
const failedMsMax = 5_000;
/**
 * Maximum time between observing the cluster and acting on the result. It leaves time for a request to an unreachable
 * node to time out (2 s).
 */
const actWithinMs = 4_500;
/** Minimum interval for saving the members' raft positions to disk. */
const positionsMs = 10_000;
/**
 * How often to save the members' raft positions even if they have not changed. This keeps the stored timestamp of the
 * last linearizable read up to date.
 */
const savedMsMax = 60_000;

/**
 * Parts of the healing loop that tests can replace. A test injects a deliberately broken part to verify that the
 * resulting bug is caught.
 */
export interface HealParts {
  readonly plan: (observed: ObservedState) => HealPlan;
  readonly executors: typeof healExecutors;
  /** If true, each membership change is revalidated against the current cluster state after the lock is acquired. */
  readonly decideAgain: boolean;
}
export const healParts: HealParts = {
  plan: (observed) => planHeal(observed),
  executors: healExecutors,
  decideAgain: true,
};

export class Healer {
  readonly observationHistory: ObservationHistory;
  readonly served: ServedReads;
  readonly offline: OfflineDefrag;
  ownState: OwnState | undefined;
  private readonly observer: Observer;
  private readonly eventThrottle: EventThrottle;
  private readonly bootGuard: BootGuard;
  private readonly loop = new Loop();
  private unsubscribe = () => {};
  private last: Assessment | undefined;
  private readonly reportedClaim = new ReportedClaim();
  private readonly refusals = new LockRefusals();

  private restUntilMs = Number.NEGATIVE_INFINITY;
  private positionsAtMs = 0;
  private savedPositions = '';
  private savedAtMs = 0;
  /** When the healer last ran a step or reported a new reason for waiting. */
  private movedMs = 0;
  private lastDone: HealStep | undefined;

  private constructor(
    private readonly host: AgentHost,
    private readonly identity: () => StoredIdentity | undefined,
    private readonly mutex: Mutex,
    readonly events: EventLog,
    { observationHistory, served }: Pick<Healer, 'observationHistory' | 'served'>,
    private readonly parts: HealParts,
    private readonly onStart: () => void,
    private readonly followedLog: WalTracker,
  ) {
    this.observationHistory = observationHistory;
    this.served = served;
    this.observer = new Observer(host, observationHistory, served, followedLog, () => this.wake());
    this.offline = new OfflineDefrag(host, {
      mutex,
      followedLog,
      maintenance: this.maintenance,
      onStart: () => this.afterStart(),
    });
    this.eventThrottle = new EventThrottle(events, () => this.nowMs);
    this.bootGuard = new BootGuard(host, {
      mutex,
      events,
      isOld: (assessment) => this.isOld(assessment),
      compare: () => this.observer.compareKeys(),
    });
  }

  static async open(
    host: AgentHost,
    identity: () => StoredIdentity | undefined,
    mutex: Mutex,
    onStart: () => void,
    followedLog: WalTracker,
    parts: HealParts = healParts,
  ): Promise<Healer> {
    const { files, clock, log, paths, heal } = host;
    await heal.read();
    const events = await openEvents({ files, clock, log, path: paths.events });
    const { members, served } = await heal.remembered();
    const assessment = {
      observationHistory: new ObservationHistory(members),
      served: new ServedReads(served),
    };
    return new Healer(host, identity, mutex, events, assessment, parts, onStart, followedLog);
  }

  start(): void {
    this.unsubscribe = this.host.services.onChange(() => this.wake());
    this.loop.start(this.host.clock, {
      prepare: () =>
        this.events.record('started', 'agent', 'the agent started monitoring the cluster').catch(() => {}),
      iterate: () => this.round(),
      delayMs: () => failedMs,
      onError: (error) => this.host.log.error({ err: error }, 'healing loop iteration failed'),
    });
  }

  /** Starts the next iteration of the healing loop immediately. */
  wake(): void {
    this.loop.wake();
  }

  /**
   * Suspends cluster polling until the returned function is called. Used when an operator starts a new member. There is
   * nothing to heal yet, and polling would compete for CPU with etcd's first leader election. The first poll is
   * especially expensive, because it loads the etcd client and connects to every node.
   * @param msMax polling resumes after this long in any case
   */
  rest(msMax = restMsMax): () => void {
    const untilMs = this.nowMs + msMax;
    this.restUntilMs = untilMs;
    return () => {
      if (this.restUntilMs !== untilMs) return;
      this.restUntilMs = Math.min(untilMs, this.nowMs + restAfterMs);
      this.wake();
    };
  }

  lastAssessment(): Assessment | undefined {
    return this.last;
  }

  /** Describes the error of the step that is being retried, if any. */
  get stepFailure(): string | undefined {
    const step = this.last?.plan.decision?.step;
    const message = step && this.eventThrottle.failureOf(step);
    return message && `the last attempt failed: ${message}`;
  }

  latency(): MemberLatency {
    return this.observer.latency.current();
  }

  /** PID of the local etcd process that last responded. */
  get servingPid(): number | undefined {
    return this.observer.servingPid;
  }

  get maintenance(): MaintenanceState {
    return this.observer.maintenance;
  }

  get transfers(): TransferHistory {
    return this.observer.transfers;
  }

  get credentials(): Credentials | undefined {
    return this.observer.credentials;
  }

  get roundStartedMs(): number {
    return this.loop.heartbeatMs;
  }

  get nowMs(): number {
    return this.host.clock.monotonicMs();
  }

  async close(): Promise<void> {
    this.unsubscribe();
    await Promise.all([this.loop.close(), this.offline.close()]);
    this.observer.close();
  }

  /**
   * Observes the cluster and computes a new healing plan. Use this when you need fresher data than `lastAssessment`,
   * which can be several seconds old.
   */
  async assess(how: ObservationMode = { light: false, anew: false }): Promise<Assessment | undefined> {
    const spec = await this.spec();
    const identity = this.identity();
    if (spec === undefined || identity === undefined) return undefined;
    const [atMs, version] = [this.nowMs, this.host.heal.version];
    const { observation, observed } = await this.offline.explain(spec, () =>
      this.observer.observe(spec, identity, how),
    );
    return { atMs, version, identity, spec, observation, observed, plan: this.parts.plan(observed) };
  }

  /**
   * Returns the reason why etcd must not start with its current data, or undefined if it is safe to start.
   * @param stoppedPid PID of the etcd process that the caller has just stopped
   */
  async objectionToStart(stoppedPid?: number): Promise<string | undefined> {
    const spec = await this.spec();
    const identity = this.identity();
    if (spec === undefined || identity === undefined) return undefined;
    if (this.offline.isStopped) return 'its database is being defragmented';
    const version = await this.observer.versionObjection(spec);
    if (version !== undefined) return version;
    if (stoppedPid !== undefined && (await this.followedLog.isIntact(spec.etcd.dataDir, stoppedPid)))
      return undefined;
    const disk = await this.observer.compareDisk(spec, identity);
    return disk.kind === 'checked' && disk.behind
      ? `${disk.why}, but ${disk.remembered?.by ?? 'an agent'} recorded a later raft log position for this member`
      : undefined;
  }

  /** Invalidates the cached WAL check. Call this after an operator command has started etcd. */
  noteStart(): void {
    this.observer.noteStart();
  }

  /** Returns the reason why this etcd version must not start with the local data, or undefined if it is safe to start. */
  async objectionToVersion(version: string): Promise<string | undefined> {
    const spec = await this.spec();
    return spec && this.observer.versionObjection(spec, version);
  }

  /**
   * Notifies the healing loop that etcd may be unresponsive because of maintenance. Pass undefined when the maintenance
   * is finished.
   */
  explainSilence(work: { readonly what: string; readonly forMs: number } | undefined): void {
    this.observer.explainSilence(work);
  }

  /** Returns the member spec, updated to use the current member ID. */
  spec(): Promise<MemberSpec | undefined> {
    return effectiveSpec(this.host);
  }

  private afterStart(): void {
    this.observer.noteStart();
    this.onStart();
  }

  /** Runs one iteration of the healing loop. Returns the delay before the next iteration, in milliseconds. */
  private async round(): Promise<number> {
    const restMs = this.restUntilMs - this.nowMs;
    // The watchdog needs a heartbeat during a long rest too.
    if (restMs > 0) return Math.min(restMs, restMsMax);
    const assessment = await this.assess({
      light: this.last !== undefined && isQuiet(this.last) && !hasSlowReads(this.last),
      anew: false,
    });
    this.last = assessment;
    this.ownState = assessment && nextOwnState(this.ownState, assessment, this.nowMs);
    if (assessment === undefined) return idleMs;
    this.reportedClaim.report(claimOf(peerView(assessment.spec.node, this)), this.nowMs);
    if (assessment.observed.cluster.kind === 'known' && assessment.observed.cluster.alarms.length > 0)
      this.refusals.note(this.nowMs);
    // If the lightweight check found a problem, confirm it with a full check before reporting it or taking action.
    if (assessment.observation.light && !isQuiet(assessment)) return 0;
    if (isBriefPlannedStop(assessment.observed, assessment.plan)) return busyMs;
    if (forbidsManualStart(assessment.observed, assessment.plan)) await this.requireVerification();
    await this.bootGuard.update(assessment);
    await this.remember(assessment);
    await this.reportWaiting(assessment.plan);
    const { decision } = assessment.plan;
    if (decision === undefined) return this.pace(assessment);
    return this.mutex.run(() => this.carryOut(assessment));
  }

  /** Makes an operator's start wait for the agent, even if the data matches the stop mark. */
  private async requireVerification(): Promise<void> {
    const { files, paths } = this.host;
    const { suspended } = stopFiles(paths.diskVerified);
    if (await files.exists(suspended)) await files.remove(suspended);
  }

  private async carryOut(assessment: Assessment): Promise<number> {
    const { spec, observed, observation, plan } = assessment;
    const decision = plan.decision!;
    const { rule, step } = decision;
    let waitMs = busyMs;
    // The claim must be visible to the peers before they are observed again (see plan/defrag-rules.ts).
    this.maintenance.isClaiming = step.kind === 'defragment';
    try {
      if (lockedSteps.has(step.kind) && observed.cluster.kind === 'known') {
        const voters = votersForLock(observation.endpoints, observed.cluster.members, observed.me.memberId);
        const locked = await underLock(
          membershipLock,
          this.host.clock,
          voters,
          spec.node,
          async (isLocked) => {
            if (!isLocked) this.refusals.note(this.nowMs);
            const own = this.reportedClaim.reported(this.nowMs);
            const unlockedMs = this.refusals.forMs(this.nowMs);
            const again = this.parts.decideAgain
              ? await this.assess({ light: false, anew: true })
              : assessment;
            const same = isDeepStrictEqual(again?.plan.decision?.step, step);
            if (again === undefined || !same || (await this.isOld(again))) {
              this.host.log.info(
                { step },
                'skipping a healing step: it was no longer valid after the membership lock was acquired',
              );
              return;
            }
            const turn =
              step.kind === 'stopVoter' && unlockedMs !== undefined
                ? guardPrecedence(again.observed, { ...own, forMs: Math.min(own.forMs, unlockedMs) })
                : undefined;
            if (turn?.ok === false) {
              await this.reportWaiting({ waiting: [{ rule, reason: turn.reason }] });
              waitMs = failedMs;
              return;
            }
            waitMs = await this.act(again);
          },
        );
        if (locked.kind !== 'done') {
          const reason = `step ${step.kind} is waiting for the membership lock: ${lockFailureReason(locked)}`;
          await this.reportWaiting({ waiting: [{ rule, reason }] });
          return failedMs;
        }
      } else {
        if (await this.isOld(assessment)) return 0;
        waitMs = await this.act(assessment);
      }
      this.eventThrottle.succeeded();
      return waitMs;
    } catch (error) {
      if (error instanceof EtcdError && error.kind === 'permissionDenied')
        this.observer.noteRefusal(`${step.kind} was denied`);
      const times = await this.eventThrottle.failed(
        step,
        rule,
        stepMessage(step.kind, (error as Error).message),
      );
      return Math.min(failedMs * 1.5 ** times, failedMsMax);
    } finally {
      this.maintenance.isClaiming = false;
    }
  }

  /**
   * Returns true if the assessment is stale: either it is too old, or a coordinator request has since changed the
   * agent's state.
   */
  private async isOld({ atMs, version, spec, plan }: Assessment): Promise<boolean> {
    const current = await this.spec();
    return (
      this.nowMs - atMs > ageMsMaxOf(plan) ||
      version !== this.host.heal.version ||
      current?.generation !== spec.generation ||
      !isDeepStrictEqual(current.etcd, spec.etcd)
    );
  }

  /**
   * Returns an error message if the assessment is too old to act on (for example, because the agent process was
   * suspended).
   */
  whyOld({ atMs }: Pick<Assessment, 'atMs'>, ageMsMax = actWithinMs): string | undefined {
    const ageMs = Math.round(this.nowMs - atMs);
    return ageMs > ageMsMax
      ? `the cluster status is too stale to act on (collected ${ageMs} ms ago)`
      : undefined;
  }

  /**
   * Executes the step and returns the delay before the next observation. The delay is zero unless the same step is
   * being repeated.
   */
  private async act(assessment: Assessment): Promise<number> {
    const { spec, observation, observed, plan } = assessment;
    const decision = plan.decision!;
    const { rule, step, why, evidence } = decision;
    const act: HealStepContext = {
      host: this.host,
      heal: this.host.heal,
      events: this.events,
      spec,
      observation,
      observed,
      decision,
      maintenance: this.maintenance,
      transfers: this.transfers,
      identity: assessment.identity,
      offline: this.offline,
      credentials: this.credentials,
      wake: () => this.wake(),
      checkDisk: () => this.observer.checkDisk(spec),
      onStart: () => this.afterStart(),
      stillFresh: () => {
        const why = this.whyOld(assessment, ageMsMaxOf(plan));
        if (why !== undefined) throw new Error(why);
      },
    };
    // Throttle events for a step that keeps failing with the same error.
    if (step.kind !== 'checkDisk' && !this.eventThrottle.saysFailing(step))
      await this.events.record('decided', rule, stepMessage(step.kind, why), evidence);
    await executeHeal(this.parts.executors, act);
    if (step.kind !== 'checkDisk' && !backgroundSteps.has(step.kind))
      await this.events.record('done', rule, step.kind, scalarsOf(step));
    await this.observer.noteStep(step.kind);
    this.movedMs = this.nowMs;
    const isNew = !isDeepStrictEqual(this.lastDone, step);
    this.lastDone = step;
    return isNew ? 0 : busyMs;
  }

  /**
   * Persists state needed for later healing decisions, such as the data directory's file system ID and the members'
   * raft positions.
   */
  private async remember({ spec, observed }: Assessment): Promise<void> {
    const { data, me } = observed;
    const { dataDir } = spec.etcd;
    const memory = await this.host.heal.read();
    const ours = data.wal.kind === 'present' && data.wal.clusterId === me.clusterId;
    const serves = observed.own.kind === 'answers' && observed.own.memberId === me.memberId;
    if (ours && data.fileSystem !== 'same' && (memory.fileSystem?.dataDir !== dataDir || serves))
      await rememberFileSystems(this.host, spec.etcd);
    // Discard the member replacement request if it has expired. Check the stored request rather than the copy in the
    // assessment, because a new request may have arrived in the meantime.
    if (
      memory.order !== undefined &&
      pendingReplaceRequest(memory, this.host.clock.now().getTime()) === undefined
    ) {
      const { by, at } = memory.order;
      await this.host.heal.change(({ order, ...before }) =>
        order === undefined || order.at === at ? before : { ...before, order },
      );
      await this.events.record(
        'operator',
        'replaceMember',
        `the member replacement requested by ${by} at ${at} expired before it could start`,
      );
    }
    if (this.nowMs - this.positionsAtMs < positionsMs) return;
    this.positionsAtMs = this.nowMs;
    const members = [...this.observationHistory.positions()];
    const served = this.served.last();
    const text = JSON.stringify([members, served?.index]);
    const isOld = this.nowMs - this.savedAtMs > savedMsMax;
    if (text === this.savedPositions && !isOld) return;
    await this.host.heal.keepRemembered(served === undefined ? { members } : { members, served });
    this.savedPositions = text;
    this.savedAtMs = this.nowMs;
  }

  private async reportWaiting(plan: Pick<HealPlan, 'waiting'>): Promise<void> {
    if (await this.eventThrottle.waiting(plan)) this.movedMs = this.nowMs;
  }

  /** Returns the polling interval, which grows with the time since the last activity. */
  private pace(assessment: Assessment): number {
    if (isQuiet(assessment))
      return this.maintenance.isVigilant ? failedMs : idleMs + this.host.chance.fraction() * jitterMs;
    const stillMs = this.nowMs - this.movedMs;
    const { cluster } = assessment.observed;
    // Half of the status requests to a slow member time out, so rare polls would miss the advancing commit index.
    const isSlow = cluster.kind === 'unknown' && cluster.quorum !== undefined;
    return stillMs < 3_000 ? busyMs : stillMs < 60_000 || isSlow ? failedMs : idleMs;
  }
}

/** Observing a slow leader takes longer than `actWithinMs`, and a transfer stops no member. */
function ageMsMaxOf({ decision }: HealPlan): number {
  return decision?.step.kind === 'transferLeadership' ? transferWithinMs : actWithinMs;
}

/** A light poll queries the members in turn, so slow reads would add up and delay the latency verdict. */
function hasSlowReads({ observation }: Assessment): boolean {
  return observation.endpoints.some(({ readMs = 0 }) => readMs >= slowReadMs);
}

/** Converts a step's fields to key-value pairs for an event's `evidence` field. */
function scalarsOf(step: HealStep): Evidence {
  return Object.fromEntries(
    Object.entries(step).map(([key, value]) => [
      key,
      typeof value === 'string' ? value : JSON.stringify(value),
    ]),
  );
}

/** Returns true if the node is healthy and idle, in which case the agent can poll less often. */
function isQuiet({ observed, plan }: Assessment): boolean {
  const { service, journal, own, durations } = observed;
  return (
    journal === undefined &&
    plan.decision === undefined &&
    plan.intent === 'none' &&
    !isQueued(plan) &&
    service.kind === 'active' &&
    own.kind === 'answers' &&
    own.healthy &&
    durations.dataGone === undefined
  );
}
