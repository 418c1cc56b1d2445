/** Applies the retention policy to the bucket. Runs in the upload worker. */
import {
  type Bucket,
  deleteSnapshot,
  isOffsiteError,
  listSnapshots,
  readDescription,
  snapshotsPrefix,
} from '@etcd-agent/offsite';
import { abandonedMs, type RemoteSnapshot, remoteSnapshotsToPrune } from './plan/retention.js';

const concurrentReads = 8;

/** Deletes the snapshots that `uploaded` supersedes and returns their names. Also aborts stale multipart uploads. */
export async function pruneBucket(
  bucket: Bucket,
  cluster: string,
  uploaded: string,
  keep: number,
): Promise<string[]> {
  const listed = await listSnapshots(bucket, cluster);
  const snapshots: RemoteSnapshot[] = [];
  for (let at = 0; at < listed.length; at += concurrentReads) {
    const batch = listed
      .slice(at, at + concurrentReads)
      .map(async ({ name, revision, modifiedAt, complete }) => ({
        name,
        revision,
        modifiedMs: Date.parse(modifiedAt),
        history: complete ? await historyOf(bucket, cluster, name) : undefined,
      }));
    snapshots.push(...(await Promise.all(batch)));
  }
  const names = remoteSnapshotsToPrune(snapshots, uploaded, keep);
  for (const name of names) await deleteSnapshot(bucket, cluster, name);
  await bucket
    .abortStaleUploads(snapshotsPrefix(bucket.destination, cluster), abandonedMs)
    .catch((error: unknown) => {
      // Listing multipart uploads is a separate permission, and some servers do not implement it.
      if (!isOffsiteError(error)) throw error;
    });
  return names;
}

async function historyOf(bucket: Bucket, cluster: string, name: string): Promise<string | undefined> {
  try {
    const { incarnationId, clusterId, testRestore } = await readDescription(bucket, cluster, name);
    return incarnationId !== undefined && testRestore === 'passed'
      ? `${incarnationId}/${clusterId}`
      : undefined;
  } catch (error) {
    // Another agent may have just pruned the snapshot. A damaged description says nothing about its owner.
    if (isOffsiteError(error) && (error.kind === 'notFound' || error.kind === 'damagedObject'))
      return undefined;
    throw error;
  }
}
