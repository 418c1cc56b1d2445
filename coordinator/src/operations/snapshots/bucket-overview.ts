/** The bucket's part of `snapshot list`. A failure is returned instead of thrown, so that it hides no other snapshot. */
import type { RemoteSnapshot, SnapshotDescription } from '@etcd-agent/offsite';
import { describeDestination } from '@etcd-agent/offsite/formats';
import { Failure } from '../../base/failure.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { clusterIdentity, listBucket } from './bucket-snapshots.js';
import { isFromOtherCluster } from './plan/remote-snapshot.js';

export interface ListedSnapshot extends RemoteSnapshot {
  /** Null if the description is missing or unreadable, and omitted if it was not requested. */
  readonly description?: SnapshotDescription | null;
  readonly ofThisCluster?: boolean;
}

export type BucketOverview =
  | { readonly kind: 'listed'; readonly destination: string; readonly snapshots: readonly ListedSnapshot[] }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** Each description costs a request, so only those of the newest snapshots are read. */
export const describedMax = 20;
/** The other snapshots are printed only after the bucket has answered or timed out. */
const limits = { connectMs: 8_000, idleMs: 8_000, requestMs: 30_000, attempts: 1 };

export async function bucketOverview(
  cluster: Cluster,
  credentialsFile: string | undefined,
): Promise<BucketOverview> {
  try {
    const { snapshots, destination, open } = await listBucket(cluster, { credentialsFile, limits });
    const { readDescription } = await import('@etcd-agent/offsite');
    const [bucket, ours] = [open(limits), await clusterIdentity(cluster)];
    const described = snapshots.slice(0, describedMax).map(async (snapshot): Promise<ListedSnapshot> => {
      const description = await readDescription(bucket, ours.name, snapshot.name).catch(() => null);
      if (description === null) return { ...snapshot, description };
      return { ...snapshot, description, ofThisCluster: !isFromOtherCluster(description, ours) };
    });
    return {
      kind: 'listed',
      destination: describeDestination(destination),
      snapshots: [...(await Promise.all(described)), ...snapshots.slice(describedMax)],
    };
  } catch (error) {
    if (error instanceof Failure) return { kind: 'failed', failure: error };
    throw error;
  }
}
