/** Caches values computed from file contents, so that files polled every second are processed only when they change. */

/**
 * Maximum number of cache entries per memoized function. This is enough for the current and previous contents of every
 * polled file.
 */
const textsMax = 32;

/** Caches the results of `compute` for recent inputs. Callers must not mutate the results. */
export function memoizeByText<T>(compute: (text: string) => T): (text: string) => T {
  const known = new Map<string, T>();
  return (text) => {
    if (known.has(text)) return known.get(text) as T;
    const value = compute(text);
    const [oldest] = known.keys();
    if (known.size >= textsMax && oldest !== undefined) known.delete(oldest);
    known.set(text, value);
    return value;
  };
}
