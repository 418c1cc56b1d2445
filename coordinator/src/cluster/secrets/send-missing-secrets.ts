import type { NodeLink } from '../link/dial-node.js';
import { type SecretSource, sendMissingSecret } from './agent-secrets.js';
import { s3UploadSecret } from './configure-uploads.js';
import { webhookSecret } from './configure-webhook.js';

/** Calls `sendMissingSecret` for every kind of secret. Never rejects. */
export async function sendMissingSecrets(source: SecretSource, links: readonly NodeLink[]): Promise<void> {
  await sendMissingSecret(s3UploadSecret, source, links);
  await sendMissingSecret(webhookSecret, source, links);
}
