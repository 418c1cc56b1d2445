import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { isOnNewHosts, recordBackupFileName } from '../../../cluster/record/cluster-record.js';
import { resumeRestoreCommand } from '../../../cluster/record/unfinished-restore.js';
import { bootstrappedTestCluster } from '../../../testing/fake-agents.js';
import { type ClusterOperationContext, runClusterOperation } from './run-operation.js';

test('a restore counts as being on new hosts, with no previous data, only if the cluster that it replaces never finished bootstrap', async () => {
  const { cluster, record } = await bootstrappedTestCluster();
  const ordinary = randomUUID();
  const afterRebuild = randomUUID();
  await cluster.state.writeJson(record, recordBackupFileName(ordinary));
  await cluster.state.writeJson({ ...record, completedAt: undefined }, recordBackupFileName(afterRebuild));
  expect(await isOnNewHosts(cluster.state, ordinary)).toBe(false);
  expect(await isOnNewHosts(cluster.state, afterRebuild)).toBe(true);
  expect(await isOnNewHosts(cluster.state, randomUUID())).toBe(false);
});

test.each([true, false])(
  'a failed restore suggests restore undo, unless the rebuild command left no previous data (rebuilt: %s)',
  async (isRebuilt) => {
    const { cluster, record } = await bootstrappedTestCluster();
    const id = randomUUID();
    await cluster.state.writeJson(
      isRebuilt ? { ...record, completedAt: undefined } : record,
      recordBackupFileName(id),
    );
    const failure = new Failure({ exit: 'unreachable', what: 'down' });
    const failures = cluster.nodeAddresses.map((nodeAddress) => ({ nodeAddress, failure }));
    const nodes = cluster.nodeAddresses.map(({ name }) => name);
    const snapshot = { sha256: '0'.repeat(64), bytes: 1, bumpRevision: 0 };
    const context = { cluster, connections: { links: [], failures } } as unknown as ClusterOperationContext;
    const underWay = { kind: 'restore', id, command: resumeRestoreCommand, nodes, snapshot } as const;
    const { parts } = (await runClusterOperation(context, { ...record, underWay }).catch(
      (error: unknown) => error,
    )) as Failure;
    expect(parts.next).toContain('restore --resume');
    expect(parts.next?.includes('restore undo')).toBe(!isRebuilt);
  },
);
