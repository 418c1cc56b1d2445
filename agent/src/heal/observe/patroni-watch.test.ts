import type { ApplicationFacts } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { PatroniWatch } from './patroni-watch.js';

const credentials = { ca: '', cert: '', key: '' };

function factsOf(version: string, isPaused = false, isAuthEnabled = true) {
  const cluster = { prefix: '/service/db/', isPaused, members: [{ name: 'pg', version, hosts: [] }] };
  return { isAuthEnabled, patroni: { clusters: [cluster], problem: null } } as unknown as ApplicationFacts;
}

function setUp(readApplications: AgentHost['readApplications'], version = '3.6.18') {
  const time = { nowMs: 0 };
  const { promise: searched, resolve } = Promise.withResolvers<void>();
  const watch = new PatroniWatch(
    { clock: { monotonicMs: () => time.nowMs } as AgentHost['clock'], readApplications },
    resolve,
  );
  const endpoints = [{ node: 'n0', status: { version }, admin: { endpoint: 'https://n0:2379' } }] as never;
  const observe = () => watch.observe({ spec: { node: 'n0' }, observation: { endpoints }, credentials });
  return { time, searched, observe };
}

test.each([
  ['an old Patroni', factsOf('3.0.2'), ['/service/db/']],
  ['a current Patroni', factsOf('4.1.1'), []],
  ['a paused old Patroni', factsOf('3.0.2', true), []],
  ['an old Patroni without authentication', factsOf('3.0.2', false, false), []],
])('the result for %s counts only while it is recent', async (_, facts, endangered) => {
  const { time, searched, observe } = setUp(async () => facts);
  expect(observe()).toEqual({ kind: 'checking' });
  await searched;
  expect(observe()).toEqual({ kind: 'checked', endangered });
  time.nowMs += 3_600_000;
  expect(observe()).toEqual({ kind: 'checking' });
});

test('a failed search is not an absence of Patroni, and an etcd that needs no login for a renewal is not searched', async () => {
  const failing = () => Promise.reject(new Error('no leader'));
  const { searched, observe } = setUp(failing);
  observe();
  await searched;
  expect(observe()).toEqual({ kind: 'unreadable', why: 'no leader' });
  const old = setUp(failing, '3.4.23');
  old.observe();
  await old.searched;
  expect(old.observe()).toEqual({ kind: 'checked', endangered: [] });
});
