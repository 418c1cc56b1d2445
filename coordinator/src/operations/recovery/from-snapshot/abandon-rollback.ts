/** A rollback cannot finish if etcd does not start on the previous data, so a restore or recovery may replace it. */

import { type AgentConnections, runOnAllAgents } from '../../../cluster/link/connect.js';
import { requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { refuseDuringRestore } from '../../../cluster/record/unfinished-restore.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { linksForNodes } from './observe.js';

/** Like `requireBootstrappedRecord`, but allows a rollback. Call `requireDataMovedBack` before any change. */
export async function readRecordAllowingRollback(cluster: Cluster): Promise<ClusterRecord> {
  const record = await readClusterRecord(cluster.state);
  return record?.underWay?.kind === 'undo' ? record : requireBootstrappedRecord(cluster);
}

/** Refuses while a rollback has data left to move, because the next operation would overlook that data. */
export async function requireDataMovedBack(
  { state }: Cluster,
  record: ClusterRecord,
  connections: AgentConnections,
): Promise<void> {
  const { underWay, clusterId } = record;
  if (underWay?.kind !== 'undo') return;
  const views = await runOnAllAgents(linksForNodes(connections, underWay.nodes), (link) =>
    link.call('operation.look', { operation: underWay.of }),
  );
  if (views.some(({ quarantine }) => quarantine?.clusterId === clusterId))
    await refuseDuringRestore(state, record);
}
