/**
 * Holds the webhook's state and delivers the queued notices. The state in memory is authoritative and `webhook.json` is
 * a copy for the next agent process, so a full disk does not stop the messages that report it.
 */

import { type WebhookConfig, type WebhookDeliveryResult, webhookStatusSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { Mutex } from '../../host/mutex.js';
import type { EventLog } from '../../host/state/events.js';
import type { StateFile } from '../../host/state/state-file.js';
import { DeliveryClaims, type QueryPeerDeliveries } from './delivery-claims.js';
import type { deliverWebhook } from './delivery-job.js';
import { buildWebhookMessage, type WebhookNotice, type WebhookSender } from './plan/notice.js';
import { noticeAgeMsMax, retryDelayMs, trimNoticeQueue } from './plan/queue.js';

const rule = 'webhook';

const noticeSchema: z.ZodType<WebhookNotice> = z.strictObject({
  key: z.string(),
  status: z.enum(['firing', 'resolved', 'info']),
  event: z.string(),
  node: z.string().nullable(),
  summary: z.string(),
  detail: z.string(),
  next: z.string(),
  wallMs: z.int(),
});

export const webhookStateSchema = z.strictObject({
  firing: z.array(noticeSchema),
  /** The IDs of the outages and the repaired members that have been queued, or that predate the webhook. */
  announced: z.array(z.string()),
  queue: z.array(noticeSchema),
  failure: webhookStatusSchema.shape.failure,
});
export type WebhookState = z.infer<typeof webhookStateSchema>;

export interface OutboxDependencies extends Pick<AgentHost, 'clock' | 'log'> {
  readonly file: StateFile<WebhookState>;
  readonly events: Pick<EventLog, 'record'>;
  readonly deliver: typeof deliverWebhook;
  readonly sender: WebhookSender;
  readonly queryPeers: QueryPeerDeliveries;
}

export class WebhookOutbox {
  readonly claims: DeliveryClaims;
  private readonly writes = new Mutex();
  /** Waking the loop also aborts the running attempt. */
  private readonly loop = new Loop();
  private config: WebhookConfig | undefined;
  private failures = 0;
  private isIdle = false;

  constructor(
    private readonly parts: OutboxDependencies,
    public state: WebhookState,
  ) {
    this.claims = new DeliveryClaims(parts.clock, parts.sender.reporter, parts.queryPeers, [
      ...state.queue,
      ...state.firing,
    ]);
  }

  /** Sends the queued notices to this receiver from now on, without waiting for the next retry. */
  use(config: WebhookConfig | undefined): void {
    this.config = config;
    this.failures = 0;
    this.loop.wake();
  }

  /** Queues the notices. They are stored together with `change`, so a crash can neither lose nor repeat them. */
  async add(notices: readonly WebhookNotice[], change: Partial<WebhookState> = {}): Promise<void> {
    const { queue, dropped } = trimNoticeQueue(
      [...this.state.queue, ...notices],
      this.parts.clock.now().getTime(),
    );
    const saved = this.update({ ...change, queue });
    if (this.isIdle) this.loop.wake();
    await saved;
    for (const notice of dropped)
      await this.recordDrop(notice, 'the queue is full or the message has expired');
  }

  start(): void {
    this.loop.start(this.parts.clock, { iterate: (signal) => this.sendNext(signal), delayMs: () => 0 });
  }

  close(): Promise<void> {
    return this.loop.close();
  }

  /** Sends a notice once, ahead of the queue. If that succeeds, the queue is retried immediately. */
  async sendNow(
    notice: WebhookNotice,
    config: WebhookConfig,
    signal: AbortSignal,
  ): Promise<WebhookDeliveryResult> {
    const result = await this.send(notice, config, signal);
    if (result.kind === 'delivered' && this.failures > 0) this.use(this.config);
    return result;
  }

  /** Returns how long to wait before the next attempt. */
  private async sendNext(signal: AbortSignal): Promise<number> {
    this.isIdle = false;
    if (trimNoticeQueue(this.state.queue, this.parts.clock.now().getTime()).dropped.length > 0)
      await this.add([]);
    const [notice] = this.state.queue;
    if (notice === undefined || this.config === undefined) {
      this.isIdle = true;
      return noticeAgeMsMax;
    }
    const result = await this.claimAndSend(notice, this.config, signal);
    if (result === 'aborted') return 0;
    if (result.kind === 'failed' && result.problem.kind !== 'rejected')
      return signal.aborted ? 0 : retryDelayMs(++this.failures);
    this.failures = 0;
    await this.update({ queue: this.state.queue.filter((each) => each !== notice) });
    // The receiver would reject this message again, and it would block the ones behind it.
    if (result.kind === 'failed') await this.recordDrop(notice, result.problem.message);
    return 0;
  }

  /** A delivery by another agent counts as this agent's own. */
  private async claimAndSend(
    notice: WebhookNotice,
    config: WebhookConfig,
    signal: AbortSignal,
  ): Promise<WebhookDeliveryResult | 'aborted'> {
    try {
      const decision = await this.claims.acquire(notice, signal);
      if (decision === 'send') return await this.send(notice, config, signal);
      await this.parts.events.record('done', rule, `another agent delivered ${nameOf(notice)}`);
      return { kind: 'delivered' };
    } catch (error) {
      if (signal.aborted) return 'aborted';
      throw error;
    } finally {
      this.claims.release();
    }
  }

  private async send(
    notice: WebhookNotice,
    config: WebhookConfig,
    signal: AbortSignal,
  ): Promise<WebhookDeliveryResult> {
    const { deliver, sender, events, clock } = this.parts;
    const message = buildWebhookMessage(notice, sender, new Date(notice.wallMs).toISOString());
    const result = await deliver({ config, message }, signal);
    const { failure } = this.state;
    if (result.kind === 'delivered') {
      this.claims.recordDelivery(notice);
      if (failure !== null) await this.update({ failure: null });
      await events.record('done', rule, `delivered ${nameOf(notice)}`);
    } else if (!signal.aborted && failure?.problem.message !== result.problem.message) {
      const { kind, message: why, likelyCause } = result.problem;
      const since = failure?.since ?? clock.now().toISOString();
      await this.update({ failure: { since, problem: result.problem } });
      await events.record('failed', rule, `cannot deliver ${nameOf(notice)}: ${why}. ${likelyCause}`, {
        kind,
      });
    }
    return result;
  }

  private recordDrop(notice: WebhookNotice, why: string): Promise<void> {
    this.claims.forget(notice);
    return this.parts.events.record('failed', rule, `dropped ${nameOf(notice)}: ${why}`, { kind: 'dropped' });
  }

  private update(change: Partial<WebhookState>): Promise<void> {
    this.state = { ...this.state, ...change };
    return this.writes
      .run(() => this.parts.file.save(this.state))
      .catch((error: unknown) => this.parts.log.error({ err: error }, 'cannot save the webhook state'));
  }
}

function nameOf({ key, status }: WebhookNotice): string {
  return `${key} (${status})`;
}
