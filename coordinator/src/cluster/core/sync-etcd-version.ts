/** Sends the running etcd version to the agents after an upgrade, even if the coordinator did not perform the upgrade. */
import type { ClusterRecord } from '../../store/state/records.js';
import type { Reached } from '../link/connect.js';
import { currentEtcdVersion } from './etcd-versions.js';
import { wantedNodes } from './finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from './open-cluster.js';
import { publish } from './publish-specs.js';

/**
 * If the running etcd version has changed, saves the new version in the cluster record and notifies the agents. Returns
 * the current record, or undefined if the cluster has never been bootstrapped.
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
    // Now that we hold the lock, reread the cluster record and topology. Another command may have changed them.
    const now = await readClusterRecord(state);
    return isSettled(now) ? (await publish(await openCluster(state.path), now, reached)).record : now;
  });
}

function isSettled(record: ClusterRecord | undefined): record is ClusterRecord {
  return record?.completedAt !== undefined && record.underWay === undefined && record.resetting === undefined;
}
