import { expect, it } from 'vitest';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { runningCluster, unaudited } from '../../../testing/running-cluster.js';
import { brokenConnection } from '../../../testing/running-node.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { shortenRaftLogs } from './shorten-raft-logs.js';

it.each([
  ['has no v2 requests left', () => 0, 'done'],
  ['still has v2 requests', () => 1, 'still contain'],
  ['cannot read its log', () => null, 'still contain'],
  ['does not respond', brokenConnection, 'n2'],
])('if the last node %s, the result says so and the temporary key is deleted', async (_, count, message) => {
  const cluster = await runningCluster();
  await cluster.state.write(`${threeNodeTopology}etcd: { snapshotCount: 1 }`, 'cluster.yaml');
  cluster.etcd = { put: (key: string) => cluster.keys.set(key, '') };
  for (const node of cluster.nodes)
    node.handlers['etcd.upgradeFacts'] = () => ({
      freeBytes: 1,
      memberChangesInLog: 0,
      v2Keys: 0,
      v2Requests: node.name === 'n2' ? count() : 0,
    });
  const maintenance = await openMaintenanceContext(cluster.state.path);
  const result = shortenRaftLogs(cluster.context, {
    maintenance,
    connections: cluster.connect(),
    operation: unaudited,
    resume: '',
  });
  expect(await result.then(() => 'done', String)).toContain(message);
  expect(cluster.keys.size).toBe(0);
});
