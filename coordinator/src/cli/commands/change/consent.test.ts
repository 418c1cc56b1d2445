import { expect, it, vi } from 'vitest';
import * as records from '../../../cluster/record/bootstrapped-record.js';
import * as destinations from '../../../operations/backup/snapshots/take-snapshot.js';
import { runningCluster, topologyOf } from '../../../testing/running-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { applyHandler } from './apply.js';
import { memberRemoveHandler } from './member-remove.js';
import { memberReplaceHandler } from './member-replace.js';
import { restartHandler } from './restart.js';
import { upgradeHandler } from './upgrade.js';

it.each([
  ['apply', applyHandler],
  ['restart', restartHandler],
  ['upgrade', upgradeHandler],
  ['member remove', memberRemoveHandler],
  ['member replace', memberReplaceHandler],
])('%s changes no member without confirmation, or in a dry run with --yes', async (_, handler) => {
  const cluster = await runningCluster();
  vi.spyOn(records, 'readEditedTopology').mockReturnValue(
    topologyOf(`${threeNodeTopology}etcd: { snapshotCount: 777 }`),
  );
  vi.spyOn(destinations, 'resolveSnapshotDestination').mockResolvedValue({} as never);
  cluster.setAll({
    installedVersion: '3.5.37',
    handlers: {
      'etcd.upgradeFacts': () => ({ freeBytes: 1e12, memberChangesInLog: 0, v2Keys: 0, v2Requests: 0 }),
      'member.replace'({ dryRun }) {
        if (!dryRun) cluster.history.push('replace');
        return { guards: [], steps: ['stop etcd'], accepted: false };
      },
    },
  });
  const flags = { file: 'c.yaml', remove: [], node: 'n1', nodes: [], yes: false, dryRun: false };
  await expect(handler(cluster.context, flags as never)).rejects.toThrow('requires confirmation');
  await handler(cluster.context, { ...flags, yes: true, dryRun: true } as never);
  expect(cluster.history).toEqual([]);
});
