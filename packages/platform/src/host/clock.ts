/**
 * An injectable clock. Loops and timeouts use it so that the simulator can run hours of activity in milliseconds. Date
 * formatting and parsing are handled elsewhere.
 */
import { uptime } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

/** Node's maximum timer duration (2^31 - 1 ms, about 24.8 days). Longer sleeps are clamped to it. */
const timerMsMax = 2_147_483_647;

export interface Clock {
  /** Returns the wall-clock time. It can jump, so do not use it to measure durations. */
  now(): Date;
  /** Returns monotonic time in milliseconds, measured from an arbitrary origin. Use this for durations and deadlines. */
  monotonicMs(): number;
  /** The time since the host's boot, which other processes share. A simulated clock has none. */
  uptimeMs?(): number;
  /** Resolves after `ms` milliseconds. Rejects with the abort reason if `signal` is aborted before or during the sleep. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

export const systemClock: Clock = {
  now: () => new Date(),
  monotonicMs: () => performance.now(),
  uptimeMs: () => uptime() * 1_000,
  async sleep(ms, signal) {
    const clippedMs = Math.min(Math.max(ms, 0), timerMsMax);
    try {
      await delay(clippedMs, undefined, signal === undefined ? {} : { signal });
    } catch (error) {
      // Throw the signal's abort reason instead of Node's generic AbortError.
      throw signal?.aborted ? signal.reason : error;
    }
  },
};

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
