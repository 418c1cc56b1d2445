/** Delivers a message in a worker process, so that not even a hanging DNS lookup can delay the agent or its exit. */
import { runProgram } from '@etcd-agent/platform';
import { type DeliveryResult, deliveryResultSchema, type WebhookConfig } from '@etcd-agent/protocol';
import type { Message } from './plan/notice.js';

/** The argument that turns the `etcd-agent` program into the worker. */
export const webhookWorkerArgument = 'webhook-worker';
/** The worker's own request timeout normally expires long before this limit. */
const workerMsMax = 45_000;

/** The job arrives on stdin, so no secret appears in `ps`. */
export interface DeliveryJob {
  readonly config: WebhookConfig;
  readonly message: Message;
}

/** Never rejects. Aborting `signal` kills the worker. */
export async function deliver(job: DeliveryJob, signal: AbortSignal): Promise<DeliveryResult> {
  const result = await runProgram(process.execPath, [process.argv[1]!, webhookWorkerArgument], {
    input: JSON.stringify(job),
    timeoutMs: workerMsMax,
    signal,
  });
  try {
    return deliveryResultSchema.parse(JSON.parse(result.stdout));
  } catch {
    // The worker's output is not quoted, because an unexpected error could contain the URL.
    const message = `the webhook worker returned no result (${result.kind})`;
    const likelyCause = 'The host may be overloaded or short of memory.';
    return { kind: 'failed', problem: { kind: 'workerFailed', message, likelyCause } };
  }
}
