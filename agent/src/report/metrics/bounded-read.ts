/**
 * Caches a value whose source can hang, such as a file on a failing disk. Only one read runs at a time, so a hanging
 * source cannot accumulate requests or occupy more than one I/O thread.
 */
import type { Clock } from '@etcd-agent/platform';

/** How long a caller waits for a read, counted from the start of that read. */
const waitMsMax = 1_000;

export interface CacheFreshness {
  /** A value that is younger than this is returned without a new read. */
  readonly reuseMs: number;
  /** While reads fail or hang, the last value is returned until it is this old. */
  readonly keepMs: number;
}

/** The returned function never rejects. It returns undefined if there is no sufficiently recent value. */
export function boundedRead<T>(
  clock: Pick<Clock, 'monotonicMs' | 'sleep'>,
  { reuseMs, keepMs }: CacheFreshness,
  read: () => Promise<T>,
): () => Promise<T | undefined> {
  let last: { readonly value: T; readonly atMs: number } | undefined;
  let waiting: Promise<void> | undefined;
  const ageMs = () => (last === undefined ? Number.POSITIVE_INFINITY : clock.monotonicMs() - last.atMs);

  function begin(): Promise<void> {
    const finished = new AbortController();
    const timeout = clock.sleep(waitMsMax, finished.signal).catch(() => {});
    void read()
      .then((value) => {
        last = { value, atMs: clock.monotonicMs() };
      })
      .catch(() => {})
      .finally(() => {
        waiting = undefined;
        finished.abort();
      });
    return timeout;
  }

  return async () => {
    if (ageMs() >= reuseMs) {
      waiting ??= begin();
      await waiting;
    }
    return ageMs() <= keepMs ? last?.value : undefined;
  };
}
