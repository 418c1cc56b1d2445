import { clusterPrefix, stateBackupPrefix } from './formats/layout.js';
import { isOffsiteError, OffsiteError } from './formats/offsite-error.js';
import type { Bucket } from './s3/bucket.js';

/** What the credentials allow in addition to writing. */
export interface BucketAccess {
  readonly read: boolean;
  readonly list: boolean;
  readonly delete: boolean;
}

/**
 * Writes, reads, lists and deletes a small object. Each caller (`caller`) has a fixed key, so credentials that cannot
 * delete leave only one object behind.
 * @param prefix Where to write, for credentials that are limited to `snapshotsPrefix` or `stateBackupPrefix`.
 * @throws {OffsiteError} if the write fails, or if another request fails for a reason other than permissions
 */
export async function probeBucket(
  bucket: Bucket,
  cluster: string,
  caller: string,
  prefix = clusterPrefix(bucket.destination, cluster),
): Promise<BucketAccess> {
  const key = `${prefix}probe-${caller}`;
  const content = Buffer.from('etcd-agent wrote this object to test the bucket. You can delete it.\n');
  try {
    // With a KMS key, a multipart upload needs more permissions than a single PUT. State backups never use one.
    if (prefix === stateBackupPrefix(bucket.destination, cluster)) await bucket.put(key, content);
    else await bucket.putMultipart(key, content);
  } catch (error) {
    // Some servers deny a write to a missing bucket, and report the actual problem only for a listing.
    if (isOffsiteError(error) && error.kind === 'accessDenied') await isAllowed(bucket.list(key));
    throw error;
  }
  const readBack = async () => {
    if (content.equals(await bucket.get(key, 4096))) return;
    throw new OffsiteError(
      'badResponse',
      `s3://${bucket.destination.bucket}/${key} differs from what was just written`,
      'The server, or a proxy in front of it, changes the data. Check the endpoint and the proxy.',
    );
  };
  return {
    read: await isAllowed(readBack()),
    list: await isAllowed(bucket.list(key)),
    delete: await isAllowed(bucket.delete(key)),
  };
}

async function isAllowed(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (isOffsiteError(error) && error.kind === 'accessDenied') return false;
    throw error;
  }
}
