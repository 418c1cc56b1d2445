/**
 * Decides which history `s3:latest` means. Every restore, recovery and rebuild starts a history, and an undo starts one or
 * resumes an earlier one. The coordinator state may predate any of these, so it is checked against the bucket.
 */
import type { ClusterRecord } from '../../../../../store/state/records.js';

/** A snapshot or a log segment in the bucket. */
export interface BackupObject {
  readonly incarnationId: string;
  readonly revision: number;
  /** By the host's clock. */
  readonly atMs: number;
  /** By the bucket's clock. */
  readonly uploadedMs: number;
  /** The snapshot's name. A segment, or a wrong or damaged snapshot, has none. */
  readonly snapshot?: string;
}

export interface BucketHistory {
  readonly incarnationId: string;
  /** The history's status in the coordinator state. */
  readonly status: 'current' | 'discarded' | 'unknown';
  readonly first: BackupObject;
  readonly last: BackupObject;
  /** Newest first. */
  readonly snapshots: readonly BackupObject[];
}

export type HistoryChoice =
  /** Nothing in the bucket contradicts the state. The bucket may have no backup of this history. */
  | { readonly kind: 'recorded'; readonly incarnationId: string }
  | { readonly kind: 'successor'; readonly history: BucketHistory }
  /** The operator must choose. The candidates are sorted newest first. */
  | { readonly kind: 'ambiguous'; readonly candidates: readonly BucketHistory[] };

export interface RecordedLineage extends Pick<ClusterRecord, 'bootstrapId' | 'previous' | 'underWay'> {
  readonly recordedMs: number;
}

/**
 * Selects a history that the state does not know only if all of these are true:
 * - the cluster is lost, because the state of a running cluster can be refreshed instead
 * - the history has a snapshot
 * - it began after every other candidate's last backup, unlike a copy that ran alongside the cluster
 * - it began at a higher revision, as a restore does and a new, empty cluster does not
 */
export function chooseBackupHistory(
  backups: readonly BackupObject[],
  record: RecordedLineage,
  isLost: boolean,
): HistoryChoice {
  const incarnationId = currentIncarnation(backups, record);
  const histories = historiesOf(backups, incarnationId, record);
  const current = histories.find(({ status }) => status === 'current');
  const candidates = histories.filter((each) => each === current || mayBeNewer(each, current, record));
  const [newest, ...older] = candidates;
  if (newest === undefined || (newest === current && (older.length === 0 || !isLost)))
    return { kind: 'recorded', incarnationId };
  const { first, status, snapshots } = newest;
  const followsAll = older.every(({ last }) => last.atMs < first.atMs && last.revision < first.revision);
  if (isLost && status === 'unknown' && snapshots.length > 0 && followsAll)
    return { kind: 'successor', history: newest };
  return { kind: 'ambiguous', candidates };
}

/** An unfinished restore has discarded nothing, unless a backup shows that it did finish. */
function currentIncarnation(
  backups: readonly BackupObject[],
  { bootstrapId, previous, underWay }: RecordedLineage,
): string {
  const hasStarted = underWay === undefined || backups.some((each) => each.incarnationId === bootstrapId);
  return hasStarted ? bootstrapId : (previous[0]?.bootstrapId ?? bootstrapId);
}

function historiesOf(
  backups: readonly BackupObject[],
  currentId: string,
  { previous }: RecordedLineage,
): BucketHistory[] {
  // A clock that jumped ahead must not make a history the newest one for good.
  const sorted = backups
    .map((each) => ({ ...each, atMs: Math.min(each.atMs, each.uploadedMs) }))
    .sort((a, b) => b.atMs - a.atMs || b.revision - a.revision);
  return [...Map.groupBy(sorted, (each) => each.incarnationId)].map(([incarnationId, own]) => {
    const isDiscarded = previous.some(({ bootstrapId }) => bootstrapId === incarnationId);
    return {
      incarnationId,
      status: incarnationId === currentId ? 'current' : isDiscarded ? 'discarded' : 'unknown',
      first: own.at(-1)!,
      last: own[0]!,
      snapshots: own.filter(({ snapshot }) => snapshot !== undefined),
    };
  });
}

function mayBeNewer(
  { status, last }: BucketHistory,
  current: BucketHistory | undefined,
  { recordedMs }: RecordedLineage,
): boolean {
  if (current === undefined) return status === 'unknown' && last.uploadedMs >= recordedMs;
  // Either an undo resumed this history, or nodes that missed the restore kept running.
  if (status === 'discarded') return last.atMs > current.last.atMs;
  // The upload times reveal a newer history whose hosts' clocks are behind.
  return last.atMs >= current.first.atMs || last.uploadedMs > current.last.uploadedMs;
}
