/** The free disk space that each kind of work needs. The agents enforce these figures, and `check` adds them up. */

/** Enough for the WAL files that etcd writes before it purges old ones. */
const walBytes = 256 * 1024 ** 2;

/** etcd needs a second copy of its database to defragment it or to rejoin. */
export function etcdReserveBytes(dbSizeBytes: number): number {
  return dbSizeBytes + walBytes;
}

/** A restored member allocates two WAL segments, and the running one and other programs must still be able to write. */
export const restoreReserveBytes = 192 * 1024 ** 2;

/** Added to an amount that the operator is asked to free up, because etcd and other programs keep writing meanwhile. */
export const adviceMarginBytes = 32 * 1024 ** 2;

/** A test restore borrows etcd's reserve, because a member is never defragmented during a snapshot. */
export function snapshotReserveBytes(dbSizeBytes: number, minFreeBytes: number): number {
  return dbSizeBytes + etcdReserveBytes(dbSizeBytes) + minFreeBytes;
}

/**
 * The archive pauses below this. It may use half of `minFreeBytes` until the budget next deletes history. While a snapshot
 * or a replay borrows etcd's reserve, the reserve does not count.
 */
export function archiveMinFreeBytes(dbSizeBytes: number, minFreeBytes: number, isBorrowed: boolean): number {
  return minFreeBytes / 2 + (isBorrowed ? walBytes / 4 : etcdReserveBytes(dbSizeBytes));
}

/** A replay fails below this. Its database and WAL always fit into the space that the budget keeps for a snapshot. */
export function replayMinFreeBytes(dbSizeBytes: number, minFreeBytes: number, hasEtcdData: boolean): number {
  return hasEtcdData ? dbSizeBytes + Math.min(walBytes, walBytes / 4 + minFreeBytes) : walBytes / 16;
}
