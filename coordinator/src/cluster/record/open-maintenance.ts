/** Loads the cluster configuration and credentials that maintenance commands need. */
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { observeMembers } from '../members/observe-members.js';
import type { ClusterState, MemberState } from '../members/plan/member-states.js';
import { refuseApparentQuorumLoss } from '../members/plan/tls-failure.js';
import type { AdminCredentials } from '../members/probe-members.js';
import { desiredNodes, requireBootstrappedRecord } from './bootstrapped-record.js';
import { type Cluster, openCluster } from './open-cluster.js';

export interface MaintenanceContext {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  /** The cluster's nodes, excluding those that an operator has removed. */
  readonly nodeAddresses: readonly NodeAddress[];
  readonly credentials: AdminCredentials;
  readonly observe: () => Promise<ClusterState>;
}

/** Loads the topology, cluster record and admin credentials. Throws Failure if the cluster is not bootstrapped yet. */
export async function openMaintenanceContext(stateDir: string): Promise<MaintenanceContext> {
  const cluster = await openCluster(stateDir);
  const record = await requireBootstrappedRecord(cluster);
  const nodeAddresses = desiredNodes(cluster.nodeAddresses, record);
  const credentials = await readAdminCredentials(cluster.state);
  return {
    cluster,
    record,
    nodeAddresses,
    credentials,
    observe: () => observeMembers(nodeAddresses, credentials),
  };
}

/** Returns a healthy member, preferably a follower. Throws Failure if there is none. */
export function pickHealthyMember({ members }: ClusterState): MemberState {
  const healthy = members.filter((member) => member.healthy);
  const found = healthy.find(({ isLeader }) => isLeader !== true) ?? healthy[0];
  if (found !== undefined) return found;
  refuseApparentQuorumLoss(members);
  throw new Failure({
    exit: members.some(({ responds }) => responds) ? 'noQuorum' : 'unreachable',
    what: 'no member can serve a linearizable read',
    where: members.map(({ node, why }) => `${node}: ${why}`),
    next: `${coordinator()} status`,
  });
}
