/** Polls until a condition is met. Use this when change notifications are not available. */
import type { Clock } from './clock.js';

export interface PollSchedule {
  readonly clock: Clock;
  readonly everyMs: number;
  /** Deadline on the monotonic clock. */
  readonly untilMs: number;
}

/**
 * Calls `observe` repeatedly until the `suffices` predicate accepts the result or the deadline passes. Always polls at
 * least once, and returns the last result.
 */
export async function observeUntil<T>(
  observe: () => Promise<T>,
  suffices: (observed: T) => boolean,
  { clock, everyMs, untilMs }: PollSchedule,
): Promise<T> {
  for (;;) {
    const observed = await observe();
    if (suffices(observed) || clock.monotonicMs() >= untilMs) return observed;
    await clock.sleep(everyMs);
  }
}
