/** Runs tasks in parallel with a concurrency limit. */

/**
 * Calls `act` on each item and returns the results in input order. Rejects as soon as any call rejects, so `act` should
 * handle its own errors.
 */
export async function mapInParallel<T, R>(
  items: readonly T[],
  atOnceMax: number,
  act: (item: T) => Promise<R>,
): Promise<R[]> {
  const outcomes: R[] = [];
  let next = 0;
  const worker = async () => {
    while (next < items.length) {
      const at = next;
      next += 1;
      outcomes[at] = await act(items[at]!);
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnceMax, items.length) }, worker));
  return outcomes;
}
