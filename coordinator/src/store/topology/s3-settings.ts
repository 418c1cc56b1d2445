/** The topology's `snapshots.s3` section. Secrets belong in the files that it names, never in the section itself. */
import { pathSchema, s3SettingsSchema } from '@etcd-agent/protocol';
import * as z from 'zod';

const { shape } = s3SettingsSchema;

export const s3Schema = z.strictObject({
  endpoint: shape.endpoint.describe('URL of the S3 service, such as https://s3.eu-central-1.amazonaws.com.'),
  bucket: shape.bucket.describe('Name of an existing bucket.'),
  prefix: shape.prefix.default('').describe('Key prefix. Objects are stored under PREFIX/CLUSTER/.'),
  region: shape.region.default('us-east-1').describe('Region used to sign requests.'),
  addressing: shape.addressing.describe(
    'Whether the bucket name is part of the URL path or the host name. Defaults to virtual for amazonaws.com and path otherwise.',
  ),
  caFile: pathSchema
    .optional()
    .describe('Absolute path on the coordinator host to the CA certificates of the endpoint, in PEM format.'),
  proxy: shape.proxy.describe('URL of an HTTP proxy. Its password belongs in the credentials file.'),
  credentialsFile: pathSchema.describe(
    'Absolute path on the coordinator host to the S3 credentials that are sent to the agents.',
  ),
  stateCredentialsFile: pathSchema
    .optional()
    .describe("Credentials for backups of the coordinator's state. Defaults to credentialsFile."),
  recipients: shape.recipients
    .default([])
    .describe('age public keys that can decrypt the snapshots, in addition to the recovery file.'),
  keep: shape.keep.default(30).describe('Number of snapshots to keep in the bucket.'),
});
