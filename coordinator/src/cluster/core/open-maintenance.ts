/** From a state directory to a cluster whose room can be looked at. */
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { finishedRecord, wantedNodes } from './finished-record.js';
import { observeMembers } from './observe-members.js';
import { type Cluster, openCluster } from './open-cluster.js';
import type { ClusterState, MemberState } from './plan/member-states.js';
import { refuseTlsFailure } from './plan/tls-failure.js';
import type { AdminCredentials } from './probe-members.js';

export interface Maintenance {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  /** Of the wanted members. */
  readonly nodeAddresses: readonly NodeAddress[];
  readonly credentials: AdminCredentials;
  readonly observe: () => Promise<ClusterState>;
}

/** Throws Failure where there is no cluster yet. */
export async function openMaintenance(stateDir: string): Promise<Maintenance> {
  const cluster = await openCluster(stateDir);
  const record = await finishedRecord(cluster);
  const nodeAddresses = wantedNodes(cluster.nodeAddresses, record);
  const credentials = await readAdminCredentials(cluster.state);
  return {
    cluster,
    record,
    nodeAddresses,
    credentials,
    observe: () => observeMembers(nodeAddresses, credentials),
  };
}

/** A follower where one is healthy. Throws Failure where nobody is. */
export function healthyMember({ members }: ClusterState): MemberState {
  const healthy = members.filter((member) => member.healthy);
  const found = healthy.find(({ isLeader }) => isLeader !== true) ?? healthy[0];
  if (found !== undefined) return found;
  refuseTlsFailure(members);
  throw new Failure({
    exit: members.some(({ answers }) => answers) ? 'noQuorum' : 'unreachable',
    what: 'no member answers a linearizable read',
    where: members.map(({ node, why }) => `${node}: ${why}`),
    ...refusals.clusterUnhealthy(),
  });
}
