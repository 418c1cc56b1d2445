import { type DiskBudgetView, type SnapshotPolicy, snapshotReserveBytes } from '@etcd-agent/protocol';

export interface SnapshotSpace {
  readonly directory: string;
  readonly dbSizeBytes: number;
  /** The free space, plus everything that snapshots and their logs occupy or may displace. */
  readonly availableBytes: number;
  readonly logBytesPerSnapshot: number;
}

/** Estimates how many snapshots of the current size fit. Returns null if the configured number does. */
export function retentionShortfall(
  policy: SnapshotPolicy,
  { directory, dbSizeBytes, availableBytes, logBytesPerSnapshot }: SnapshotSpace,
): DiskBudgetView['shortRetention'] {
  const keep = Math.min(policy.keep, Math.floor(policy.maxAgeMs / policy.everyMs) + 1);
  const spareBytes = availableBytes - snapshotReserveBytes(dbSizeBytes, policy.minFreeBytes);
  const eachBytes = dbSizeBytes + logBytesPerSnapshot;
  const missingBytes = Math.ceil(keep * eachBytes - spareBytes);
  if (missingBytes <= 0 || dbSizeBytes === 0) return null;
  // The last snapshot displaces its predecessor's log if necessary.
  const fits = spareBytes < dbSizeBytes ? 0 : Math.max(1, Math.floor(spareBytes / eachBytes));
  return { directory, fits, keep, missingBytes };
}
