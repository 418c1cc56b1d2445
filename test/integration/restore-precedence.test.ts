/** A restore meets the test of a scheduled snapshot, whose temporary etcd is frozen to stand in for a large database. */
import { join } from 'node:path';
import { processesWithArgument, signalProcess } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { expectExit } from '../support/expectations.js';
import { clusterForTest } from '../support/test-cluster.js';
import { waitFor } from '../support/wait.js';
import { putKey, valuesWithPrefix, waitMs } from '../worlds/history/archived-cluster.js';
import { eventLines } from '../worlds/loopback/agent-record.js';

test('a restore interrupts the test of a scheduled snapshot, which is kept and tested later', async (context) => {
  const cluster = await clusterForTest(context, { nodes: 1 });
  const node = cluster.node('etcd0');
  const file = join(cluster.dir, 'saved.db');
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  await putKey(cluster, '/key', 'saved');
  await cluster.must(['snapshot', 'save', file]);
  await putKey(cluster, '/key', 'later');

  const findTemporaryEtcd = async () =>
    (await processesWithArgument(`--cert-file=${join(node.stateDir, 'snapshots')}`))[0] ?? false;
  cluster.writeTopology(`${cluster.topologyText()}snapshots: { every: 6h, minFreeBytes: 0 }\n`);
  await Promise.all([
    cluster.must(['apply', '-f', cluster.topologyFile, '--yes']),
    waitFor('a test restore', findTemporaryEtcd, waitMs, 5).then((etcd) => signalProcess(etcd, 'SIGSTOP')),
  ]);
  expectExit(await cluster.coordinator(['recover', '--dry-run']), 6, 'still has a quorum');
  const events = () => eventLines(node).join('\n');
  expect(events()).not.toContain('postponed');

  await cluster.must(['restore', file, '--yes', '--confirm', 'test'], { timeoutMs: waitMs });
  expect(await valuesWithPrefix(cluster, '/key')).toEqual(['saved']);
  const name = /the test of (\S+) is postponed/.exec(events())?.[1];
  await waitFor('a snapshot of the restored data', () => events().includes('a test restore took'), waitMs);
  const { nodes } = JSON.parse((await cluster.must(['snapshot', 'list', '-o', 'json'])).stdout);
  expect(nodes[0].snapshots).toContainEqual(expect.objectContaining({ name, verified: expect.anything() }));
  expect(events()).not.toContain('snapshot failed');
});
