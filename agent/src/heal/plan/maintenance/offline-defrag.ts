/**
 * Decides how a member is defragmented. During an online defragmentation, the member keeps its connections open but does
 * not answer, so clients stay and their leases expire. If the member is stopped instead, they move to another one.
 */

import { quorum, restartDuringAlarmRisk } from '@etcd-agent/etcd';
import { localMemberId } from '../conditions.js';
import { guardQuorumWithout } from '../guards/guards.js';
import { offlineDefragText } from '../hazards.js';
import type { ObservedState } from '../observed-state.js';
import { hiddenFilesText } from '../repair/hidden-files-rule.js';
import { blockOutcome, type HealOutcome, noAction } from '../step.js';

/** Records that the agent has stopped the member for defragmentation. */
export function asStoppedForDefrag(observed: ObservedState): ObservedState {
  return { ...observed, data: { ...observed.data, busy: offlineDefragText } };
}

/** Keeps the later rules from starting or repairing a member that the agent has stopped for defragmentation. */
export function stoppedForDefragRule({ data }: ObservedState): HealOutcome {
  return data.busy === offlineDefragText
    ? blockOutcome(
        'defragment',
        'etcd is stopped while its database is defragmented, and starts again afterward',
      )
    : noAction;
}

/**
 * Returns why the member might not come back unchanged after a stop, or undefined if it will.
 * @param hasPendingChanges true if a restart could activate other settings, CAs or another binary
 */
export function restartBlocker(observed: ObservedState, hasPendingChanges: boolean): string | undefined {
  const { localNode, service, data, files, journal } = observed;
  if (journal !== undefined || localNode.underOperation !== undefined || localNode.removedBy !== undefined)
    return 'a repair, restore or removal is in progress';
  if (observed.divergence?.skipsPermissions) return restartDuringAlarmRisk;
  if (service.kind !== 'active') return `the etcd service is ${service.kind}`;
  if (observed.database !== undefined) return 'its database is damaged';
  if (data.isHidden) return hiddenFilesText;
  if (data.wal.kind !== 'present') return 'its WAL cannot be read';
  if (hasPendingChanges || files.kind !== 'intact') return 'a restart would activate pending changes';
  if (!localNode.certificate.usable) return localNode.certificate.why;
  return localNode.addressHere
    ? (localNode.versionBlocker ?? localNode.dnsProblem)
    : 'its address is not assigned to this host';
}

/**
 * Returns why the cluster cannot do without the member, or undefined if it can. The other healthy voters must form a
 * quorum, and their agents must respond and must not be about to stop them.
 */
export function quorumBlocker(observed: ObservedState): string | undefined {
  const { cluster, peers } = observed;
  if (cluster.kind === 'unknown') return 'the member list cannot be read';
  const id = localMemberId(observed);
  const guard = guardQuorumWithout(cluster, id);
  if (!guard.ok) return guard.reason;
  const voters = cluster.members.filter(({ role }) => role === 'voter');
  let staying = 0;
  for (const { node, id: other } of voters) {
    if (other === id || !cluster.healthy.includes(other)) continue;
    const peer = peers.find((each) => each.node === node);
    // An agent that has not polled the cluster yet cannot report its intent.
    if (peer?.kind !== 'up' || peer.view.bootstrapId === null)
      return `the agent on ${node || other} is not responding`;
    if (peer.view.intent === 'none' && peer.view.maintenance !== 'defragmenting') staying += 1;
  }
  if (staying < quorum(voters.length)) return 'another member is about to be stopped';
  return cluster.leader === id ? 'it is the leader' : undefined;
}
