/** Schemas for uploading scheduled snapshots to S3-compatible storage. */
import * as z from 'zod';
import { instantSchema, pathSchema, sha256Schema, uint64Schema } from '../scalars.js';

/**
 * The topology's `snapshots.s3` section, as it appears in the member spec. It contains no secrets. The paths refer to
 * the coordinator's host; they are included so that the topology can be recovered from the specs.
 */
export const s3SettingsSchema = z.strictObject({
  endpoint: z.string().min(1).max(300),
  bucket: z.string().min(1).max(255),
  prefix: z.string().max(512),
  region: z.string().min(1).max(64),
  addressing: z.enum(['path', 'virtual']).optional(),
  caFile: pathSchema.optional(),
  proxy: z.string().min(1).max(300).optional(),
  credentialsFile: pathSchema,
  stateCredentialsFile: pathSchema.optional(),
  recipients: z.array(z.string().min(1).max(200)).max(16),
  /** The number of snapshots of the current cluster that the bucket retains. */
  keep: z.int().min(1).max(10_000),
});
export type S3Settings = z.infer<typeof s3SettingsSchema>;

const secret = z.string().min(1).max(8_192);

/** Everything that an agent needs for an upload. It contains secrets, so it must never be logged or returned. */
export const uploadConfigSchema = z.strictObject({
  settings: s3SettingsSchema,
  /** The keys are omitted if each host runs its own credential program. */
  credentials: z.strictObject({
    accessKeyId: secret.optional(),
    secretAccessKey: secret.optional(),
    sessionToken: secret.optional(),
    proxyAuth: secret.optional(),
  }),
  /** The certificates in `caFile`. */
  ca: z
    .string()
    .max(512 * 1024)
    .optional(),
  /** The recipients in the settings, and the public key of the recovery file. */
  recipients: z.array(z.string().min(1).max(200)).min(1).max(17),
  /** Identifies the coordinator state that uses this prefix. Unlike the cluster ID, it survives a rebuild. */
  owner: sha256Schema,
});
export type UploadConfig = z.infer<typeof uploadConfigSchema>;

/** The canonical text of a configuration. Comparing its SHA-256 shows whether an agent is up to date. */
export function serializeUploadConfig(config: UploadConfig): string {
  return JSON.stringify(uploadConfigSchema.parse(config));
}

export const uploadProblemSchema = z.strictObject({
  /** A stable name for the class of error, such as `wrongCredentials`. */
  kind: z.string().max(50),
  message: z.string().max(1_000),
  likelyCause: z.string().max(1_000),
});
export type UploadProblem = z.infer<typeof uploadProblemSchema>;
const failedSchema = z.strictObject({ kind: z.literal('failed'), problem: uploadProblemSchema });

/** The result of testing a destination. `writable` also reports which other requests the bucket allows. */
export const s3DestinationCheckSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('writable'), read: z.boolean(), list: z.boolean(), delete: z.boolean() }),
  failedSchema,
]);
export type S3DestinationCheck = z.infer<typeof s3DestinationCheckSchema>;

export const uploadedSnapshotSchema = z.strictObject({
  /** The snapshot's name in the bucket, without `s3:`. */
  name: z.string().max(200),
  takenAt: instantSchema,
  uploadedAt: instantSchema,
  revision: uint64Schema,
  bytes: z.int().min(1),
});

export const uploadResultSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('uploaded'), snapshot: uploadedSnapshotSchema }),
  failedSchema,
]);
export type UploadResult = z.infer<typeof uploadResultSchema>;

export const uploadStatusSchema = z.strictObject({
  /** Null if the agent has no upload configuration. */
  config: z.strictObject({ sha256: sha256Schema, settings: s3SettingsSchema }).nullable(),
  /** This agent's latest complete upload to the configured destination. */
  newest: uploadedSnapshotSchema.nullable(),
  /** The error of the latest attempt, or null if it succeeded. `since` is the first of the consecutive failures. */
  failure: z.strictObject({ since: instantSchema, problem: uploadProblemSchema }).nullable(),
});
export type UploadStatus = z.infer<typeof uploadStatusSchema>;
