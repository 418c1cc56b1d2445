/**
 * Cluster-wide healing rules. They handle alarms and orphaned members, and report problems that the agent does not fix
 * automatically.
 */

import { quorum } from '@etcd-agent/etcd';
import { timeText } from '@etcd-agent/protocol';
import { guardQuorumWithout } from '../guards/guards.js';
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, nothing, report, step } from '../step.js';
import { isAnyDefragmenting } from './maintenance-scope.js';

/**
 * Disarms the CORRUPT alarm once all voters have the same keyspace hash. Only one agent does this (see
 * `isFirstHealthyVoter`).
 */
export function disarmCorrupt(observed: ObservedState): HealOutcome {
  const { cluster, hashes } = observed;
  if (cluster.kind === 'unknown') return nothing;
  const alarms = cluster.alarms.filter(({ type }) => type === 'CORRUPT');
  if (alarms.length === 0) return nothing;
  if (hashes.kind === 'unclear') return report('disarmCorrupt', `a CORRUPT alarm is active; ${hashes.why}`);
  // Hashes are compared at the lowest revision, so they can match although one member has applied more.
  if (observed.divergence?.revisions !== undefined) return nothing;
  if (hashes.kind !== 'equal' || !isFirstHealthyVoter(observed)) return nothing;
  return step(
    'disarmCorrupt',
    { kind: 'disarm', alarms },
    `all ${hashes.voters} voters have the same data again`,
  );
}

/**
 * Removes a learner or unstarted member whose node has been unreachable for `orphanMs`, unless the removal would cause
 * a loss of quorum.
 */
export function removeOrphan(observed: ObservedState): HealOutcome {
  const { cluster, durations, policy } = observed;
  if (cluster.kind === 'unknown') return nothing;
  const orphan = cluster.members.find(({ id }) => (durations[`orphan:${id}`] ?? 0) > 0);
  if (orphan === undefined) return nothing;
  const silentMs = durations[`orphan:${orphan.id}`] ?? 0;
  const what = `member ${orphan.id} (${orphan.started ? orphan.role : 'unstarted'}) belongs to ${orphan.node || 'an unknown node'}, which has been unreachable for ${timeText(silentMs)}`;
  if (silentMs < policy.orphanMs)
    return report('removeOrphan', `${what}; the member will be removed after ${timeText(policy.orphanMs)}`, {
      silentMs,
    });
  if (!isFirstHealthyVoter(observed)) return nothing;
  const guard = guardQuorumWithout(cluster, orphan.id);
  return guard.ok
    ? step('removeOrphan', { kind: 'removeOrphan', id: orphan.id }, what, { silentMs })
    : report('removeOrphan', `${what}; ${guard.reason}`, { silentMs });
}

/**
 * Returns true if this agent is responsible for cluster-wide healing steps. An agent is eligible if it is reachable, is
 * not paused and manages a healthy voter. The eligible agent whose node name sorts first is chosen.
 */
export function isFirstHealthyVoter({ cluster, me, peers }: ObservedState): boolean {
  if (cluster.kind === 'unknown') return false;
  const acting = [
    me.node,
    ...peers.filter((peer) => peer.kind === 'up' && !peer.view.paused).map(({ node }) => node),
  ];
  const names = cluster.members
    .filter(({ id, role }) => role === 'voter' && cluster.healthy.includes(id))
    .map(({ node }) => node)
    .filter((node) => acting.includes(node))
    .sort();
  return names[0] === me.node;
}

/** Reports that no member serves linearizable reads, and whether the cluster has lost its quorum or is only slow. */
export function quorumLost(observed: ObservedState): HealOutcome {
  const { access, cluster, data } = observed;
  if (cluster.kind === 'known' || !data.begun || observed.me.dnsProblem !== undefined) return nothing;
  // In a cluster of one or two members, defragmentation blocks all reads until it finishes.
  if (observed.peers.length < 2 && isAnyDefragmenting(observed)) return nothing;
  // A successful linearizable read proves quorum, even if etcd denies status requests (as 3.5.30 does).
  if (access.kind === 'refused' && (cluster.reading ?? 0) > 0) return nothing;
  if (cluster.quorum === 'serving') return nothing;
  if (cluster.quorum !== undefined) {
    const commits = cluster.quorum === 'committing';
    const finding = commits ? 'but the cluster still commits writes' : 'and no commit has been observed yet';
    return report('readsTimeOut', `linearizable reads time out, ${finding}`, { commits });
  }
  return report(
    'quorumLost',
    `linearizable reads are failing: ${cluster.why}; until they recover, the agent can only start etcd, and only if the local data is intact`,
    {
      answering: cluster.answering,
    },
  );
}

export function noSpace({ cluster, maintenance }: ObservedState): HealOutcome {
  if (cluster.kind === 'unknown') return nothing;
  const full = cluster.alarms.filter(({ type }) => type === 'NOSPACE');
  if (full.length === 0) return nothing;
  const raised = `a NOSPACE alarm was raised by ${full.map(({ memberId }) => memberId).join(', ')}`;
  if (maintenance !== undefined)
    return report(
      'noSpace',
      `${raised}: the agents disarm it once the members that respond have enough space`,
      {
        automatic: true,
      },
    );
  return report(
    'noSpace',
    `${raised}: compact the keyspace, defragment each member, then disarm the alarm; the agents do not replace members because of this alarm`,
    { automatic: false },
  );
}

export function hostSilent({ peers, cluster }: ObservedState): HealOutcome {
  if (cluster.kind === 'unknown') return nothing;
  const silent = peers.filter(
    (peer) =>
      peer.kind === 'silent' &&
      cluster.members.some(({ node, id }) => node === peer.node && !cluster.healthy.includes(id)),
  );
  if (silent.length === 0) return nothing;
  const names = silent.map((peer) =>
    peer.kind === 'silent' ? `${peer.node} (${timeText(peer.forMs)})` : peer.node,
  );
  const voters = cluster.members.filter(({ role }) => role === 'voter').length;
  return report(
    'hostSilent',
    `the agent and etcd are both unreachable on ${names.join(', ')}; unreachable voters are not removed automatically`,
    {
      silent: silent.length,
      quorum: quorum(voters),
    },
  );
}
