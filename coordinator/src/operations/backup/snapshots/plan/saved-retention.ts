/** Selects the snapshots on the coordinator's host that `snapshot prune` deletes. */
import { snapshotsToPrune } from '@etcd-agent/protocol';

interface SavedSnapshot {
  readonly file: string;
  readonly at: string;
  readonly verified: object | null;
}

/** An omitted limit deletes nothing. */
export interface RetentionLimits {
  readonly keep?: number | undefined;
  readonly maxAgeMs?: number | undefined;
}

/**
 * Applies the limits to each directory, because one may be the only copy on other storage. An unverified snapshot stays
 * for as long as a verified one would, but never displaces one.
 */
export function savedSnapshotsToPrune<T extends SavedSnapshot>(
  saved: readonly T[],
  { keep = Number.POSITIVE_INFINITY, maxAgeMs = Number.POSITIVE_INFINITY }: RetentionLimits,
  nowMs: number,
): T[] {
  return [...Map.groupBy(saved, ({ file }) => file.slice(0, file.lastIndexOf('/'))).values()].flatMap(
    (snapshots) => {
      const asVerified = snapshots.map(({ file, at }) => ({ file, at, verified: {} }));
      const beyondLimits = snapshotsToPrune(asVerified, { keep, maxAgeMs }, nowMs).map(({ file }) => file);
      return snapshotsToPrune(snapshots, { keep, maxAgeMs }, nowMs).filter(({ file }) =>
        beyondLimits.includes(file),
      );
    },
  );
}
