/** The peer URL of a member in etcd's own list. */
import { connectEtcd } from '@etcd-agent/etcd';
import { entryOf } from '../../cluster/core/entry-of.js';
import { healthyMember } from '../../cluster/core/open-maintenance.js';
import type { ClusterState } from '../../cluster/core/plan/member-states.js';
import type { AdminCredentials } from '../../cluster/core/probe-members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** Called before the restart: a member that has to send this one a snapshot of the log dials the address in the list. */
export async function updateEntry(
  state: ClusterState,
  after: NodeAddress,
  credentials: AdminCredentials,
): Promise<void> {
  const entry = entryOf(after, state.listed);
  if (entry === undefined || entry.peerURLs.join() === after.peerURL) return;
  const admin = await connectEtcd({
    endpoint: healthyMember(state).endpoint,
    ...credentials,
    deadlineMs: 10_000,
  });
  try {
    await admin.memberUpdate(entry.id, [after.peerURL]);
  } finally {
    admin.close();
  }
}
