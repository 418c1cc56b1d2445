/** Schemas for the webhook that agents notify. */
import * as z from 'zod';
import { instantSchema, pathSchema, sha256Schema } from '../scalars.js';

/**
 * The topology's `webhook` section, as it appears in the member spec. It contains no secrets. The paths refer to the
 * coordinator's host; they are included so that the topology can be recovered from the specs.
 */
export const webhookSettingsSchema = z.strictObject({
  urlFile: pathSchema,
  authorizationFile: pathSchema.optional(),
  caFile: pathSchema.optional(),
  proxy: z.string().min(1).max(300).optional(),
  proxyAuthFile: pathSchema.optional(),
  /** How long a problem must last before it is reported. */
  delayMs: z.int().min(1_000).max(86_400_000),
});
export type WebhookSettings = z.infer<typeof webhookSettingsSchema>;

export const webhookSecretLengthMax = 8_192;
const secret = z.string().min(1).max(webhookSecretLengthMax);

/** The settings and the contents of their files. It contains secrets, so it must never be logged or returned. */
export const webhookConfigSchema = z.strictObject({
  settings: webhookSettingsSchema,
  url: secret,
  authorization: secret.optional(),
  proxyAuth: secret.optional(),
  ca: z
    .string()
    .max(512 * 1024)
    .optional(),
});
export type WebhookConfig = z.infer<typeof webhookConfigSchema>;

/** The canonical text of a configuration. Comparing its SHA-256 shows whether an agent is up to date. */
export function serializeWebhookConfig(config: WebhookConfig): string {
  return JSON.stringify(webhookConfigSchema.parse(config));
}

/** Why a message was not delivered. It never quotes the URL. Of the response, it quotes only a chat bot's reason. */
const webhookDeliveryProblemSchema = z.strictObject({
  /** A stable name for the class of error, such as `unreachable`. */
  kind: z.string().max(50),
  message: z.string().max(1_000),
  likelyCause: z.string().max(1_000),
});
export type WebhookDeliveryProblem = z.infer<typeof webhookDeliveryProblemSchema>;

export const webhookDeliveryResultSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('delivered') }),
  z.strictObject({ kind: z.literal('failed'), problem: webhookDeliveryProblemSchema }),
]);
export type WebhookDeliveryResult = z.infer<typeof webhookDeliveryResultSchema>;

export const webhookStatusSchema = z.strictObject({
  /** Null if the agent has not received the URL. */
  config: z.strictObject({ sha256: sha256Schema, settings: webhookSettingsSchema }).nullable(),
  /** The keys of the problems that this agent has reported and not yet resolved. */
  firing: z.array(z.string().max(200)).max(64),
  queued: z.int().min(0),
  /** The error of the latest attempt, or null if it succeeded. `since` is the first of the consecutive failures. */
  failure: z.strictObject({ since: instantSchema, problem: webhookDeliveryProblemSchema }).nullable(),
});
export type WebhookStatus = z.infer<typeof webhookStatusSchema>;

/** What an agent reports to its peers, so that only one of them posts a message. Unknown fields are ignored. */
export const peerDeliveriesSchema = z.object({
  /** The hash of the agent's webhook configuration, or null if it has none. */
  sha256: sha256Schema.nullable(),
  /** The key of the message that the agent is posting or is about to post. */
  claim: z.string().nullable(),
  /** The keys of the problems that the agent has reported and has not seen end. */
  firing: z.array(z.string()),
  delivered: z.array(z.object({ key: z.string(), status: z.string(), ageMs: z.int().min(0) })),
});
