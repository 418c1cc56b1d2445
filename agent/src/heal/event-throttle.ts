/**
 * Throttles repeated events. When healing is blocked or a step keeps failing, every loop iteration produces the same
 * event. The first occurrence is recorded, but repeats are recorded only occasionally.
 */
import { isDeepStrictEqual } from 'node:util';
import type { EventLog } from '../host/state/events.js';
import type { HealPlan } from './plan/plan-heal.js';
import type { HealStep } from './plan/step.js';

/** Minimum interval between events for the same failure. */
const failingMs = 10_000;
/** A blocking condition is logged again if it clears for at least this long and then recurs. */
const repeatMs = 60_000;
/** Maximum number of distinct blocking conditions to track. */
const reasonsMax = 500;

export class EventThrottle {
  /** The most recent failure, and when it was recorded. */
  private failing:
    | {
        readonly step: HealStep;
        readonly message: string;
        readonly reportedMs: number;
        readonly times: number;
      }
    | undefined;
  /** When each condition that blocks healing was last seen. */
  private readonly reported = new Map<string, number>();

  constructor(
    private readonly events: EventLog,
    private readonly nowMs: () => number,
  ) {}

  /**
   * Records an event for each new condition that blocks healing, and returns true if there were any. Messages that
   * differ only in numbers or IDs are treated as duplicates.
   */
  async waiting({ waiting }: Pick<HealPlan, 'waiting'>): Promise<boolean> {
    let isNew = false;
    for (const { rule, reason, evidence } of waiting) {
      const key = `${rule} ${reason.replace(/[0-9a-f]{16}|\d+(\.\d+)?/g, '#')}`;
      const nowMs = this.nowMs();
      const before = this.reported.get(key);
      this.reported.set(key, nowMs);
      if (before !== undefined && nowMs - before < repeatMs) continue;
      isNew = true;
      await this.events.record('waiting', rule, reason, evidence);
    }
    if (this.reported.size > reasonsMax) this.reported.clear();
    return isNew;
  }

  /** Records a step failure. Returns the number of consecutive failures of that step, not counting this one. */
  async failed(step: HealStep, rule: string, message: string): Promise<number> {
    const known = this.failing;
    const times = isDeepStrictEqual(known?.step, step) ? known!.times + 1 : 0;
    if (known?.message !== message || this.nowMs() - known.reportedMs >= failingMs) {
      await this.events.record('failed', rule, message);
      this.failing = { step, message, reportedMs: this.nowMs(), times };
    } else {
      this.failing = { ...known, times };
    }
    return times;
  }

  /** Whether a failure of this step was recorded recently. */
  hasRecentFailure(step: HealStep): boolean {
    const known = this.failing;
    return isDeepStrictEqual(known?.step, step) && this.nowMs() - known!.reportedMs < failingMs;
  }

  /** Returns the error of this step's latest attempt, unless a step has succeeded since. */
  failureOf(step: HealStep): string | undefined {
    return isDeepStrictEqual(this.failing?.step, step) ? this.failing?.message : undefined;
  }

  succeeded(): void {
    this.failing = undefined;
  }
}
