/** Decides how long a start waits for unreachable agents, which may know that this member's disk was rolled back. */
import { formatDuration, type LastQuorum, timers } from '@etcd-agent/protocol';
import type { Finding } from '../../../host/plan/data-use.js';
import {
  desiredPeers,
  isIsolated,
  localMemberId,
  uncheckedPeers,
  unreachableQuorumPeers,
} from '../conditions.js';
import type { ObservedState } from '../observed-state.js';

/** A short wait is safe if the other members have a quorum, because they have every committed write. */
const withQuorumMsMax = 5_000;
/** Allows for a reboot. The older the quorum, the likelier it is that an absent host has returned unnoticed. */
const quorumAgeMsMax = 5 * 60_000;

export function findSilentPeers(observed: ObservedState): Finding {
  const { disk, cluster } = observed;
  if (disk.kind === 'notChecked') return 'unchecked';
  const hasQuorum = cluster.kind === 'known';
  const missing = missingNodes(observed);
  const leftMs = (hasQuorum ? withQuorumMsMax : timers.someUnaskedMsMax) - waitedMs(observed);
  if (leftMs <= 0) return 'absent';
  const startsIn = `etcd starts anyway in ${Math.ceil(leftMs / 1_000)} s`;
  if (missing.length === 0 || findWitness(observed) !== undefined) {
    const unchecked = hasQuorum ? [] : uncheckedPeers(observed);
    if (unchecked.length === 0) return 'absent';
    return {
      why: `${startsIn}; this member's log is outdated, so it must not vote until the agent on ${unchecked.join(', ')} has ruled out stale data there`,
    };
  }
  const why = isIsolated(observed)
    ? `no agent is responding${hasQuorum ? '' : ", and no quorum is reachable: the other hosts are down, or the agents' port is blocked"}`
    : `no quorum is reachable; still waiting for ${missing.join(', ')}, which may have a record of this member's latest writes`;
  return {
    why: `${startsIn}; waiting for the other agents to rule out stale data (${disk.why}): ${why}`,
  };
}

/** Explains why etcd starts although agents are unreachable. Returns '' if none of them matters. */
export function unreachablePeersSuffix(observed: ObservedState): string {
  const missing = missingNodes(observed).join(', ');
  if (missing === '') return '';
  const witness = findWitness(observed);
  if (witness !== undefined) return `; ${witness}`;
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

/**
 * Finds an agent whose last quorum excluded either the missing nodes or this member, so that they have committed nothing
 * together since, and returns what it shows. docs/dev/data-safety.md has the argument.
 */
function findWitness(observed: ObservedState): string | undefined {
  const missing = missingNodes(observed);
  for (const quorum of observed.peerWait?.quorums ?? []) {
    const { by, ageMs, serving, absent } = quorum;
    if (ageMs > quorumAgeMsMax) continue;
    if (serving.includes(localMemberId(observed)) && missing.every((node) => absent.includes(node)))
      return `${by} served in this member's last quorum, without ${missing.join(', ')}`;
    if (hasReplicatedOwnWrites(quorum, observed))
      return `${by} confirms that a majority has all of this member's writes, so ${missing.join(', ')} need not respond`;
  }
  return undefined;
}

/** Whether a majority of the same voters committed an entry after this member last ran. */
function hasReplicatedOwnWrites({ absent, barrier }: LastQuorum, observed: ObservedState): boolean {
  const { localNode, disk } = observed;
  if (barrier === undefined || !absent.includes(localNode.node)) return false;
  const { voters } = barrier;
  const hasSameVoters =
    voters.length === desiredPeers(observed).length + 1 &&
    voters.some(({ id }) => id === localMemberId(observed)) &&
    desiredPeers(observed).every((peer) => voters.some(({ node }) => node === peer.node));
  if (!hasSameVoters || disk.kind !== 'checked' || disk.position === undefined) return false;
  // A WAL that has reached the barrier shows that the member ran later than the witness knows.
  const { term, index } = disk.position;
  return term === barrier.term ? BigInt(index) < BigInt(barrier.index) : BigInt(term) < BigInt(barrier.term);
}
