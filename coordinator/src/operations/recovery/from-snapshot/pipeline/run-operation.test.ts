import { randomUUID } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { resumeRestoreCommand } from '../../../../cluster/record/unfinished-restore.js';
import { bootstrappedTestCluster, fakeConnections, fakeLink } from '../../../../testing/fake-agents.js';
import type { ClusterOperationContext } from './run-operation.js';
import { runClusterOperation } from './stages.js';

test('a restore takes its first step only if a majority of the nodes is reachable', async () => {
  const { cluster, record } = await bootstrappedTestCluster();
  const { nodeAddresses } = cluster;
  const nodes = nodeAddresses.map(({ name }) => name);
  const snapshot = { sha256: '0'.repeat(64), bytes: 1, bumpRevision: 0 };
  const underWay = {
    kind: 'restore',
    id: randomUUID(),
    command: resumeRestoreCommand,
    nodes,
    snapshot,
  } as const;
  const step = vi.fn().mockRejectedValue(new Error('stopped at the first step'));
  const runWith = (reachable: number) => {
    const links = nodeAddresses.slice(0, reachable).map((nodeAddress) => fakeLink(nodeAddress, {}));
    const connections = fakeConnections(links, nodeAddresses.slice(reachable));
    const context = {
      cluster,
      connections,
      audited: { step },
    } as unknown as ClusterOperationContext;
    return runClusterOperation(context, { ...record, underWay });
  };
  await expect(runWith(1)).rejects.toMatchObject({
    parts: { next: expect.stringContaining('restore --resume') },
  });
  expect(step).not.toHaveBeenCalled();
  await expect(runWith(2)).rejects.toThrow('stopped at the first step');
});
