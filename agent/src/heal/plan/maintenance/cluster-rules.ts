/**
 * Cluster-wide healing rules. They handle alarms and orphaned members, and report problems that the agent does not fix
 * automatically.
 */

import { quorum } from '@etcd-agent/etcd';
import { formatDuration } from '@etcd-agent/protocol';
import { guardQuorumWithout } from '../guards/guards.js';
import type { ObservedState, PeerFacts } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';
import { isAnyDefragmenting } from './maintenance-scope.js';

/**
 * Disarms the CORRUPT alarm once all voters have the same keyspace hash. Only one agent does this (see
 * `isFirstHealthyVoter`).
 */
export function disarmCorruptRule(observed: ObservedState): HealOutcome {
  const { cluster, hashes } = observed;
  if (cluster.kind === 'unknown') return noAction;
  const alarms = cluster.alarms.filter(({ type }) => type === 'CORRUPT');
  if (alarms.length === 0) return noAction;
  if (hashes.kind === 'unclear')
    return reportOutcome('disarmCorrupt', `a CORRUPT alarm is active; ${hashes.why}`);
  // Hashes are compared at the lowest revision, so they can match although one member has applied more.
  if (observed.divergence?.revisions !== undefined) return noAction;
  if (hashes.kind !== 'equal' || !isFirstHealthyVoter(observed)) return noAction;
  return stepOutcome(
    'disarmCorrupt',
    { kind: 'disarm', alarms },
    `all ${hashes.voters} voters have the same data again`,
  );
}

/**
 * Removes a learner or unstarted member whose node has been unreachable for `orphanMs`, unless the removal would cause
 * a loss of quorum.
 */
export function removeOrphanRule(observed: ObservedState): HealOutcome {
  const { cluster, durations, policy } = observed;
  if (cluster.kind === 'unknown') return noAction;
  const orphan = cluster.members.find(({ id }) => (durations[`orphan:${id}`] ?? 0) > 0);
  if (orphan === undefined) return noAction;
  const unreachableMs = durations[`orphan:${orphan.id}`] ?? 0;
  const what = `member ${orphan.id} (${orphan.started ? orphan.role : 'unstarted'}) belongs to ${orphan.node || 'an unknown node'}, which has been unreachable for ${formatDuration(unreachableMs)}`;
  if (unreachableMs < policy.orphanMs)
    return reportOutcome(
      'removeOrphan',
      `${what}; the member will be removed after ${formatDuration(policy.orphanMs)}`,
      {
        silentMs: unreachableMs,
      },
    );
  if (!isFirstHealthyVoter(observed)) return noAction;
  const guard = guardQuorumWithout(cluster, orphan.id);
  return guard.ok
    ? stepOutcome('removeOrphan', { kind: 'removeOrphan', id: orphan.id }, what, { silentMs: unreachableMs })
    : reportOutcome('removeOrphan', `${what}; ${guard.reason}`, { silentMs: unreachableMs });
}

/**
 * Returns true if this agent is responsible for cluster-wide healing steps. An agent is eligible if it is reachable, is
 * not paused and manages a healthy voter. The eligible agent whose node name sorts first is chosen.
 */
export function isFirstHealthyVoter({ cluster, localNode, peers }: ObservedState): boolean {
  if (cluster.kind === 'unknown') return false;
  const acting = [
    localNode.node,
    ...peers.filter((peer) => peer.kind === 'up' && !peer.view.paused).map(({ node }) => node),
  ];
  const names = cluster.members
    .filter(({ id, role }) => role === 'voter' && cluster.healthy.includes(id))
    .map(({ node }) => node)
    .filter((node) => acting.includes(node))
    .sort();
  return names[0] === localNode.node;
}

/** Reports that no member serves linearizable reads, and whether the cluster has lost its quorum or is only slow. */
export function quorumLostRule(observed: ObservedState): HealOutcome {
  const { access, cluster, data } = observed;
  if (cluster.kind === 'known' || !data.started || observed.localNode.dnsProblem !== undefined)
    return noAction;
  // The members reject a removed node's certificate.
  if (observed.durations.removed !== undefined) return noAction;
  // In a cluster of one or two members, defragmentation blocks all reads until it finishes.
  if (observed.peers.length < 2 && isAnyDefragmenting(observed)) return noAction;
  // A successful linearizable read proves quorum, even if etcd denies status requests (as 3.5.30 does).
  if (access.kind === 'refused' && (cluster.reading ?? 0) > 0) return noAction;
  if (cluster.quorum === 'serving') return noAction;
  if (cluster.quorum !== undefined) {
    const commits = cluster.quorum === 'committing';
    const finding = commits ? 'but the cluster still commits writes' : 'and no commit has been observed yet';
    return reportOutcome('readsTimeOut', `linearizable reads time out, ${finding}`, { commits });
  }
  return reportOutcome(
    'quorumLost',
    `linearizable reads are failing: ${cluster.why}; until they recover, the agent can only start etcd, and only if the local data is intact`,
    {
      answering: cluster.responding,
    },
  );
}

export function noSpaceRule({ cluster, maintenance }: ObservedState): HealOutcome {
  if (cluster.kind === 'unknown') return noAction;
  const full = cluster.alarms.filter(({ type }) => type === 'NOSPACE');
  if (full.length === 0) return noAction;
  const raised = `a NOSPACE alarm was raised by ${full.map(({ memberId }) => memberId).join(', ')}`;
  if (maintenance !== undefined)
    return reportOutcome(
      'noSpace',
      `${raised}: the agents disarm it once the members that respond have enough space`,
      {
        automatic: true,
      },
    );
  return reportOutcome(
    'noSpace',
    `${raised}: compact the keyspace, defragment each member, then disarm the alarm; the agents do not replace members because of this alarm`,
    { automatic: false },
  );
}

export function hostUnreachableRule({ peers, cluster }: ObservedState): HealOutcome {
  if (cluster.kind === 'unknown') return noAction;
  const unreachable = peers.filter(
    (peer) =>
      peer.kind === 'silent' &&
      cluster.members.some(({ node, id }) => node === peer.node && !cluster.healthy.includes(id)),
  );
  if (unreachable.length === 0) return noAction;
  const names = unreachable.map((peer) =>
    peer.kind === 'silent' ? `${peer.node} (${formatDuration(peer.forMs)})` : peer.node,
  );
  if (unreachable.every((peer) => isReachedByOthers(peer, peers)))
    return reportOutcome(
      'hostSilent/linkDown',
      `the agent and etcd are both unreachable on ${names.join(', ')} from this host, but not from another`,
      { nodes: unreachable.map(({ node }) => node).join(',') },
    );
  const voters = cluster.members.filter(({ role }) => role === 'voter').length;
  return reportOutcome(
    'hostSilent',
    `the agent and etcd are both unreachable on ${names.join(', ')}; unreachable voters are not removed automatically`,
    {
      silent: unreachable.length,
      quorum: quorum(voters),
    },
  );
}

/** Agents poll at different times, so they disagree briefly whenever a host goes down or returns. */
const disagreementMsMin = 15_000;

/** Whether another agent reaches a peer that this agent cannot, so that the fault is in the network. */
export function isReachedByOthers(peer: PeerFacts, peers: readonly PeerFacts[]): boolean {
  if (peer.kind === 'up' || peer.forMs < disagreementMsMin) return false;
  return peers
    .flatMap((other) => (other.kind === 'up' ? other.view.sights : []))
    .some(
      ({ node, agent, agentForMs }) =>
        node === peer.node && agent === 'up' && agentForMs >= disagreementMsMin,
    );
}
