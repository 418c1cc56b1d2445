import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { recordFileBefore } from '../../cluster/core/cluster-record.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { isOnNewHosts } from './record.js';

test('a restore is on new hosts only if the cluster that it replaces has never run', async () => {
  const { cluster, record } = await bootstrappedTestCluster();
  const [ordinary, afterRebuild] = [randomUUID(), randomUUID()];
  await cluster.state.writeJson(record, recordFileBefore(ordinary));
  await cluster.state.writeJson({ ...record, completedAt: undefined }, recordFileBefore(afterRebuild));
  expect(await isOnNewHosts(cluster.state, ordinary)).toBe(false);
  expect(await isOnNewHosts(cluster.state, afterRebuild)).toBe(true);
  expect(await isOnNewHosts(cluster.state, randomUUID())).toBe(false);
});
