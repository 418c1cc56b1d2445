import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { repeatAfterStall } from './repeat-after-stall.js';

let suspendedMs = 0;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + suspendedMs);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

test.each([
  ['a failed query is repeated once after a stall', 5_000, true, 2],
  ['a successful query is not repeated after a stall', 5_000, false, 1],
  ['a slow query that fails without a stall is not repeated', 0, true, 1],
])('%s', async (_, stallMs, hasFailed, expectedRuns) => {
  let runs = 0;
  const query = async () => {
    vi.advanceTimersByTime(10_000);
    suspendedMs += stallMs;
    return ++runs;
  };
  expect(await repeatAfterStall(query, () => hasFailed)).toBe(expectedRuns);
});
