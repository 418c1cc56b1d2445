/**
 * Decides which agent posts a notice that several agents have queued. An agent discards its copy only if another agent
 * confirms the delivery, so an agent that is down or unreachable can cause a duplicate but never a loss.
 */
import type { PeerDeliveries } from '../../../host/agent-host.js';
import type { WebhookNotice } from './notice.js';

type Delivery = PeerDeliveries['delivered'][number];

export interface DeliveryInputs {
  readonly node: string;
  readonly notice: Pick<WebhookNotice, 'key' | 'status'>;
  /** The age of the notice. */
  readonly queuedMs: number;
  /** The age of this agent's previous message with the same key. Older deliveries are about an earlier occurrence. */
  readonly previousMs: number;
  /** Whether this agent was already claiming the key when it asked the peers. */
  readonly isClaiming: boolean;
  readonly waitedMs: number;
  /** The agents that answered and post to the same receiver. */
  readonly peers: readonly (Pick<PeerDeliveries, 'claim' | 'delivered'> & { readonly node: string })[];
}

export type DeliveryDecision =
  | { readonly kind: 'send' }
  | { readonly kind: 'skip'; readonly ageMs: number }
  | { readonly kind: 'wait'; readonly isClaiming: boolean };

/** Longer than one delivery attempt, after which an agent releases its claim. */
export const claimWaitMsMax = 60_000;

/**
 * An agent claims the key before it asks, so of two agents that ask at once, at least one sees the other's claim. The
 * one with the greater name withdraws.
 */
export function planDelivery(facts: DeliveryInputs): DeliveryDecision {
  const { node, notice, peers } = facts;
  const delivery = matchingDelivery(facts);
  if (delivery !== undefined) return { kind: 'skip', ageMs: delivery.ageMs };
  const rivals = peers.filter(({ claim }) => claim === notice.key);
  if (facts.waitedMs >= claimWaitMsMax || (facts.isClaiming && rivals.length === 0)) return { kind: 'send' };
  return { kind: 'wait', isClaiming: rivals.every((rival) => rival.node > node) };
}

/**
 * A delivery matches if it is the latest one for the key, or if it happened after the notice was queued. After an outage
 * of the receiver, a peer may already have delivered both the start and the end of a problem.
 */
function matchingDelivery({ notice, peers, previousMs, queuedMs }: DeliveryInputs): Delivery | undefined {
  return peers
    .flatMap(({ delivered }) => delivered)
    .filter(({ key, ageMs }) => key === notice.key && ageMs < previousMs)
    .sort((a, b) => a.ageMs - b.ageMs)
    .findLast(({ status, ageMs }, index) => status === notice.status && (index === 0 || ageMs <= queuedMs));
}
