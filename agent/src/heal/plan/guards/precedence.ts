/**
 * Prevents two agents from stopping their voters at the same time when the cluster lock is unavailable because etcd is
 * rejecting writes.
 *
 * Before stopping its member, an agent announces its intent (a "claim") and then checks for claims from other agents.
 * If two agents do this concurrently, at least one sees the other's claim.
 * - An agent that sees no other claim proceeds immediately. Any later claimant will see this agent's claim.
 * - If claims compete, a member that is not serving goes first, and ties are broken by node name. The winner waits
 *   before acting, in case a competitor missed its claim. By the end of the wait, the competitor either has stopped its
 *   member or must check the claims again.
 *
 * A claim remains in place until the repair finishes, because an agent does not update its published status while it is
 * stopping etcd.
 */
import type { PeerView } from '@etcd-agent/protocol';
import type { ObservedState, PeerFacts } from '../observed-state.js';
import type { GuardResult } from '../step.js';

/**
 * An agent's announcement that it is about to stop its local member. The values are listed from highest to lowest
 * priority.
 */
export type StopClaim = 'ofSilent' | 'ofServing' | 'none';
const order: readonly StopClaim[] = ['ofSilent', 'ofServing', 'none'];

/**
 * This agent's claim: its announcement that it is about to stop the local member. `forMs` is how long the claim has
 * been visible to the other agents at its current priority or higher.
 */
export interface LocalStopClaim {
  readonly claim: StopClaim;
  readonly forMs: number;
}

/**
 * Used for a restart requested by an operator. Such restarts are not announced to the other agents, so they have the
 * lowest priority.
 */
export const noStopClaim: LocalStopClaim = { claim: 'none', forMs: 0 };

/**
 * If several agents want to stop their members, the one with the highest priority must wait this long after announcing
 * its intent. An agent that missed the announcement needs up to 4.5 s to begin its step and 2 s to stop etcd. The delay
 * covers both and equals the cluster lock's TTL.
 */
export const stopClaimMsMin = 10_000;

export function stopClaimOf({
  intent,
  paused,
  etcd,
}: Pick<PeerView, 'intent' | 'paused' | 'etcd'>): StopClaim {
  if (intent === 'none' || paused) return 'none';
  return etcd === 'healthy' ? 'ofServing' : 'ofSilent';
}

export function guardPrecedence(
  { localNode, peers, cluster }: Pick<ObservedState, 'localNode' | 'peers' | 'cluster'>,
  own: LocalStopClaim,
): GuardResult {
  const votes = ({ node }: PeerFacts) =>
    cluster.kind === 'unknown' ||
    cluster.members.some((member) => member.node === node && member.role === 'voter');
  const serves = ({ node }: PeerFacts) =>
    cluster.kind === 'unknown' ||
    cluster.members.some((member) => member.node === node && cluster.healthy.includes(member.id));
  // Ignore an unreachable agent if its member is unhealthy, because the quorum check already treats that member as
  // down.
  const unreported = peers.filter((peer) => !hasObserved(peer) && serves(peer));
  const claiming = peers.filter(
    (peer) => hasObserved(peer) && stopClaimOf(peer.view) !== 'none' && votes(peer),
  );
  const before = [...unreported, ...claiming.filter((peer) => !precedes(localNode.node, own.claim, peer))];
  if (before.length > 0)
    return precedenceGuard(false, `etcd may also be about to stop on ${namesOf(before)}`);
  if (claiming.length > 0 && own.forMs < stopClaimMsMin)
    return precedenceGuard(
      false,
      `waiting for ${namesOf(claiming)} to detect that this member is about to stop`,
    );
  return precedenceGuard(true, 'no other member is about to stop');
}

type ReachablePeer = Extract<PeerFacts, { kind: 'up' }>;

/**
 * Returns true if the peer agent is reachable and has polled the cluster at least once. Before its first poll, an agent
 * cannot report whether it intends to stop its member.
 */
function hasObserved(peer: PeerFacts): peer is ReachablePeer {
  return peer.kind === 'up' && peer.view.bootstrapId !== null;
}

function precedes(node: string, claim: StopClaim, peer: PeerFacts): boolean {
  if (!hasObserved(peer)) return false;
  const ranks = order.indexOf(claim) - order.indexOf(stopClaimOf(peer.view));
  return ranks === 0 ? node < peer.node : ranks < 0;
}

function precedenceGuard(ok: boolean, reason: string): GuardResult {
  return {
    guard: 'turn',
    ok,
    reason: ok ? reason : `the membership lock is unavailable because etcd is rejecting writes; ${reason}`,
  };
}

function namesOf(peers: readonly PeerFacts[]): string {
  return peers.map(({ node }) => node).join(', ');
}
