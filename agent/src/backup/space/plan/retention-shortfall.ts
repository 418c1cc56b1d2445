import { type DiskBudgetView, type SnapshotPolicy, snapshotReserveBytes } from '@etcd-agent/protocol';

export interface SnapshotSpace {
  readonly directory: string;
  readonly dbSizeBytes: number;
  /** The free space, plus everything that snapshots and their logs occupy or may displace. */
  readonly availableBytes: number;
  readonly logBytesPerSnapshot: number;
  /** The size of the newest verified snapshot, which is kept until the next one has passed its test. */
  readonly newestBytes?: number | undefined;
}

/** Estimates how many snapshots of the current size fit. Returns null if the configured number does. */
export function retentionShortfall(
  policy: SnapshotPolicy,
  { directory, dbSizeBytes, availableBytes, logBytesPerSnapshot, newestBytes = 0 }: SnapshotSpace,
): DiskBudgetView['shortRetention'] {
  const keep = Math.min(policy.keep, Math.floor(policy.maxAgeMs / policy.everyMs) + 1);
  const spareBytes = availableBytes - snapshotReserveBytes(dbSizeBytes, policy.minFreeBytes);
  const eachBytes = dbSizeBytes + logBytesPerSnapshot;
  const missingBytes = Math.ceil(keep * eachBytes - spareBytes);
  if (dbSizeBytes === 0) return null;
  const next = {
    missingBytes: Math.ceil(Math.max(dbSizeBytes, newestBytes) - spareBytes),
    minFreeBytes: policy.minFreeBytes,
  };
  if (next.missingBytes > 0)
    return { directory, fits: 0, keep, missingBytes: Math.max(missingBytes, next.missingBytes), next };
  if (missingBytes <= 0) return null;
  // The last snapshot displaces its predecessor's log if necessary.
  const fits = Math.max(1, Math.floor(spareBytes / eachBytes));
  return { directory, fits, keep, missingBytes };
}
