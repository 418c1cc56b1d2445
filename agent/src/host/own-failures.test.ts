import { type Clock, silentLogger } from '@etcd-agent/platform';
import { expect, test, vi } from 'vitest';
import { ownFailureReader } from './own-failures.js';

const minute = 60_000;

function setUp(read: () => Promise<string[]>) {
  const time = { ms: 100 * minute };
  const clock = { now: () => new Date(time.ms), monotonicMs: () => time.ms } as Clock;
  const readFailures = vi.fn(read);
  return { time, readFailures, describe: ownFailureReader({ clock, log: silentLogger }, readFailures) };
}

test('repeated failures are reported for 30 minutes, and the journal is read once', async () => {
  const { time, readFailures, describe } = setUp(async () => ['watchdog', 'timeout', 'watchdog']);
  time.ms += 10 * minute;
  expect(await describe()).toMatch(/^the agent failed 3 times in the 30.* \(watchdog, timeout\)$/);
  await describe();
  expect(readFailures.mock.calls).toEqual([['etcd-agent.service', 70 * minute]]);
  time.ms += 21 * minute;
  expect(await describe()).toBeUndefined();
});

test('a single failure is not reported', async () => {
  expect(await setUp(async () => ['signal']).describe()).toBeUndefined();
});

test('a journal that cannot be read is read again at the next request', async () => {
  const { readFailures, describe } = setUp(async () => ['signal', 'signal']);
  readFailures.mockRejectedValueOnce(new Error('timed out'));
  expect(await describe()).toBeUndefined();
  expect(await describe()).toContain('2 times');
});
