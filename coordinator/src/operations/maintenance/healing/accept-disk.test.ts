import { expect, it } from 'vitest';
import { runningCluster } from '../../../testing/running-cluster.js';
import { acceptDiskChange } from './accept-disk.js';

it("only the named node's disk is accepted, and not in a dry run", async () => {
  const cluster = await runningCluster();
  for (const node of cluster.nodes)
    node.handlers['disk.accept'] = () => ({ count: cluster.history.push(node.name) }) as never;
  const change = acceptDiskChange(cluster.context, 'n1');
  await cluster.run(change, { dryRun: true });
  await cluster.run(change);
  cluster.node('n1').isAgentUp = false;
  await expect(cluster.run(change)).rejects.toThrow('n1');
  expect(cluster.history).toEqual(['n1']);
});
