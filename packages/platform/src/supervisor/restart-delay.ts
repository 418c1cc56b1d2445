/** Restart backoff for a supervised etcd. */

const firstMs = 100;
const secondMs = 1_000;
const delayMsMax = 60_000;

/** The backoff resets once etcd has run for this long. */
export const stableAfterMs = 60_000;

/** Maximum jitter as a fraction of the delay. Jitter keeps members that failed together from restarting in lockstep. */
const jitterMax = 0.2;

/**
 * Delay after `failures` consecutive exits (starting at 1): 100 ms, then 1, 2, 4 … 60 s plus up to 20% jitter. `chance`
 * (0 to 1) scales the jitter.
 */
export function restartDelayMs(failures: number, chance: number): number {
  return failures <= 1
    ? firstMs
    : Math.min(secondMs * 2 ** (failures - 2), delayMsMax) * (1 + jitterMax * chance);
}
