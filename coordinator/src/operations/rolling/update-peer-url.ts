/** Updates a peer URL in etcd's member list. */
import { EtcdError } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { etcdFailure } from '../../cluster/members/etcd-failure.js';
import { etcdNetwork } from '../../cluster/members/etcd-network.js';
import type { ClusterState } from '../../cluster/members/plan/member-states.js';
import { findMemberEntry } from '../../cluster/members/plan/member-states.js';
import type { AdminCredentials } from '../../cluster/members/probe-members.js';
import { pickHealthyMember } from '../../cluster/record/open-maintenance.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/**
 * Updates a member's peer URL. Call this before restarting the member, because the leader sends raft snapshots to the
 * address in the member list.
 */
export async function updateMemberPeerURL(
  state: ClusterState,
  after: NodeAddress,
  credentials: AdminCredentials,
): Promise<void> {
  const entry = findMemberEntry(after, state.listed);
  if (entry === undefined || entry.peerURLs.join() === after.peerURL) return;
  // Skip learners, because in etcd before 3.5.31 and 3.6.12 a member update turns a learner into a voter.
  if (entry.role === 'learner') return;
  const admin = await etcdNetwork.connectEtcd({
    endpoint: pickHealthyMember(state).endpoint,
    ...credentials,
    deadlineMs: 10_000,
  });
  try {
    await admin.memberUpdate(entry.id, [after.peerURL]);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    throw etcdFailure(error, `cannot update the peer URL of ${after.name}`, refusalAdvice.onlyWhenHealthy());
  } finally {
    admin.close();
  }
}
