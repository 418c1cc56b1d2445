import { expect, it } from 'vitest';
import { runningCluster } from '../../../testing/running-cluster.js';
import { compactHandler } from './compact.js';
import { defragHandler } from './defrag.js';
import { quotaSetHandler } from './quota.js';

it.each([
  ['compact', compactHandler],
  ['quota set', quotaSetHandler],
])('%s requires confirmation', async (_, handler) => {
  const cluster = await runningCluster();
  await expect(handler(cluster.context, { keep: 0, bytes: 1e9, yes: false } as never)).rejects.toThrow(
    'requires confirmation',
  );
  expect(cluster.history).toEqual([]);
});

it('defrag changes no member in a dry run', async () => {
  const cluster = await runningCluster();
  await defragHandler(cluster.context, {
    nodes: [],
    force: false,
    allowDowntime: false,
    disconnectClients: false,
    yes: true,
    dryRun: true,
  });
  expect(cluster.history).toEqual([]);
});
