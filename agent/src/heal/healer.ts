/**
 * The healing loop: look, plan, carry out one step, look again. Steps that change the membership are decided a second time
 * under the cluster's lock, from an observation made there; only when that comes to the very same step is it done.
 *
 * What the loop has in memory (durations, open clients) is lost with the process, and nothing depends on it.
 */
import { isDeepStrictEqual } from 'node:util';
import { EtcdError } from '@etcd-agent/etcd';
import type { Evidence, MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { type EventLog, openEvents } from '../host/events.js';
import { standingOrder } from '../host/memory.js';
import type { Mutex } from '../host/mutex.js';
import type { StoredIdentity } from '../host/store.js';
import { effectiveSpec } from '../member/effective-spec.js';
import type { FollowedLog } from '../member/followed-log.js';
import type { Assessment } from './assessment.js';
import { membershipLock, underLock, whyNotLocked } from './cluster-lock.js';
import { EventThrottle } from './event-throttle.js';
import { type Act, executeHeal, healExecutors, lockedSteps } from './execute-heal.js';
import { lockKeepers } from './membership-calls.js';
import { ObservationHistory } from './observation-history.js';
import { type ObservationMode, Observer } from './observer.js';
import type { ObservedState } from './plan/observed-state.js';
import { type HealPlan, planHeal } from './plan/plan-heal.js';
import { claimOf, guardPrecedence } from './plan/precedence.js';
import type { HealStep } from './plan/step.js';
import { LockRefusals, ReportedClaim } from './reported-claim.js';
import { ServedReads } from './served-reads.js';
import { peerView } from './views.js';

/** A member that is started for the first time serves by then, or something is wrong. */
const restMsMax = 10_000;
/** The command that has begun it prints what it has seen, and ends. */
const restAfterMs = 500;
/** Between two observations while all is well. Data that goes and an etcd that ends wake the loop, so this is for the rest. */
const idleMs = 5_000;
/** While something is being done, or evidence is growing. */
const busyMs = 100;
/** After a step that failed: what refused it is asked again soon, not at once. */
const failedMs = 500;
/** One that fails again and again is tried less and less often. */
const failedMsMax = 5_000;
/** An older observation is repeated before a step. An observation waits two seconds for a silent node. */
const actWithinMs = 4_500;
/** Places in the log are written down at most this often. */
const positionsMs = 10_000;
/** While no entry is added, only the moment of the last read gets old. */
const savedMsMax = 60_000;

/** Parts that a test may replace, to show that a fault in them is found. */
export interface HealParts {
  readonly plan: (observed: ObservedState) => HealPlan;
  readonly executors: typeof healExecutors;
  /** A membership step is decided again, from a new observation, under the lock. */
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
  private readonly observer: Observer;
  private readonly eventThrottle: EventThrottle;
  private closing = false;
  private wakeUp = new AbortController();
  private running: Promise<void> = Promise.resolve();
  private unsubscribe = () => {};
  private last: Assessment | undefined;
  private readonly reportedClaim = new ReportedClaim();
  private readonly refusals = new LockRefusals();

  private roundMs = 0;
  private restUntilMs = Number.NEGATIVE_INFINITY;
  private positionsAtMs = 0;
  private savedPositions = '';
  private savedAtMs = 0;
  /** When something last moved: a step, or a reason to wait that was new. */
  private movedMs = 0;
  /** The step that was carried out last. */
  private lastDone: HealStep | undefined;

  private constructor(
    private readonly host: AgentHost,
    private readonly identity: () => StoredIdentity | undefined,
    private readonly mutex: Mutex,
    readonly events: EventLog,
    { observationHistory, served }: Pick<Healer, 'observationHistory' | 'served'>,
    private readonly parts: HealParts,
    private readonly onStart: () => void,
    private readonly followedLog: FollowedLog,
  ) {
    this.observationHistory = observationHistory;
    this.served = served;
    this.observer = new Observer(host, observationHistory, served, followedLog, () => this.wake());
    this.eventThrottle = new EventThrottle(events, () => this.nowMs);
  }

  static async open(
    host: AgentHost,
    identity: () => StoredIdentity | undefined,
    mutex: Mutex,
    onStart: () => void,
    followedLog: FollowedLog,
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
    this.roundMs = this.nowMs;
    this.unsubscribe = this.host.services.onChange(() => this.wake());
    this.running = this.loop();
  }

  /** Looks again at once. */
  wake(): void {
    this.wakeUp.abort();
  }

  /**
   * An operator begins a member that has nothing yet: there is nothing to heal. Looks wait until the returned function is called, since
   * the first one loads the client of etcd and dials everybody, on CPUs that a first election needs.
   */
  rest(): () => void {
    const untilMs = this.nowMs + restMsMax;
    this.restUntilMs = untilMs;
    return () => {
      if (this.restUntilMs !== untilMs) return;
      this.restUntilMs = Math.min(untilMs, this.nowMs + restAfterMs);
      this.wake();
    };
  }

  /** What the last round saw and decided. */
  lastAssessment(): Assessment | undefined {
    return this.last;
  }

  /** The process of this node's etcd that has answered last. */
  get servingPid(): number | undefined {
    return this.observer.servingPid;
  }

  /** When the last round began. */
  get roundStartedMs(): number {
    return this.roundMs;
  }

  get nowMs(): number {
    return this.host.clock.monotonicMs();
  }

  async close(): Promise<void> {
    this.unsubscribe();
    this.closing = true;
    this.wake();
    await this.running;
    this.observer.close();
  }

  /** Observes and plans now. The last round's assessment may be some seconds old. */
  async assess(how: ObservationMode = { light: false, anew: false }): Promise<Assessment | undefined> {
    const spec = await this.spec();
    const identity = this.identity();
    if (spec === undefined || identity === undefined) return undefined;
    const [atMs, version] = [this.nowMs, this.host.heal.version];
    const { observation, observed } = await this.observer.observe(spec, identity, how);
    return { atMs, version, spec, observation, observed, plan: this.parts.plan(observed) };
  }

  /**
   * Why etcd must not start on its data, or undefined if it may.
   * @param stoppedPid the etcd process that the caller has just stopped
   */
  async objectionToStart(stoppedPid?: number): Promise<string | undefined> {
    const spec = await this.spec();
    const identity = this.identity();
    if (spec === undefined || identity === undefined) return undefined;
    const version = await this.observer.versionObjection(spec);
    if (version !== undefined) return version;
    if (stoppedPid !== undefined && (await this.followedLog.isIntact(spec.etcd.dataDir, stoppedPid)))
      return undefined;
    const disk = await this.observer.compareDisk(spec, identity);
    return disk.kind === 'checked' && disk.behind
      ? `${disk.why}, and ${disk.remembered?.by ?? 'an agent'} remembers more of it`
      : undefined;
  }

  /** An operator's command has started etcd. What was read of its disk before is out of date. */
  noteStart(): void {
    this.observer.noteStart();
  }

  /** Why an etcd of this version must not start on the data here. */
  async objectionToVersion(version: string): Promise<string | undefined> {
    const spec = await this.spec();
    return spec && this.observer.versionObjection(spec, version);
  }

  /** A person is at work on etcd, which need not answer meanwhile; undefined: not any more. */
  explainSilence(work: { readonly what: string; readonly forMs: number } | undefined): void {
    this.observer.explainSilence(work);
  }

  /** The member spec with the member id that holds now. */
  spec(): Promise<MemberSpec | undefined> {
    return effectiveSpec(this.host);
  }

  private async loop(): Promise<void> {
    const { clock, log } = this.host;
    await this.events.record('started', 'agent', 'this agent began to watch').catch(() => {});
    while (!this.closing) {
      let waitMs = idleMs;
      this.roundMs = this.nowMs;
      if (this.wakeUp.signal.aborted) this.wakeUp = new AbortController();
      const stillMs = this.restUntilMs - this.nowMs;
      try {
        waitMs = stillMs > 0 ? stillMs : await this.round();
      } catch (error) {
        log.error({ err: error }, 'a round of healing failed');
        waitMs = failedMs;
      }
      await clock.sleep(waitMs, this.wakeUp.signal).catch(() => {});
    }
  }

  /** Returns how long to wait for the next one, in milliseconds. */
  private async round(): Promise<number> {
    const assessment = await this.assess({
      light: this.last !== undefined && isQuiet(this.last),
      anew: false,
    });
    if (assessment === undefined) return idleMs;
    this.last = assessment;
    this.reportedClaim.report(claimOf(peerView(assessment.spec.node, this)), this.nowMs);
    if (assessment.observed.cluster.kind === 'known' && assessment.observed.cluster.alarms.length > 0)
      this.refusals.note(this.nowMs);
    // Nothing is done or said from a light observation that saw something: the next one is a whole one.
    if (assessment.observation.light && !isQuiet(assessment)) return 0;
    await this.remember(assessment);
    await this.reportWaiting(assessment.plan);
    const { decision } = assessment.plan;
    if (decision === undefined) return this.pace(assessment);
    return this.mutex.run(() => this.carryOut(assessment));
  }

  private async carryOut(assessment: Assessment): Promise<number> {
    const { spec, observed, observation, plan } = assessment;
    const decision = plan.decision!;
    const { rule, step } = decision;
    let waitMs = busyMs;
    try {
      if (lockedSteps.has(step.kind) && observed.cluster.kind === 'known') {
        const voters = lockKeepers(observation.endpoints, observed.cluster.members, observed.me.memberId);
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
              this.host.log.info({ step }, 'decided otherwise under the lock');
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
          const reason = `${step.kind} waits for the lock: ${whyNotLocked(locked)}`;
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
        this.observer.noteRefusal(`${step.kind} was refused`);
      const times = await this.eventThrottle.failed(step, rule, `${step.kind}: ${(error as Error).message}`);
      return Math.min(failedMs * 1.5 ** times, failedMsMax);
    }
  }

  /** The world may be another by now, or a call of the coordinator came between the observation and this turn. */
  private async isOld({ atMs, version, spec }: Assessment): Promise<boolean> {
    const current = await this.spec();
    return (
      this.nowMs - atMs > actWithinMs ||
      version !== this.host.heal.version ||
      current?.generation !== spec.generation ||
      !isDeepStrictEqual(current.etcd, spec.etcd)
    );
  }

  /** Why an assessment is too old to act on: this agent may have slept since. Undefined: it is not. */
  whyOld({ atMs }: Pick<Assessment, 'atMs'>): string | undefined {
    const ageMs = Math.round(this.nowMs - atMs);
    return ageMs > actWithinMs ? `what it was decided from is ${ageMs} ms old` : undefined;
  }

  /** Returns how long to wait for the next observation: what was done is seen at once, unless it was just done and did not show. */
  private async act(assessment: Assessment): Promise<number> {
    const { spec, observation, observed, plan } = assessment;
    const decision = plan.decision!;
    const { rule, step, why, evidence } = decision;
    const act: Act = {
      host: this.host,
      heal: this.host.heal,
      events: this.events,
      spec,
      observation,
      observed,
      decision,
      checkDisk: () => this.observer.checkDisk(spec),
      onStart: () => {
        this.observer.noteStart();
        this.onStart();
      },
      stillFresh: () => {
        const why = this.whyOld(assessment);
        if (why !== undefined) throw new Error(why);
      },
    };
    // One that goes on failing in the same way is said once in a while.
    if (step.kind !== 'checkDisk' && !this.eventThrottle.saysFailing(step))
      await this.events.record('decided', rule, `${step.kind}: ${why}`, evidence);
    await executeHeal(this.parts.executors, act);
    if (step.kind !== 'checkDisk') await this.events.record('done', rule, step.kind, scalarsOf(step));
    await this.observer.noteStep(step.kind);
    this.movedMs = this.nowMs;
    const isNew = !isDeepStrictEqual(this.lastDone, step);
    this.lastDone = step;
    return isNew ? 0 : busyMs;
  }

  /** Writes down what later decisions rest on. */
  private async remember({ spec, observed }: Assessment): Promise<void> {
    const { data, me } = observed;
    const { dataDir } = spec.etcd;
    const memory = await this.host.heal.read();
    const ours = data.wal.kind === 'present' && data.wal.clusterId === me.clusterId;
    const serves = observed.own.kind === 'answers' && observed.own.memberId === me.memberId;
    if (ours && data.fileSystem !== 'same' && (memory.fileSystem?.dataDir !== dataDir || serves)) {
      const { id } = await this.host.machine.fileSystemOf(dataDir);
      await this.host.heal.change((before) => ({ ...before, fileSystem: { dataDir, id } }));
    }
    // By what is remembered now: the observed state may be of a moment before it was asked for.
    if (memory.order !== undefined && standingOrder(memory, this.host.clock.now().getTime()) === undefined) {
      const { by, at } = memory.order;
      await this.host.heal.change(({ order, ...before }) =>
        order === undefined || order.at === at ? before : { ...before, order },
      );
      await this.events.record(
        'operator',
        'replaceMember',
        `what ${by} asked for at ${at} is void: it could not begin`,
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

  /** Often while things move, seldom while they stand still. */
  private pace(assessment: Assessment): number {
    if (isQuiet(assessment)) return idleMs;
    const stillMs = this.nowMs - this.movedMs;
    return stillMs < 3_000 ? busyMs : stillMs < 60_000 ? failedMs : idleMs;
  }
}

/** A step's own names and numbers, as evidence. */
function scalarsOf(step: HealStep): Evidence {
  return Object.fromEntries(
    Object.entries(step).map(([key, value]) => [
      key,
      typeof value === 'string' ? value : JSON.stringify(value),
    ]),
  );
}

/** Nothing is under way that an observation soon would see move. */
function isQuiet({ observed, plan }: Assessment): boolean {
  const { service, journal, own, durations } = observed;
  return (
    journal === undefined &&
    plan.decision === undefined &&
    plan.intent === 'none' &&
    service.kind === 'active' &&
    own.kind === 'answers' &&
    own.healthy &&
    durations.dataGone === undefined
  );
}
