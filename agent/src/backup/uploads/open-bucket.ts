import { Bucket, type BucketOptions } from '@etcd-agent/offsite';
import { bucketCredentials, type UploadWorkerConfig } from './credentials.js';

/** For worker processes only. The agent's own process never loads the S3 client. */
export function openBucket(config: UploadWorkerConfig, options: BucketOptions): Bucket {
  const { endpoint, bucket, prefix, region, addressing, proxy } = config.settings;
  return new Bucket(
    { endpoint, bucket, prefix, region, addressing, proxy, ca: config.ca },
    bucketCredentials(config),
    options,
  );
}
