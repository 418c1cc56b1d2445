/** The secrets that `apply` sends to the agents. */
import type { UploadConfig, WebhookConfig } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { uploadSecret } from '../../cluster/offsite/configure-uploads.js';
import { webhookSecret } from '../../cluster/offsite/configure-webhook.js';
import { checkDestination, claimDestination } from '../rehearsal/check-destination.js';
import type { AppliedSecret } from './apply-secrets.js';

export const appliedUploads: AppliedSecret<UploadConfig> = {
  secret: uploadSecret,
  keys: /^snapshots($|\.s3\b)/,
  sendsOtherSecret: ({ notifiers = [] }) => notifiers.length > 0,
  test: ({ progress }, { state, name }, config, links) =>
    progress.phase('Test the S3 destination', () => checkDestination(state, name, config, links)),
  afterSending: ({ state, name }, { settings }) => claimDestination(state, name, settings),
  check: () => refusals.uploadNow().next,
};

/** There is no test, because it would post a message even in a dry run. */
export const appliedWebhook: AppliedSecret<WebhookConfig> = {
  secret: webhookSecret,
  keys: /^webhook\b/,
  sendsOtherSecret: ({ uploaders = [] }) => uploaders.length > 0,
  check: () => refusals.testWebhook().next,
};
