/** Keeps two clusters with the same name from sharing a prefix in the bucket. */
import { createHash } from 'node:crypto';
import type { Bucket } from '@etcd-agent/offsite';
import { sha256Schema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { Failure } from '../../base/failure.js';
import type { StateDir } from '../../store/state/state-dir.js';

const ownerFile = 's3-owner.json';
export const ownerSchema = z.strictObject({ owner: sha256Schema });

/**
 * Returns the ID under which this state owns its prefix. It is derived from the agent CA, so that a dry run or an export
 * made before the first upload arrives at the same ID. `saveBucketPrefixOwnerId` stores it, because the CA can be rotated later.
 */
export async function bucketPrefixOwnerId(state: StateDir): Promise<string> {
  const stored = await state.json(ownerSchema, ownerFile);
  if (stored !== undefined) return stored.owner;
  return createHash('sha256')
    .update(`s3 owner\n${await state.text('ca', 'agent-ca.pem')}`)
    .digest('hex');
}

export async function saveBucketPrefixOwnerId(state: StateDir): Promise<void> {
  if ((await state.text(ownerFile)) === undefined)
    await state.writeJson({ owner: await bucketPrefixOwnerId(state) }, ownerFile);
}

/**
 * Marks the prefix as this state's. Throws Failure if another cluster owns it, and OffsiteError if a request fails. Does
 * nothing in the bucket if the credentials may not read the marker.
 */
export async function claimBucketPrefix(state: StateDir, bucket: Bucket, cluster: string): Promise<void> {
  const { claimOwnership } = await import('@etcd-agent/offsite');
  await saveBucketPrefixOwnerId(state);
  if ((await claimOwnership(bucket, cluster, await bucketPrefixOwnerId(state))) === 'foreign')
    throw await foreignPrefixFailure(bucket, cluster);
}

/** For a cluster that has no state directory yet, and therefore owns no prefix. */
export async function refuseClaimedPrefix(bucket: Bucket, cluster: string): Promise<void> {
  const { readOwnership } = await import('@etcd-agent/offsite');
  if ((await readOwnership(bucket, cluster, 'no owner')) === 'foreign')
    throw await foreignPrefixFailure(bucket, cluster);
}

async function foreignPrefixFailure({ destination }: Bucket, cluster: string): Promise<Failure> {
  const { foreignOwnerProblem } = await import('@etcd-agent/offsite');
  const { message, likelyCause } = foreignOwnerProblem(destination, cluster);
  return new Failure({ exit: 'refused', what: message, cause: likelyCause });
}
