/**
 * The owner marker, `PREFIX/CLUSTER/owner.json`, records which coordinator state uses a prefix. It keeps two clusters
 * with the same name from mixing their backups. It guards against mistakes; it is not access control.
 */

import type { S3Destination } from './formats/destination.js';
import { clusterPrefix } from './formats/layout.js';
import { isOffsiteError } from './formats/offsite-error.js';
import type { Bucket } from './s3/bucket.js';

/** `unknown` means that the marker is archived or the credentials may not read it, so it must not be overwritten. */
export type Ownership = 'ours' | 'unclaimed' | 'foreign' | 'unknown';

const markerBytesMax = 64 * 1024;

function ownerKey(destination: S3Destination, cluster: string): string {
  return `${clusterPrefix(destination, cluster)}owner.json`;
}

/** Compares the marker with `owner`. A damaged marker counts as foreign. Writes nothing. */
export async function readOwnership(bucket: Bucket, cluster: string, owner: string): Promise<Ownership> {
  try {
    const marker = await bucket.get(ownerKey(bucket.destination, cluster), markerBytesMax);
    return marker.includes(JSON.stringify(owner)) ? 'ours' : 'foreign';
  } catch (error) {
    if (isOffsiteError(error) && error.kind === 'notFound') return 'unclaimed';
    if (isOffsiteError(error) && (error.kind === 'accessDenied' || error.kind === 'archived'))
      return 'unknown';
    throw error;
  }
}

/** Like `readOwnership`, but writes the marker if there is none. */
export async function claimOwnership(bucket: Bucket, cluster: string, owner: string): Promise<Ownership> {
  const ownership = await readOwnership(bucket, cluster, owner);
  if (ownership !== 'unclaimed') return ownership;
  await bucket.put(
    ownerKey(bucket.destination, cluster),
    Buffer.from(`${JSON.stringify({ cluster, owner })}\n`),
  );
  return 'ours';
}

/** Describes a `foreign` prefix, with the same fields as an OffsiteError. */
export function foreignOwnerProblem(destination: S3Destination, cluster: string) {
  return {
    kind: 'foreignOwner',
    message: `another cluster named ${cluster} already stores its backups under this prefix`,
    likelyCause: `Set a different snapshots.s3.prefix. If this cluster replaces the other one and may prune its backups, delete the object ${ownerKey(destination, cluster)} in the bucket ${destination.bucket}.`,
  };
}
