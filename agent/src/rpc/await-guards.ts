/** Lets an operator's request wait briefly for safety checks that pass without intervention. */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { areGuardsTransient, failedGuards } from '../heal/plan/guards/guards.js';
import type { GuardResult } from '../heal/plan/step.js';

/**
 * Covers the default `healing.watch` period (5 s) and the reconnection to a member that has just restarted. Together
 * with one more observation, it must stay below the coordinator's request timeout.
 */
const waitMsMax = 8_000;
const retryMs = 500;

/** Repeats `check` while only transient guards fail, and returns its last result. */
export function waitForSafetyChecks<T>(
  clock: Clock,
  check: () => Promise<T>,
  guardsOf: (result: T) => readonly GuardResult[],
): Promise<T> {
  const isFinal = (result: T) => {
    const failed = failedGuards(guardsOf(result));
    return failed.length === 0 || !areGuardsTransient(failed);
  };
  return observeUntil(check, isFinal, { clock, everyMs: retryMs, untilMs: clock.monotonicMs() + waitMsMax });
}
