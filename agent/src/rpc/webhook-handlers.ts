/** RPC handlers for the webhook. */
import type { AgentMethods, Handlers } from '@etcd-agent/protocol';
import type { CallContext } from './call-context.js';

type WebhookMethods = Pick<AgentMethods, Extract<keyof AgentMethods, `webhook.${string}`>>;

export const webhookHandlers: Handlers<WebhookMethods, CallContext> = {
  async 'webhook.configure'({ config }, { notifier }) {
    await notifier.configure(config);
    return {};
  },
  'webhook.status': (_params, { notifier }) => notifier.status(),
  'webhook.test': (_params, { notifier }) => notifier.test(),
};
