/** The topology's `webhook:` section. Secrets, including the URL, belong in the files that it names. */
import { proxyProblem } from '@etcd-agent/offsite/formats';
import { pathSchema, type WebhookSettings, webhookSettingsSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { durationText, parseDuration } from '../../../base/durations.js';
import { durationSchema } from './quantities.js';

const { delayMs } = webhookSettingsSchema.shape;

const proxy = z
  .string()
  .max(300)
  .superRefine((text, context) => {
    const message = text.includes('@')
      ? 'must not contain credentials; put USER:PASSWORD in the file that proxyAuthFile names'
      : proxyProblem(text);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  });

const error: z.core.$ZodErrorMap = (issue) =>
  issue.code === 'unrecognized_keys' &&
  issue.keys.every((key) => /^(url|authorization|token|headers?|secret|password)$/i.test(key))
    ? 'is not a known key; the URL and the authorization are secrets, and belong in the files that urlFile and authorizationFile name'
    : undefined;

export const webhookSchema = z
  .strictObject(
    {
      urlFile: pathSchema.describe('Absolute path on the coordinator host to a file that contains the URL.'),
      authorizationFile: pathSchema
        .optional()
        .describe(
          'File that contains the value of the Authorization header, such as Bearer TOKEN, or the signing secret of a DingTalk or Feishu bot.',
        ),
      caFile: pathSchema.optional().describe('File with the CA certificates of the receiver, in PEM format.'),
      proxy: proxy.optional().describe('URL of an HTTP proxy.'),
      proxyAuthFile: pathSchema.optional().describe('File that contains USER:PASSWORD for the proxy.'),
      delay: durationSchema({ min: delayMs.minValue!, max: delayMs.maxValue!, example: '5m' })
        .default('5m')
        .describe(
          'How long a problem must last before it is reported. At most 1m applies to a lost quorum, a stalled disk and data at risk.',
        ),
    },
    { error },
  )
  .optional();
export type WebhookSection = NonNullable<z.infer<typeof webhookSchema>>;

/** Converts the section to the settings in the member spec. */
export function webhookSettings({ delay, ...rest }: WebhookSection): WebhookSettings {
  return webhookSettingsSchema.parse({ ...rest, delayMs: parseDuration(delay) });
}

/** The inverse of `webhookSettings`. */
export function webhookSection({ delayMs, ...rest }: WebhookSettings): WebhookSection {
  return { ...rest, delay: durationText(delayMs) };
}
