/**
 * Runs the step that a plan calls for, and records the outcome as events. Before a membership change, it acquires the
 * cluster lock, then observes and plans again. It proceeds only if the new plan calls for the same step.
 */

import { isDeepStrictEqual } from 'node:util';
import { EtcdError } from '@etcd-agent/etcd';
import { type DecisionEvidence, formatStepMessage } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import type { EventLog } from '../host/state/events.js';
import { lockFailureReason, membershipLock, withClusterLock } from '../member/cluster-lock.js';
import type { HealAssessment } from './assessment.js';
import { EventThrottle } from './event-throttle.js';
import { executeHeal, type HealStepContext, stepsRequiringLock } from './execute/execute-heal.js';
import { backgroundSteps } from './execute/execute-maintenance.js';
import { votersForLock } from './execute/membership-calls.js';
import type { OfflineDefrag } from './execute/offline-defrag.js';
import type { HealerDependencies } from './healer-dependencies.js';
import type { Observer } from './observe/observer.js';
import type { StopClaim } from './plan/guards/precedence.js';
import { guardPrecedence } from './plan/guards/precedence.js';
import type { ObservedState } from './plan/observed-state.js';
import type { HealPlan } from './plan/plan-heal.js';
import { type HealStep, isCheck } from './plan/step.js';
import { backoffMs, busyMs, retryMs } from './poll-interval.js';
import { LockRefusals, ReportedStopClaim } from './reported-claim.js';
import { ageMsMaxOf, staleReason } from './staleness.js';

interface StepRunnerContext {
  readonly parts: HealerDependencies;
  readonly events: EventLog;
  readonly gate: HealStepContext['gate'];
  readonly offline: OfflineDefrag;
  reassess(): Promise<HealAssessment | undefined>;
  isStale(assessment: HealAssessment): Promise<boolean>;
  wake(): void;
  /** Called after a step has started etcd. */
  onStart(): void;
}

