/** Publishes the running etcd version to the agents after an upgrade, including upgrades done outside the coordinator. */
import type { ClusterRecord } from '../../store/state/records.js';
import type { Reached } from '../link/connect.js';
import { currentEtcdVersion } from './etcd-versions.js';
import { wantedNodes } from './finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from './open-cluster.js';
import { publish } from './publish-specs.js';

/**
 * Records and publishes the running etcd version if it has changed. Returns the current cluster record, or undefined
 * before the first bootstrap.
 */
export async function syncEtcdVersion(
  cluster: Cluster,
  reached: Reached,
): Promise<ClusterRecord | undefined> {
  const { state, nodeAddresses } = cluster;
  const record = await readClusterRecord(state);
  if (!isSettled(record)) return record;
  const wanted = wantedNodes(nodeAddresses, record).map(({ name }) => name);
  if ((await currentEtcdVersion(reached, wanted, record)) === record.etcdVersion) return record;
  return state.whileLocked('coordinator check', async () => {
    // Reread the record and topology while holding the lock, because another command may have changed them.
    const now = await readClusterRecord(state);
    return isSettled(now) ? (await publish(await openCluster(state.path), now, reached)).record : now;
  });
}

function isSettled(record: ClusterRecord | undefined): record is ClusterRecord {
  return record?.completedAt !== undefined && record.underWay === undefined && record.resetting === undefined;
}
