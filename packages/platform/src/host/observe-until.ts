/** Polling for conditions that have no change notification. */
import type { Clock } from './clock.js';

export interface PollSchedule {
  readonly clock: Clock;
  readonly everyMs: number;
  /** Deadline on the monotonic clock. */
  readonly untilMs: number;
}

/**
 * Polls `observe` until a result satisfies `suffices` or the deadline passes, and returns the last result. Always polls
 * at least once.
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
