import { expect, it } from 'vitest';
import type { ClusterRecord } from '../../store/state/records.js';
import { ownIncarnationId } from '../../testing/bootstrap-scenarios.js';
import { runningCluster } from '../../testing/running-cluster.js';
import {
  lostClusterRecordFile,
  readLostClusterRecord,
  requireBootstrappedRecord,
} from './bootstrapped-record.js';
import { openCluster } from './open-cluster.js';

it.each<[string, Partial<ClusterRecord>, string]>([
  ['a bootstrap', { completedAt: undefined }, 'not fully bootstrapped'],
  ['a reset', { resetting: true }, 'not fully bootstrapped'],
  [
    'a restore',
    {
      underWay: {
        id: ownIncarnationId,
        kind: 'restore',
        snapshot: { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 },
        nodes: ['n0'],
        command: 'coordinator restore --resume',
      },
    },
    'has not finished',
  ],
])('the cluster cannot be changed during %s', async (_, change, message) => {
  const cluster = await runningCluster();
  await cluster.editRecord(change);
  await expect(requireBootstrappedRecord(await openCluster(cluster.state.path))).rejects.toThrow(message);
});

it('the record of a lost cluster applies only until the new cluster has data', async () => {
  const cluster = await runningCluster();
  const lost = await cluster.record();
  await cluster.state.writeJson(lost, lostClusterRecordFile);
  expect(await readLostClusterRecord(cluster.state)).toBeUndefined();
  await cluster.editRecord({ completedAt: undefined });
  expect(await readLostClusterRecord(cluster.state)).toEqual(lost);
});
