import { systemClock } from '@etcd-agent/platform';
import type { DependentUnitView } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { Failure } from '../../base/failure.js';
import { awaitDependentUnits } from './await-dependents.js';

/** Resolves to the time that the wait took. */
async function wait(
  at: (nowMs: number) => Pick<DependentUnitView, 'state' | 'restart'>,
  isEarlierStop = false,
) {
  let nowMs = 0;
  const sleep = async (ms: number) => {
    nowMs += ms;
  };
  const query = async () => [{ name: 'db.service', isBound: true, ...at(nowMs) }];
  const clock = { ...systemClock, monotonicMs: () => nowMs, sleep };
  await awaitDependentUnits({ node: 'n0', query, isEarlierStop, clock });
  return nowMs;
}

test('the wait outlasts an agent restart and ends when the unit runs', async () => {
  const waitedMs = await wait((nowMs) => {
    if (nowMs < 3_000) throw new Failure({ exit: 'unreachable', what: 'no connection' });
    return nowMs < 60_000 ? { state: 'changing', restart: 'pending' } : { state: 'running', restart: 'none' };
  });
  expect(waitedMs).toBe(60_000);
});

test('a unit that never starts fails the change at the deadline', async () => {
  await expect(wait(() => ({ state: 'changing', restart: 'pending' }))).rejects.toThrow('db.service on n0');
});

test('a unit that failed in an earlier run blocks the change until an operator stops it', async () => {
  await expect(wait(() => ({ state: 'failed', restart: 'failed' }), true)).rejects.toThrow('db.service');
  await expect(wait(() => ({ state: 'stopped', restart: 'failed' }))).rejects.toThrow('db.service');
  expect(await wait(() => ({ state: 'stopped', restart: 'failed' }), true)).toBe(0);
});
