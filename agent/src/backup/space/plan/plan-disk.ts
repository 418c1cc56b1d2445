/**
 * Decides what to delete from one file system. In order of priority, the space goes to etcd, the log of the newest
 * snapshot, the next snapshot, and older history. Protected data is never deleted, even for etcd.
 */
import { etcdReserveBytes } from '@etcd-agent/protocol';

export type RetentionClass =
  /** The newest verified snapshot, and the quarantines of the latest repair and of restores. */
  | 'protected'
  /** A file that a running command needs. It counts as free space, so that it does not displace any history. */
  | 'inUse'
  | 'expired'
  /** A working copy of a command that was killed. It gives way to every need, and before anything else. */
  | 'leftover'
  /** A wrong or damaged snapshot. */
  | 'abandoned'
  | 'history'
  | 'newestLog';

export interface DiskItem {
  readonly retention: RetentionClass;
  readonly bytes: number;
  readonly ageMs: number;
}

/** Each figure is free space, and is 0 if the file system is not used for that purpose. */
export interface FreeSpaceRequirements {
  readonly etcdBytes: number;
  readonly archiveBytes: number;
  readonly snapshotBytes: number;
  /** If true, a snapshot is about to replace the newest log, which may then be deleted for it. */
  readonly isSnapshotStarting: boolean;
  /** If true, the history may be the only copy of the data. It then gives way only to the space that etcd needs to start. */
  readonly isClusterDown?: boolean;
}

export interface DiskCleanupPlan<Item> {
  /** In the order of deletion. */
  readonly remove: readonly Item[];
  /** The space that could still be freed for a snapshot. */
  readonly reclaimableBytes: number;
}

export function planDiskCleanup<Item extends DiskItem>(
  freeBytes: number,
  items: readonly Item[],
  { etcdBytes, archiveBytes, snapshotBytes, isSnapshotStarting, isClusterDown }: FreeSpaceRequirements,
): DiskCleanupPlan<Item> {
  const select = (retention: RetentionClass) =>
    items.filter((item) => item.retention === retention).sort((a, b) => b.ageMs - a.ageMs);
  const remove = select('expired');
  const history = [...select('abandoned'), ...select('history')];
  const newestLog = select('newestLog');
  const borrowedBytes = isSnapshotStarting ? 0 : totalBytes(select('inUse'));
  let availableBytes = freeBytes + borrowedBytes + totalBytes(remove);
  const freeUpTo = (targetBytes: number, candidates: Item[]): void => {
    while (availableBytes < targetBytes && candidates.length > 0) {
      availableBytes += candidates[0]!.bytes;
      remove.push(candidates.shift()!);
    }
  };

  const leftovers = select('leftover');
  freeUpTo(Math.max(etcdBytes, archiveBytes, snapshotBytes), leftovers);
  if (isClusterDown) {
    freeUpTo(Math.min(etcdBytes, etcdReserveBytes(0)), history);
    return { remove, reclaimableBytes: totalBytes([...history, ...newestLog]) };
  }

  // Nothing is deleted for a need that cannot be met, such as a mistyped minFreeBytes. Only etcd takes what it can get.
  const attainableBytes = availableBytes + totalBytes(history);
  const startsSnapshot = isSnapshotStarting && snapshotBytes <= attainableBytes + totalBytes(newestLog);
  const urgentBytes = Math.max(etcdBytes, startsSnapshot ? snapshotBytes : 0);
  const attainable = [archiveBytes, snapshotBytes].filter((bytes) => bytes <= attainableBytes);
  freeUpTo(Math.max(urgentBytes, ...attainable), history);
  freeUpTo(urgentBytes, newestLog);
  return { remove, reclaimableBytes: totalBytes([...history, ...newestLog]) };
}

export function totalBytes(items: readonly { readonly bytes: number }[]): number {
  return items.reduce((sum, { bytes }) => sum + bytes, 0);
}
