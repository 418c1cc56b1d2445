/** Selects the snapshots to delete from the bucket. No host's clock can cause a deletion. */
import { parseSnapshotName } from '@etcd-agent/offsite/formats';

export interface RemoteSnapshot {
  readonly name: string;
  readonly revision: number;
  /** When the upload finished, according to the S3 server. */
  readonly modifiedMs: number;
  /**
   * Identifies the cluster between two restores. Revisions are comparable only within one history. Undefined if the
   * upload is incomplete or its description is unusable.
   */
  readonly history: string | undefined;
  /** The snapshot's position in the archived log, if the log was being archived. */
  readonly logIndex?: number | undefined;
  /** A wrong or damaged snapshot does not count toward `keep`. */
  readonly defective?: boolean | undefined;
}

/** The age at which an unfinished multipart upload is aborted. It exceeds the time limit of a 16 GiB upload. */
export const abandonedUploadMs = 3 * 24 * 3_600_000;

/**
 * Returns the names to delete, oldest first. A snapshot is deleted only if all of these are true:
 * - the bucket lists `uploaded` as complete, and the snapshot has the same history
 * - `keep` good snapshots of that history have a later revision, or the same revision and a later upload
 * - it is not `uploaded` itself, nor the last good one that was taken up to one of `cleanTimes`
 *
 * All agents use the same order, so concurrent runs cannot delete each other's newest snapshots.
 */
export function remoteSnapshotsToPrune(
  snapshots: readonly RemoteSnapshot[],
  uploaded: string,
  keep: number,
  cleanTimes: readonly string[] = [],
): string[] {
  const history = snapshots.find(({ name }) => name === uploaded)?.history;
  if (history === undefined) return [];
  const ordered = snapshots
    .filter((snapshot) => snapshot.history === history)
    .sort((a, b) => a.revision - b.revision || a.modifiedMs - b.modifiedMs || (a.name < b.name ? -1 : 1));
  const good = ordered.filter(({ defective }) => !defective);
  const clean = cleanTimes.map(
    (time) => good.findLast(({ name }) => (parseSnapshotName(name)?.takenAt ?? '') <= time)?.name,
  );
  const oldestKept = good.at(-keep);
  if (oldestKept === undefined) return [];
  return ordered
    .slice(0, ordered.indexOf(oldestKept))
    .map(({ name }) => name)
    .filter((name) => name !== uploaded && !clean.includes(name));
}

/** Returns the part of the log that precedes every remaining snapshot in the history of `uploaded`. */
export function logToPrune(
  snapshots: readonly RemoteSnapshot[],
  uploaded: string,
  pruned: readonly string[],
): { readonly history: string; readonly last: number } | undefined {
  const history = snapshots.find(({ name }) => name === uploaded)?.history;
  const bases = snapshots.filter(
    (snapshot) => snapshot.history === history && snapshot.logIndex !== undefined,
  );
  const kept = bases.filter(({ name }) => !pruned.includes(name));
  // Until a base is pruned, an older one may still be on its way from another host.
  if (history === undefined || kept.length === bases.length) return undefined;
  return { history, last: Math.min(...kept.map(({ logIndex }) => logIndex!)) };
}
