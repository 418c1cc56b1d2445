import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Failure } from '../../base/failure.js';
import type { LiveStatusDocument } from '../../cluster/live/document.js';
import { liveStatusLimits } from '../../cluster/live/limits.js';
import { MissingStateFailure } from '../../store/state/state-dir.js';
import { liveSamples } from '../../testing/live-samples.js';
import { type StatusObservation, StatusObserver } from './observer.js';
import { isLiveDocumentStale } from './watch-frame.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp() {
  const observe = vi.fn(
    async (): Promise<StatusObservation> => ({
      cluster: { ...liveSamples.healthy.cluster!, observedAt: new Date().toISOString() },
      status: { kind: 'Status' },
    }),
  );
  const probe = { observe, disconnect: vi.fn() };
  const observer = new StatusObserver(probe);
  const documents: LiveStatusDocument[] = [];
  return { probe, documents, subscribe: () => observer.subscribe((document) => documents.push(document)) };
}

test('the cluster is observed only while there is a subscriber, and no more often for several', async () => {
  const { probe, subscribe } = setUp();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(probe.observe).not.toHaveBeenCalled();
  subscribe()();
  const subscriptions = [subscribe(), subscribe()];
  await vi.advanceTimersByTimeAsync(2.5 * liveStatusLimits.intervalMs);
  for (const unsubscribe of subscriptions) unsubscribe();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(probe.observe).toHaveBeenCalledTimes(3);
  expect(probe.disconnect).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});

test('subscribers learn that the data is stale while an observation hangs', async () => {
  const { probe, documents, subscribe } = setUp();
  subscribe();
  probe.observe.mockReturnValue(new Promise(() => {}));
  await vi.advanceTimersByTimeAsync(liveStatusLimits.staleAfterMs);
  expect(documents.some(isLiveDocumentStale)).toBe(false);
  await vi.advanceTimersByTimeAsync(liveStatusLimits.heartbeatMs);
  expect(isLiveDocumentStale(documents.at(-1)!)).toBe(true);
});

test('a single failure to observe the cluster is not reported, and repeated failures are shown with the last known status', async () => {
  const { probe, documents, subscribe } = setUp();
  const failure = new Failure({ exit: 'usage', what: 'gone', next: 'one\ntwo' });
  probe.observe.mockRejectedValueOnce(failure);
  subscribe();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(documents.map(({ error }) => error)).toEqual([null, null]);
  probe.observe.mockRejectedValueOnce(failure).mockRejectedValueOnce(failure);
  await vi.advanceTimersByTimeAsync(liveStatusLimits.intervalMs);
  expect(documents.at(-1)).toMatchObject({
    cluster: { verdict: 'ok' },
    error: { what: 'gone', next: ['one', 'two'] },
  });
  await vi.advanceTimersByTimeAsync(liveStatusLimits.intervalMs);
  expect(documents.at(-1)!.error).toBeNull();
});

test('the init command is not suggested if the state directory disappears while the cluster is being watched', async () => {
  const { probe, documents, subscribe } = setUp();
  subscribe();
  probe.observe.mockRejectedValue(new MissingStateFailure('/srv/state'));
  await vi.advanceTimersByTimeAsync(2 * liveStatusLimits.intervalMs);
  const steps = documents.at(-1)!.error?.next.join();
  expect(steps).toContain(' state import FILE');
  expect(steps).not.toContain('--converge');
});
