/**
 * Ensures that only one agent at a time stops a voter when the lock is unavailable because etcd is rejecting writes.
 *
 * An agent that intends to stop its member first publishes a claim in its peer view, then reads the other agents'
 * views. If two agents do this, at least one sees the other's claim:
 * - An agent that sees no other claim proceeds immediately. Any later claimant will see this agent's claim.
 * - If there are several claims, members that are not serving go first, and ties are broken by name. Another agent may
 *   have missed the winning claim, so the winner waits before acting. By the end of the wait, either the other agent
 *   has stopped its member, or its observation has expired and it must observe again.
 *
 * A claim lasts until the repair finishes, because an agent does not update its view while it is stopping etcd.
 */
import type { PeerView } from '@etcd-agent/protocol';
import type { Guard } from './guard.js';
import type { ObservedState, PeerFacts } from './observed-state.js';

/** An agent's announced intent to stop its member. The values are listed in order of precedence. */
export type Claim = 'ofSilent' | 'ofServing' | 'none';
const order: readonly Claim[] = ['ofSilent', 'ofServing', 'none'];

/** This node's published claim. `forMs` is how long this claim, or one of higher precedence, has been visible to peers. */
export interface OwnClaim {
  readonly claim: Claim;
  readonly forMs: number;
}

/**
 * The absence of a claim. Used for operator-initiated restarts, which are not announced to peers and therefore have the
 * lowest precedence.
 */
export const noClaim: OwnClaim = { claim: 'none', forMs: 0 };

/**
 * How long a contested claim must be visible before the agent acts on it. The value equals the lock TTL. It allows 4.5
 * s for another agent to start a step, plus 2 s for that agent's etcd to exit.
 */
export const claimMsMin = 10_000;

export function claimOf({ intent, paused, etcd }: Pick<PeerView, 'intent' | 'paused' | 'etcd'>): Claim {
  if (intent === 'none' || paused) return 'none';
  return etcd === 'healthy' ? 'ofServing' : 'ofSilent';
}

export function guardPrecedence(
  { me, peers, cluster }: Pick<ObservedState, 'me' | 'peers' | 'cluster'>,
  own: OwnClaim,
): Guard {
  const votes = ({ node }: PeerFacts) =>
    cluster.kind === 'unknown' ||
    cluster.members.some((member) => member.node === node && member.role === 'voter');
  const serves = ({ node }: PeerFacts) =>
    cluster.kind === 'unknown' ||
    cluster.members.some((member) => member.node === node && cluster.healthy.includes(member.id));
  // An unreachable agent matters only if its member is healthy, since unhealthy members are not counted toward quorum.
  const unheard = peers.filter((peer) => !hasLooked(peer) && serves(peer));
  const claiming = peers.filter((peer) => hasLooked(peer) && claimOf(peer.view) !== 'none' && votes(peer));
  const before = [...unheard, ...claiming.filter((peer) => !goesBefore(me.node, own.claim, peer))];
  if (before.length > 0) return turn(false, `etcd may also be about to stop on ${namesOf(before)}`);
  if (claiming.length > 0 && own.forMs < claimMsMin)
    return turn(false, `waiting for ${namesOf(claiming)} to detect that this member is about to stop`);
  return turn(true, 'no other member is about to stop');
}

type Heard = Extract<PeerFacts, { kind: 'up' }>;

/** Whether the peer is reachable and has completed its first observation, without which it cannot report its intent. */
function hasLooked(peer: PeerFacts): peer is Heard {
  return peer.kind === 'up' && peer.view.bootstrapId !== null;
}

function goesBefore(node: string, claim: Claim, peer: PeerFacts): boolean {
  if (!hasLooked(peer)) return false;
  const ranks = order.indexOf(claim) - order.indexOf(claimOf(peer.view));
  return ranks === 0 ? node < peer.node : ranks < 0;
}

function turn(ok: boolean, reason: string): Guard {
  return {
    guard: 'turn',
    ok,
    reason: ok ? reason : `the membership lock is unavailable because etcd is rejecting writes; ${reason}`,
  };
}

function namesOf(peers: readonly PeerFacts[]): string {
  return peers.map(({ node }) => node).join(', ');
}
