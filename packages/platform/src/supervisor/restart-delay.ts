/** Restart backoff for a supervised etcd. */

const firstMs = 100;
const secondMs = 1_000;
const delayMsMax = 60_000;

/** The backoff resets once etcd has run for this long. */
export const stableAfterMs = 60_000;

/** Maximum jitter as a fraction of the delay. Jitter keeps members that failed together from restarting in lockstep. */
const jitterMax = 0.2;

/**
 * Returns the restart delay after `failures` consecutive exits. The first delay is 100 ms. Later delays start at 1 s
 * and double each time, to a maximum of 60 s. Up to 20% jitter is added to these later delays, scaled by `chance` (a
 * random number from 0 to 1).
 */
export function restartDelayMs(failures: number, chance: number): number {
  return failures <= 1
    ? firstMs
    : Math.min(secondMs * 2 ** (failures - 2), delayMsMax) * (1 + jitterMax * chance);
}
