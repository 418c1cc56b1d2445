import type { EtcdAdmin } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import type { AgentHost } from '../../../host/agent-host.js';
import { FakeCluster } from '../../testing/fake-cluster.js';
import { BackgroundProbe } from './background-probe.js';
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

test('one failing member does not hide an alarm', async () => {
  const etcd = new FakeCluster();
  etcd.alarms = [{ type: 'CORRUPT', memberId: etcd.leader }];
  etcd.failOn('alarms', 'deadline', [0]);
  expect(await readAlarms(etcd.observation().endpoints)).toEqual(etcd.alarms);
});
