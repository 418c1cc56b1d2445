import { setImmediate } from 'node:timers/promises';
import type { EtcdAdmin } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import type { PeerView } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import type { AgentHost } from '../../../host/agent-host.js';
import { FakeCluster } from '../../testing/fake-cluster.js';
import { BackgroundProbe } from './background-probe.js';
import { FutileQueries } from './futile-queries.js';
import { type ObservationOptions, observeCluster, readAlarms } from './observe-cluster.js';

test('a slow etcd is not treated as unresponsive after it starts', async () => {
  const delayed = async <T>(response: T) => {
    await systemClock.sleep(200);
    return response;
  };
  const admin = {
    status: () => delayed({ memberId: 'a1' }),
    memberList: () => delayed([]),
  } as unknown as EtcdAdmin;
  let wake = () => {};
  const woken = new Promise<void>((resolve) => {
    wake = resolve;
  });
  const question = new BackgroundProbe(systemClock, () => wake());
  const options = {
    spec: { node: 'a', agents: [{ name: 'a', clientURLs: ['https://a:2379'] }] },
    credentials: {},
    clients: { at: async () => admin },
    question,
  } as unknown as ObservationOptions;
  const observation = async (ownRuns: boolean) => {
    const { endpoints } = await observeCluster(
      { clock: systemClock, machine: { ownCpuWaitMs: () => 0 } } as AgentHost,
      { ...options, ownRuns },
    );
    return endpoints[0]!;
  };
  expect((await observation(false)).why).toBe('etcd is not running');
  expect((await observation(true)).why).toBe('etcd has only just started');
  await woken;
  expect((await observation(true)).status).toEqual({ memberId: 'a1' });
});

const sight = { node: 'c', agent: 'silent', etcd: 'silent' };

test.each([
  ['has no leader', { leader: 'none' }, 'unhealthy', [], false],
  ['is starting', undefined, 'starting', [], false],
  ['is silent for another agent', undefined, undefined, [sight], false],
  ['has a leader, whatever the agents report', { leader: 'c1' }, 'starting', [sight], true],
  ['may be running outside its unit', undefined, 'down', [sight], true],
  ['is silent only for this agent', undefined, undefined, [{ ...sight, etcd: 'healthy' }], true],
])('a start waits only for a member that may serve: one that %s', async (_, status, etcd, sights, waits) => {
  const late = <T>(response: T) =>
    setImmediate()
      .then(() => setImmediate())
      .then(() => setImmediate(response));
  const admin = { status: async () => status ?? late({}), memberList: () => late([]) };
  const views = { b: { sights }, c: etcd ? { etcd, sights: [] } : late({ sights: [] }) };
  const host = {
    clock: { ...systemClock, sleep: () => setImmediate() },
    machine: { ownCpuWaitMs: () => 0 },
    peers: { view: async ({ name }: { name: 'b' | 'c' }) => views[name] },
  };
  const { endpoints } = await observeCluster(
    host as unknown as AgentHost,
    {
      spec: { node: 'a', agents: ['b', 'c'].map((name) => ({ name, clientURLs: [name] })) },
      credentials: {},
      clients: { at: async () => admin },
      futile: new FutileQueries(host.clock, new Map()),
    } as unknown as ObservationOptions,
  );
  expect(endpoints[1]!.list !== undefined).toBe(waits);
});

test('a host whose response came too late is awaited in the next observation', async () => {
  const clock = { ...systemClock, sleep: async () => {} };
  const respondedMs = new Map();
  const view = { sights: [sight] } as PeerView;
  for (const expected of ['abandoned', 'awaited']) {
    const futile = new FutileQueries(clock, respondedMs);
    futile.noteView('b', view);
    expect(await futile.race('agent', 'c', setImmediate('awaited'), () => 'abandoned')).toBe(expected);
    futile.noteView('c', view);
  }
});

test.each([
  ['bc', 'abandoned'],
  ['bcde', 'awaited'],
  ['b', 'awaited'],
])("with the other nodes %s and without host c, a leader's read is %s", async (others, expected) => {
  const futile = new FutileQueries({ ...systemClock, sleep: async () => {} }, new Map(), [...others]);
  futile.noteView('b', { sights: [sight] } as PeerView);
  futile.noteStatus('b', new FakeCluster().observation().endpoints[0]!.status!);
  expect(await futile.race('etcd', 'b', setImmediate('awaited'), () => 'abandoned')).toBe(expected);
});

test.each([
  [['agent', 'etcd'], 'abandoned'],
  [['agent'], 'awaited'],
  [['etcd'], 'awaited'],
] as const)(
  "if host c has just refused the connections to its %s, a leader's read is %s",
  async (targets, expected) => {
    const futile = new FutileQueries({ ...systemClock, sleep: async () => {} }, new Map(), ['b', 'c']);
    futile.noteStatus('b', new FakeCluster().observation().endpoints[0]!.status!);
    const read = futile.race('etcd', 'b', setImmediate('awaited'), () => 'abandoned');
    for (const target of targets) futile.noteFailure(target, 'c');
    expect(await read).toBe(expected);
  },
);

test('a host that has left during the previous observation is not awaited again, unless it responds', async () => {
  const clock = { ...systemClock, sleep: async () => {} };
  const respondedMs = new Map([['c', clock.monotonicMs()]]);
  const view = { sights: [] } as unknown as PeerView;
  const futile = new FutileQueries(clock, respondedMs, ['b', 'c'], ['c']);
  const query = () => futile.race('etcd', 'c', setImmediate('awaited'), () => 'abandoned');
  futile.noteView('b', view);
  expect(await query()).toBe('abandoned');
  futile.noteView('c', view);
  expect(await query()).toBe('awaited');
});

test('one failing member does not hide an alarm', async () => {
  const etcd = new FakeCluster();
  etcd.alarms = [{ type: 'CORRUPT', memberId: etcd.leader }];
  etcd.failOn('alarms', 'deadline', [0]);
  expect(await readAlarms(etcd.observation().endpoints)).toEqual(etcd.alarms);
});
