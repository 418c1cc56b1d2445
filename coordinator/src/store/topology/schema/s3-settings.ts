/** The topology's `snapshots.s3` section. Secrets belong in the files that it names, never in the section itself. */
import { ageRecipientProblem, s3DestinationSchema } from '@etcd-agent/offsite/formats';
import { pathSchema, s3SettingsSchema } from '@etcd-agent/protocol';
import * as z from 'zod';

const { shape } = s3SettingsSchema;
const destination = s3DestinationSchema.shape;

const recipient = z.string().superRefine((text, context) => {
  const message = ageRecipientProblem(text);
  if (message !== undefined) context.addIssue({ code: 'custom', message });
});

/** Replaces the message for an unknown key if the key looks like an attempt to write credentials into the topology. */
const error: z.core.$ZodErrorMap = (issue) =>
  issue.code === 'unrecognized_keys' &&
  issue.keys.every((key) => /secret|access|token|password|^credentials$/i.test(key))
    ? 'is not a known key; credentials belong in the file that credentialsFile names'
    : undefined;

export const s3Schema = z.strictObject(
  {
    endpoint: destination.endpoint
      .max(300)
      .describe('URL of the S3 service, such as https://s3.eu-central-1.amazonaws.com.'),
    bucket: destination.bucket.describe('Name of an existing bucket.'),
    prefix: destination.prefix.default('').describe('Key prefix. Objects are stored under PREFIX/CLUSTER/.'),
    region: destination.region.default('us-east-1').describe('Region used to sign requests.'),
    addressing: shape.addressing.describe(
      'Whether the bucket name is part of the URL path or the host name. Defaults to virtual for amazonaws.com, aliyuncs.com, myqcloud.com, myhuaweicloud.com and volces.com, and to path for other endpoints and for bucket names with dots.',
    ),
    caFile: pathSchema
      .optional()
      .describe(
        'Absolute path on the coordinator host to the CA certificates of the endpoint, in PEM format.',
      ),
    proxy: destination.proxy
      .unwrap()
      .max(300)
      .optional()
      .describe('URL of an HTTP proxy. Its password belongs in the credentials file.'),
    credentialsFile: pathSchema.describe(
      'Absolute path on the coordinator host to the S3 credentials that are sent to the agents.',
    ),
    stateCredentialsFile: pathSchema
      .optional()
      .describe("Credentials for backups of the coordinator's state. Defaults to credentialsFile."),
    recipients: z
      .array(recipient)
      .max(16)
      .default([])
      .describe('age public keys that can decrypt the snapshots, in addition to the recovery file.'),
    keep: shape.keep.default(30).describe('Number of snapshots to keep in the bucket.'),
  },
  { error },
);