export class StepRunner {
  private readonly eventThrottle: EventThrottle;
  private readonly reportedClaim = new ReportedStopClaim();
  private readonly lockRefusals = new LockRefusals();
  private lastActivityMs = 0;
  private lastStep: HealStep | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly observer: Observer,
    private readonly context: StepRunnerContext,
  ) {
    this.eventThrottle = new EventThrottle(context.events, () => this.nowMs);
  }

  /** The time since a step last ran or a new reason for waiting was reported. */
  get inactiveMs(): number {
    return this.nowMs - this.lastActivityMs;
  }

  failureOf(step: HealStep): string | undefined {
    return this.eventThrottle.failureOf(step);
  }

  /** Records the facts that decide which agent goes first while an alarm makes the cluster lock unavailable. */
  trackPrecedence({ cluster }: ObservedState, claim: StopClaim): void {
    this.reportedClaim.report(claim, this.nowMs);
    if (cluster.kind === 'known' && cluster.alarms.length > 0) this.lockRefusals.note(this.nowMs);
  }

  async reportWaiting(plan: Pick<HealPlan, 'waiting'>): Promise<void> {
    if (await this.eventThrottle.waiting(plan)) this.lastActivityMs = this.nowMs;
  }

  /** Returns the delay before the next poll. The plan must have a decision, and the caller must hold the agent's mutex. */
  async run(assessment: HealAssessment): Promise<number> {
    const { spec, observed, observation, plan } = assessment;
    const { rule, step } = plan.decision!;
    let delayMs = busyMs;
    // The claim must be visible to the peers before they are observed again (see plan/maintenance/defrag-rules.ts).
    this.observer.maintenance.isClaiming = step.kind === 'defragment';
    try {
      if (stepsRequiringLock.has(step.kind) && observed.cluster.kind === 'known') {
        const voters = votersForLock(
          observation.endpoints,
          observed.cluster.members,
          observed.localNode.memberId,
        );
        const locked = await withClusterLock(
          membershipLock,
          this.host.clock,
          voters,
          spec.node,
          async (isLocked) => {
            if (!isLocked) this.lockRefusals.note(this.nowMs);
            delayMs = await this.revalidateAndExecute(assessment);
          },
        );
        if (locked.kind !== 'done') {
          const reason = `step ${step.kind} is waiting for the membership lock: ${lockFailureReason(locked)}`;
          await this.reportWaiting({ waiting: [{ rule, reason }] });
          return retryMs;
        }
      } else {
        if (await this.context.isStale(assessment)) return 0;
        delayMs = await this.execute(assessment);
      }
      this.eventThrottle.succeeded();
      return delayMs;
    } catch (error) {
      if (error instanceof EtcdError && error.kind === 'permissionDenied')
        this.observer.noteRefusal(`${step.kind} was denied`);
      const failures = await this.eventThrottle.failed(
        step,
        rule,
        formatStepMessage(step.kind, failureText(error)),
      );
      return backoffMs(failures);
    } finally {
      this.observer.maintenance.isClaiming = false;
    }
  }

  private async revalidateAndExecute(planned: HealAssessment): Promise<number> {
    const { rule, step } = planned.plan.decision!;
    const ownClaim = this.reportedClaim.reported(this.nowMs);
    const unlockedMs = this.lockRefusals.forMs(this.nowMs);
    const current = this.context.parts.replanUnderLock ? await this.context.reassess() : planned;
    const isSameStep = isDeepStrictEqual(current?.plan.decision?.step, step);
    if (current === undefined || !isSameStep || (await this.context.isStale(current))) {
      this.host.log.info(
        { step },
        'skipping a healing step: it was no longer valid after the membership lock was acquired',
      );
      return busyMs;
    }
    if (step.kind === 'stopVoter' && unlockedMs !== undefined) {
      const forMs = Math.min(ownClaim.forMs, unlockedMs);
      const precedence = guardPrecedence(current.observed, { ...ownClaim, forMs });
      if (!precedence.ok) {
        await this.reportWaiting({ waiting: [{ rule, reason: precedence.reason }] });
        return retryMs;
      }
    }
    return this.execute(current);
  }

  /**
   * Executes the step and returns the delay before the next observation. The delay is zero unless the same step is
   * being repeated.
   */
  private async execute(assessment: HealAssessment): Promise<number> {
    const { rule, step, why, evidence } = assessment.plan.decision!;
    const stepContext = this.stepContext(assessment);
    // Throttle events for a step that keeps failing with the same error.
    if (!isCheck(step) && !this.eventThrottle.hasRecentFailure(step))
      await this.context.events.record('decided', rule, formatStepMessage(step.kind, why), evidence);
    await executeHeal(this.context.parts.executors, stepContext);
    if (!isCheck(step) && !backgroundSteps.has(step.kind))
      await this.context.events.record('done', rule, step.kind, evidenceOf(step));
    await this.observer.noteStep(step.kind);
    this.lastActivityMs = this.nowMs;
    const isNew = !isDeepStrictEqual(this.lastStep, step);
    this.lastStep = step;
    return isNew ? 0 : busyMs;
  }

  private stepContext(assessment: HealAssessment): HealStepContext {
    const { spec, observation, observed, plan } = assessment;
    const decision = plan.decision!;
    return {
      host: this.host,
      heal: this.host.heal,
      events: this.context.events,
      spec,
      observation,
      observed,
      decision,
      maintenance: this.observer.maintenance,
      transfers: this.observer.transfers,
      identity: assessment.identity,
      gate: this.context.gate,
      offline: this.context.offline,
      credentials: this.observer.credentials,
      wake: () => this.context.wake(),
      checkDisk: () =>
        this.observer.data.checkDisk(
          spec,
          assessment.observed.cluster.kind === 'known' ? assessment : undefined,
        ),
      compareLog: () => this.observer.data.compareLog(spec, assessment),
      onStart: () => this.context.onStart(),
      stillFresh: () => {
        const reason = staleReason(assessment, this.nowMs, ageMsMaxOf(plan));
        if (reason !== undefined) throw new Error(reason);
      },
    };
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

/** Converts a step's fields to key-value pairs for an event's `evidence` field. */
function evidenceOf(step: HealStep): DecisionEvidence {
  return Object.fromEntries(
    Object.entries(step).map(([key, value]) => [
      key,
      typeof value === 'string' ? value : JSON.stringify(value),
    ]),
  );
}

/** Explains the refusals that are part of a normal repair. */
function failureText(error: unknown): string {
  const kind = error instanceof EtcdError ? error.kind : undefined;
  if (kind === 'unhealthyCluster') return 'etcd requires that its members have been connected for 5 s';
  if (kind === 'notReady') return 'the new member has not caught up with the leader';
  return (error as Error).message;
}
