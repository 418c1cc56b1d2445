/** RPC handlers for the metrics and the webhook. */
import { type AgentMethods, Fault, type RpcHandlers } from '@etcd-agent/protocol';
import type { RpcCallContext } from '../call-context.js';

export const monitoringHandlers: Pick<
  RpcHandlers<AgentMethods, RpcCallContext>,
  | 'peer.monitoring'
  | 'peer.latency'
  | 'peer.claimTransfer'
  | 'peer.deliveries'
  | 'change.announce'
  | 'webhook.configure'
  | 'webhook.status'
  | 'webhook.test'
> = {
  async 'peer.monitoring'(_params, { host, metrics }) {
    const revoked = await metrics.revoked();
    if (revoked === undefined) throw new Fault('failed', 'the revocation list is unreadable');
    return { now: host.clock.now().toISOString(), revoked: [...revoked] };
  },

  'peer.latency': async (_params, { reconciler }) => reconciler.healer.latency(),
  'peer.claimTransfer': ({ term }, { reconciler }) => reconciler.healer.transfers.claim(term),

  async 'change.announce'({ id, forMs }, { plannedChanges }) {
    plannedChanges.announce(id, forMs);
    return {};
  },

  async 'webhook.configure'({ config }, { notifier }) {
    await notifier.configure(config);
    return {};
  },
  'webhook.status': (_params, { notifier }) => notifier.status(),
  'webhook.test': (_params, { notifier }) => notifier.test(),
  'peer.deliveries': async (_params, { notifier }) => notifier.deliveries(),
};
