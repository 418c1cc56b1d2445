/** Waits for a condition, always with a timeout. */

/** A poll that takes longer than this is blocked rather than using CPU. */
const backoffMsMax = 1_000;

/**
 * Calls `poll` every `intervalMs` until it returns a value other than undefined or false. Backs off after a slow poll,
 * which takes CPU from the system under test. After `timeoutMs`, throws an error that names `what`.
 */
export async function waitFor<T>(
  what: string,
  poll: () => T | undefined | false | Promise<T | undefined | false>,
  timeoutMs = 20_000,
  intervalMs = 40,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const startedMs = performance.now();
    const found = await poll();
    if (found !== undefined && found !== false) return found;
    if (performance.now() > deadline) throw new Error(`timed out after ${timeoutMs} ms waiting for: ${what}`);
    await sleepAfterPoll(startedMs, intervalMs);
  }
}

/** Sleeps for as long as the poll took, and at least `minimumMs`, because most polls start a process or two. */
function sleepAfterPoll(startedMs: number, minimumMs: number): Promise<void> {
  return sleep(Math.max(minimumMs, Math.min(performance.now() - startedMs, backoffMsMax)));
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
