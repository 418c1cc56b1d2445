/** Repeats a query during which this process did not run, because its deadlines then expired through no fault of the servers. */

const tickMs = 250;
/** Shorter than the deadline of a connection, and longer than the scheduling delays of a busy host. */
const stallMs = 1_000;

/** Runs `query` a second time if the process was suspended or starved during the first, and `hasFailed` accepts its result. */
export async function repeatAfterStall<T>(
  query: () => Promise<T>,
  hasFailed: (result: T) => boolean,
): Promise<T> {
  let lastTickMs = performance.now();
  let hasStalled = false;
  const tick = (): void => {
    const nowMs = performance.now();
    hasStalled ||= nowMs - lastTickMs > tickMs + stallMs;
    lastTickMs = nowMs;
  };
  const timer = setInterval(tick, tickMs);
  const first = await query().finally(() => clearInterval(timer));
  tick();
  return hasStalled && hasFailed(first) ? query() : first;
}
