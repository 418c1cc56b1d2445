/** Delivers a message in a worker process, so that not even a hanging DNS lookup can delay the agent or its exit. */

import {
  type WebhookConfig,
  type WebhookDeliveryResult,
  webhookDeliveryResultSchema,
} from '@etcd-agent/protocol';
import { runInWorker } from '../../host/worker-process.js';
import type { WebhookMessage } from './plan/notice.js';

/** The worker's own request timeout normally expires long before this limit. */
const workerMsMax = 45_000;

export interface WebhookDeliveryJob {
  readonly config: WebhookConfig;
  readonly message: WebhookMessage;
}

/** Never rejects. Aborting `signal` kills the worker. */
export function deliverWebhook(job: WebhookDeliveryJob, signal: AbortSignal): Promise<WebhookDeliveryResult> {
  return runInWorker<WebhookDeliveryResult>('webhook', job, {
    resultSchema: webhookDeliveryResultSchema,
    timeoutMs: workerMsMax,
    signal,
    onNoResult: (exit) => {
      // The worker's output is not quoted, because an unexpected error could contain the URL.
      const message = `the webhook worker returned no result (${exit.kind})`;
      const likelyCause = 'The host may be overloaded or short of memory.';
      return { kind: 'failed', problem: { kind: 'workerFailed', message, likelyCause } };
    },
  });
}
