/** Holds the conditions that are raised outside the healing plan, and measures how long each wait has needed an operator. */
import type { Clock } from '@etcd-agent/platform';
import {
  conditionOf,
  type DecisionEvidence,
  isWaitRule,
  needsOperator,
  type RaisedCondition,
  type WaitReason,
} from '@etcd-agent/protocol';

export class ActiveConditions {
  private readonly raised = new Map<RaisedCondition, WaitReason>();
  private sinceMs: ReadonlyMap<string, number> = new Map();

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /**
   * Reports a condition until it is cleared or the agent exits.
   * @param reason is sent to the webhook, so it must not contain keys or values
   */
  raise(rule: RaisedCondition, reason: string, evidence?: DecisionEvidence): void {
    this.raised.set(rule, { rule, reason, ...(evidence && { evidence }) });
  }

  clear(rule: RaisedCondition): void {
    this.raised.delete(rule);
  }

  find(rule: RaisedCondition): WaitReason | undefined {
    return this.raised.get(rule);
  }

  waiting(): WaitReason[] {
    return [...this.raised.values()];
  }

  /** Call this regularly with all of the agent's waits. */
  track(waits: readonly WaitReason[], isPaused: boolean): void {
    const nowMs = this.clock.monotonicMs();
    const counted = waits
      .filter((wait) => isWaitRule(wait.rule) && needsOperator(wait))
      .filter((wait) => !(isPaused && conditionOf(wait).mutedBy.includes('pause')));
    this.sinceMs = new Map(counted.map(({ rule }) => [rule, this.sinceMs.get(rule) ?? nowMs]));
  }

  /**
   * Answers `heal.durations`.
   * @param unchangedMs the time since a coordinator command last changed the cluster
   */
  durations(unchangedMs: number): Record<string, number> {
    const durations: Record<string, number> = {};
    for (const [rule, sinceMs] of this.sinceMs) {
      const forMs = this.clock.monotonicMs() - sinceMs;
      const isMutedByChange = conditionOf({ rule }).mutedBy.includes('change');
      durations[rule] = Math.round(isMutedByChange ? Math.min(forMs, unchangedMs) : forMs);
    }
    return durations;
  }
}
