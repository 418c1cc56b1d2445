/** Advice for the webhook. */
import { coordinator } from '../coordinator.js';

export const webhookRefusals = {
  webhookNotConfigured: () => ({
    next: `add "webhook: { urlFile: PATH }" to the topology, then run ${coordinator()} apply -f FILE`,
  }),
  sendWebhookConfig: () => ({
    next: `${coordinator()} apply -f FILE   # sends the webhook configuration to the agents`,
  }),
  testWebhook: () => ({
    next: `${coordinator()} webhook test   # sends a test message from every agent`,
  }),
  correctWebhook: () => ({
    next: `repair the receiver, or correct the webhook's files and run ${coordinator()} apply -f FILE`,
  }),
};
