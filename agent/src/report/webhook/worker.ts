/** The webhook worker: a child process that posts one message. The agent's own process never loads this module. */

import { isOffsiteError, type OffsiteError } from '@etcd-agent/offsite';
import type { WebhookDeliveryProblem, WebhookDeliveryResult } from '@etcd-agent/protocol';
import { serveJob } from '../../host/worker-process.js';
import { version } from '../../version.js';
import { chatBotForUrl, formatChatBotText, parseChatBotResponse } from './chat-bots.js';
import type { WebhookDeliveryJob } from './delivery-job.js';
import { postJson } from './post-json.js';

const requestMsMax = 20_000;
const rejectedStatuses = [400, 413, 422];
const unconfirmed: WebhookDeliveryProblem = {
  kind: 'badResponse',
  message: 'the response has no result code, although the URL is that of a chat bot',
  likelyCause: 'Check webhook.urlFile. A proxy may have answered instead of the service.',
};

export function runWebhookWorker(): Promise<void> {
  return serveJob(postWebhook);
}

export async function postWebhook(
  { config, message }: WebhookDeliveryJob,
  timeoutMs = requestMsMax,
): Promise<WebhookDeliveryResult> {
  const { ca, proxyAuth, settings } = config;
  const target = new URL(config.url);
  const bot = chatBotForUrl(target);
  const [secret, authorization] = bot?.signs ? [config.authorization] : [undefined, config.authorization];
  const request = bot?.request(target, formatChatBotText(message.text), secret, Date.now()) ?? {
    url: target,
    document: message,
  };
  try {
    const { status, body } = await postJson({
      ...request,
      headers: { 'user-agent': `etcd-agent/${version}`, ...(authorization && { authorization }) },
      ca,
      proxy: settings.proxy,
      proxyAuth,
      timeoutMs,
      readsBody: bot !== undefined,
    });
    const outcome = bot === undefined ? 'accepted' : parseChatBotResponse(bot, body, request.url, secret);
    if (typeof outcome === 'object') {
      const isRejected = rejectedStatuses.includes(status) && outcome.kind !== 'rateLimited';
      return { kind: 'failed', problem: isRejected ? { ...outcome, ...classify(status) } : outcome };
    }
    if (status < 200 || status >= 300)
      return {
        kind: 'failed',
        problem: { ...classify(status), message: `the receiver answered HTTP ${status}` },
      };
    return outcome === 'accepted' ? { kind: 'delivered' } : { kind: 'failed', problem: unconfirmed };
  } catch (error) {
    if (!isOffsiteError(error)) throw error;
    return { kind: 'failed', problem: connectionProblem(error) };
  }
}

function classify(status: number): Omit<WebhookDeliveryProblem, 'message'> {
  if (status < 400)
    return {
      kind: 'redirected',
      likelyCause: 'Redirects are not followed. Put the final URL in webhook.urlFile.',
    };
  if (rejectedStatuses.includes(status))
    return { kind: 'rejected', likelyCause: 'The receiver expects a different message format.' };
  if (status === 401 || status === 403)
    return { kind: 'accessDenied', likelyCause: 'Check webhook.urlFile and webhook.authorizationFile.' };
  return status >= 500 || status === 408 || status === 429
    ? { kind: 'serverError', likelyCause: 'The receiver is overloaded or failing.' }
    : { kind: 'notFound', likelyCause: 'The URL in webhook.urlFile is wrong or has been revoked.' };
}

/** Replaces the library's advice, which refers to the S3 settings and can name the receiver's host. */
function connectionProblem({ kind, message }: OffsiteError): WebhookDeliveryProblem {
  const causes: Partial<Record<typeof kind, string>> = {
    untrustedCertificate: "Check webhook.caFile, the host name in the URL and this host's clock.",
    proxyFailed:
      'Check webhook.proxy and webhook.proxyAuthFile, and that the proxy allows CONNECT to the receiver.',
    badResponse: 'Check the port in the URL, and whether it must start with http:// or https://.',
  };
  const fallback =
    'Check that the receiver is running, and whether this host needs webhook.proxy to reach it.';
  return { kind, message, likelyCause: causes[kind] ?? fallback };
}
