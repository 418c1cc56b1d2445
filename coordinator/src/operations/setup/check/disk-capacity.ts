/** Compares each file system with what the topology needs once the database has reached its quota. */
import { effectiveQuota } from '@etcd-agent/etcd';
import { etcdReserveBytes, formatBytes, snapshotReserveBytes } from '@etcd-agent/protocol';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { type PreflightFinding, preflightFinding } from '../../../cluster/preflight/findings.js';
import type { Topology } from '../../../store/topology/read.js';

export async function checkDiskCapacity(
  { nodeAddress, call }: NodeLink,
  { etcd, snapshots }: Pick<Topology, 'etcd' | 'snapshots'>,
): Promise<PreflightFinding[]> {
  const request = { dataDir: nodeAddress.dataDir, ...(snapshots?.dir && { snapshotDir: snapshots.dir }) };
  const { fileSystems } = await call('disk.capacity', request);
  const quota = effectiveQuota(etcd);
  return fileSystems.flatMap(({ path, hasData, hasSnapshots, availableBytes }) => {
    const policy = hasSnapshots ? snapshots : undefined;
    if (!hasData && policy === undefined) return [];
    const backupBytes = policy && policy.keep * quota + snapshotReserveBytes(quota, policy.minFreeBytes);
    const neededBytes = (hasData ? quota : 0) + (backupBytes ?? etcdReserveBytes(quota));
    const uses = [...(hasData ? ['etcd'] : []), ...(policy ? [`${policy.keep} snapshots`] : [])].join(
      ' and ',
    );
    const log = policy?.continuous ? ' plus the log archive' : '';
    const message = `${formatBytes(availableBytes)} available for ${uses}; a full ${formatBytes(quota)} database needs ${formatBytes(neededBytes)}${log}`;
    return preflightFinding(
      nodeAddress,
      'disk-budget',
      availableBytes < neededBytes ? 'warn' : 'ok',
      message,
      {
        next: `enlarge the file system of ${path}, or lower ${policy ? `snapshots.keep, snapshots.minFreeBytes (${formatBytes(policy.minFreeBytes)}) or ` : ''}the quota`,
      },
    );
  });
}
