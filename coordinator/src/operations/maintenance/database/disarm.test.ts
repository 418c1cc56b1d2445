import { EtcdError } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import type { RunningNode } from '../../../testing/running-node.js';
import { disarmAlarmsChange } from './disarm.js';

const disarm = (cluster: RunningCluster, type: string) =>
  cluster.run(disarmAlarmsChange(cluster.context, type));

it.each<[string, string, Partial<RunningNode>]>([
  ['CORRUPT', 'has different data', { hash: 2 }],
  ['CORRUPT', 'does not respond', { isUp: false }],
  ['NOSPACE', 'is still full', { fileBytes: 1e8, quotaBytes: 1e8 }],
])('%s stays active if one member %s', async (type, _, change) => {
  const cluster = await runningCluster();
  cluster.raise('CORRUPT');
  cluster.raise('NOSPACE');
  cluster.node('n2').set(change);
  await expect(disarm(cluster, type)).rejects.toThrow('has not been resolved');
  expect(cluster.alarms).toHaveLength(2);
});

it.each([
  ['CORRUPT', 'NOSPACE'],
  ['NOSPACE', 'CORRUPT'],
])('disarming %s leaves %s active and no test key behind', async (type, other) => {
  const cluster = await runningCluster();
  cluster.node('n2').isUp = type === 'CORRUPT';
  cluster.raise(other);
  cluster.raise(type, 'n0');
  cluster.raise(type, 'n1');
  expect(await disarm(cluster, type)).toMatchObject({ result: [{ type: other }] });
  expect(cluster.keys.size).toBe(0);
});

it.each([
  [
    'rejects the test write',
    { put: () => Promise.reject(new EtcdError('alarmed', 'n0', 'no space')) },
    'did not finish',
  ],
  ['loses the test write', { put: async () => {} }, 'cannot read back'],
])('the command fails if etcd %s', async (_, etcd, message) => {
  const cluster = await runningCluster();
  cluster.raise('NOSPACE');
  cluster.etcd = etcd;
  await expect(disarm(cluster, 'NOSPACE')).rejects.toThrow(message);
});
