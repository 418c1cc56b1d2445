/** Finds the newest snapshot in the bucket, for `backup verify`. */

import type { Bucket } from '@etcd-agent/offsite';
import { isOffsiteError, type RecoveryFile } from '@etcd-agent/offsite/formats';
import { offsiteFailure } from '../../../cluster/secrets/s3-access.js';

export interface NewestSnapshot {
  readonly name: string;
  readonly takenAt: string;
  readonly revision: string;
  readonly incarnationId: string | undefined;
  /** Whether the snapshot is encrypted to the key in the recovery file. */
  readonly matchesKey: boolean;
  readonly defective?: true;
}

/** Reads only the snapshot's description. Returns undefined if the bucket has no complete snapshot. */
export async function newestSnapshot(
  bucket: Bucket,
  { cluster, recipient }: RecoveryFile,
): Promise<NewestSnapshot | undefined> {
  const { listSnapshots, readSnapshotDescription } = await import('@etcd-agent/offsite');
  try {
    const newest = (await listSnapshots(bucket, cluster)).find(({ complete }) => complete);
    if (newest === undefined) return undefined;
    const { takenAt, revision, incarnationId, recipients } = await readSnapshotDescription(
      bucket,
      cluster,
      newest.name,
    );
    return {
      name: `s3:${newest.name}`,
      takenAt,
      revision: String(revision),
      incarnationId,
      matchesKey: recipients.includes(recipient),
      ...(newest.defective && { defective: true }),
    };
  } catch (error) {
    throw isOffsiteError(error) ? offsiteFailure(error, 'cannot read the snapshots in the bucket') : error;
  }
}
