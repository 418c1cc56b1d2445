/**
 * Takes turns with the other agents at posting a notice that all of them have queued; see `plan/plan-delivery.ts`. The
 * state is only in memory, because losing it costs no more than a duplicate.
 */
import type { Clock } from '@etcd-agent/platform';
import type { PeerDeliveries } from '../../host/agent-host.js';
import type { WebhookNotice } from './plan/notice.js';
import { type DeliveryInputs, planDelivery } from './plan/plan-delivery.js';

const pollMs = 1_000;
/** Much shorter than the reminder interval, so that a reminder is not mistaken for a duplicate. */
const deliveredMsMax = 3_600_000;
const deliveredMax = 64;

/** Returns early if `signal` is aborted. */
export type QueryPeerDeliveries = (signal: AbortSignal) => Promise<DeliveryInputs['peers']>;

export class DeliveryClaims {
  private claim: string | null = null;
  /** Oldest first. Includes the deliveries by other agents that this agent has relied on. */
  private delivered: {
    readonly key: string;
    readonly status: WebhookNotice['status'];
    readonly atMs: number;
  }[] = [];

  /** `stored` are the notices of the previous agent process, which approximate the times of its deliveries. */
  constructor(
    private readonly clock: Clock,
    private readonly node: string,
    private readonly queryPeers: QueryPeerDeliveries,
    private readonly stored: readonly WebhookNotice[],
  ) {}

  report(): Pick<PeerDeliveries, 'claim' | 'delivered'> {
    const nowMs = this.clock.monotonicMs();
    const delivered = this.delivered
      .map(({ key, status, atMs }) => ({ key, status, ageMs: Math.round(nowMs - atMs) }))
      .filter(({ ageMs }) => ageMs < deliveredMsMax);
    return { claim: this.claim, delivered };
  }

  /** Waits for this agent's turn to post `notice`. Call `release` afterward. Rejects if aborted. */
  async acquire(notice: WebhookNotice, signal: AbortSignal): Promise<'send' | 'skip'> {
    const { clock, node } = this;
    // No other agent reports this agent's own problems and repairs.
    if (notice.node === node) return 'send';
    const startedMs = clock.monotonicMs();
    for (let isClaiming = true; ; await clock.sleep(pollMs, signal)) {
      this.claim = isClaiming ? notice.key : null;
      const peers = await this.queryPeers(signal);
      signal.throwIfAborted();
      const decision = planDelivery({
        node,
        notice,
        queuedMs: clock.now().getTime() - notice.wallMs,
        previousMs: this.previousMs(notice.key),
        isClaiming,
        waitedMs: clock.monotonicMs() - startedMs,
        peers,
      });
      if (decision.kind === 'skip') this.recordDelivery(notice, decision.ageMs);
      if (decision.kind !== 'wait') return decision.kind;
      isClaiming = decision.isClaiming;
    }
  }

  release(): void {
    this.claim = null;
  }

  recordDelivery({ key, status, node }: WebhookNotice, ageMs = 0): void {
    if (node === this.node) return;
    const atMs = this.clock.monotonicMs() - ageMs;
    this.delivered = [...this.delivered, { key, status, atMs }].slice(-deliveredMax);
  }

  /** After a dropped notice, earlier deliveries no longer describe the state of its problem. */
  forget({ key }: WebhookNotice): void {
    this.delivered = this.delivered.filter((each) => each.key !== key);
  }

  private previousMs(key: string): number {
    const delivery = this.delivered.findLast((each) => each.key === key);
    if (delivery !== undefined) return this.clock.monotonicMs() - delivery.atMs;
    const stored = this.stored.find((each) => each.key === key);
    return stored === undefined ? Number.POSITIVE_INFINITY : this.clock.now().getTime() - stored.wallMs;
  }
}
