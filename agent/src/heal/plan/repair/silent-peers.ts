/** Decides how long a start waits for unreachable agents, which may know that this member's disk was rolled back. */
import { formatDuration, timers } from '@etcd-agent/protocol';
import type { Finding } from '../../../host/plan/data-use.js';
import { isIsolated, localMemberId, unreachableQuorumPeers } from '../conditions.js';
import type { ObservedState } from '../observed-state.js';

/** A short wait is safe if the other members have a quorum, because they have every committed write. */
const withQuorumMsMax = 5_000;
/** Allows for a reboot. The older the quorum, the likelier it is that a missing host has returned unnoticed. */
const quorumAgeMsMax = 5 * 60_000;

export function findSilentPeers(observed: ObservedState): Finding {
  const { disk, cluster } = observed;
  if (disk.kind === 'notChecked') return 'unchecked';
  const hasQuorum = cluster.kind === 'known';
  const missing = missingNodes(observed);
  const leftMs = (hasQuorum ? withQuorumMsMax : timers.someUnaskedMsMax) - waitedMs(observed);
  if (missing.length === 0 || leftMs <= 0 || findWitness(observed) !== undefined) return 'absent';
  const why = isIsolated(observed)
    ? `no agent is responding${hasQuorum ? '' : ", and no quorum is reachable: the other hosts are down, or the agents' port is blocked"}`
    : `no quorum is reachable; still waiting for ${missing.join(', ')}, which may have a record of this member's latest writes`;
  return {
    why: `etcd starts anyway in ${Math.ceil(leftMs / 1_000)} s; waiting for the other agents to rule out stale data (${disk.why}): ${why}`,
  };
}

/** Explains why etcd starts although agents are unreachable. Returns '' if none of them matters. */
export function unreachablePeersSuffix(observed: ObservedState): string {
  const missing = missingNodes(observed).join(', ');
  if (missing === '') return '';
  const witness = findWitness(observed);
  if (witness !== undefined) return `; ${witness} served in this member's last quorum, without ${missing}`;
  const subject = isIsolated(observed) ? 'no other agent could' : `${missing} could not`;
  return `; ${subject} be reached for ${formatDuration(waitedMs(observed))}, so a rollback is not ruled out`;
}

function missingNodes(observed: ObservedState): string[] {
  if (observed.cluster.kind === 'known' && !isIsolated(observed)) return [];
  return unreachableQuorumPeers(observed).map(({ node }) => node);
}

function waitedMs({ peerWait, durations, cluster }: ObservedState): number {
  const aloneMs = cluster.kind === 'known' ? (durations.alone ?? 0) : 0;
  return Math.max(peerWait?.forMs ?? 0, aloneMs);
}

/** Finds an agent that took part in this member's last writes. The missing nodes did not, so they know less than it does. */
function findWitness(observed: ObservedState): string | undefined {
  return observed.peerWait?.quorums.find(
    ({ ageMs, serving, absent }) =>
      ageMs <= quorumAgeMsMax &&
      serving.includes(localMemberId(observed)) &&
      missingNodes(observed).every((node) => absent.includes(node)),
  )?.by;
}
