/** Finds the history that `s3:latest` refers to, or explains why the operator must choose one. */

import type { Bucket, RemoteSnapshot } from '@etcd-agent/offsite';
import { historyIdOf } from '@etcd-agent/protocol';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import { localTimeText } from '../../../../base/point-in-time.js';
import { readLostClusterRecord } from '../../../../cluster/record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../../../../cluster/record/open-cluster.js';
import { describeSnapshots, listBackups } from './bucket-backups.js';
import { type BackupObject, type BucketHistory, chooseBackupHistory } from './plan/choose-history.js';

export interface LatestHistory {
  /** Undefined if the cluster was never bootstrapped. */
  readonly history: string | undefined;
  /** The listing without the snapshots of other histories. It is unchanged if this history has none. */
  readonly snapshots: readonly RemoteSnapshot[];
  /** Set if the history is newer than the coordinator state. */
  readonly warning?: Warning;
}

export interface HistoryChoiceAdvice {
  /** Returns the command that uses the given `s3:NAME`. */
  commandFor(snapshot: string): string;
  /** Whether a snapshot is too new for the command. */
  isPast?(snapshot: BackupObject): boolean;
}

/**
 * Throws Failure if more than one history is plausible.
 * @param snapshots newest first
 */
export async function latestHistory(
  { state, topology }: Cluster,
  bucket: Bucket,
  snapshots: readonly RemoteSnapshot[],
  advice: HistoryChoiceAdvice,
): Promise<LatestHistory> {
  const lost = await readLostClusterRecord(state);
  const record = lost ?? (await readClusterRecord(state));
  if (record === undefined) return { history: undefined, snapshots };
  const described = await describeSnapshots(bucket, topology.name, snapshots);
  const backups = await listBackups(bucket, topology.name, described);
  const lineage = { ...record, recordedMs: Date.parse(record.recordedAt) };
  const choice = chooseBackupHistory(backups, lineage, lost !== undefined);
  if (choice.kind === 'ambiguous') throw ambiguousFailure(choice.candidates, advice);
  const chosen = choice.kind === 'recorded' ? choice.incarnationId : choice.history.incarnationId;
  const newest = described.find(({ incarnationId }) => incarnationId === chosen);
  if (newest === undefined) return { history: historyIdOf(record), snapshots };
  const others = new Set(
    described.filter(({ incarnationId = chosen }) => incarnationId !== chosen).map(({ name }) => name),
  );
  return {
    history: newest.history,
    snapshots: snapshots.filter(({ name }) => !others.has(name)),
    ...(choice.kind === 'successor' && {
      warning: warning(
        'existing',
        `the coordinator state predates a restore, recovery or rebuild; using the newer ${historyText(choice.history)}`,
      ),
    }),
  };
}

const statusTexts = {
  current: 'is current according to the coordinator state',
  discarded: 'is discarded data according to the coordinator state',
  unknown: 'is unknown to the coordinator state',
} as const;

function ambiguousFailure(candidates: readonly BucketHistory[], advice: HistoryChoiceAdvice): Failure {
  const commands = candidates.flatMap((history) => {
    const base = history.snapshots.find((each) => !advice.isPast?.(each)) ?? history.snapshots.at(-1);
    return base ? [`${advice.commandFor(`s3:${base.snapshot}`)}   # uses ${nameOf(history)}`] : [];
  });
  return new Failure({
    exit: 'refused',
    what: 'cannot determine which history in the bucket is the current one',
    where: candidates.map(
      (each) =>
        `${historyText(each)} ${statusTexts[each.status]}${each.snapshots.length === 0 ? '; its log has no usable snapshot to start from' : ''}`,
    ),
    cause:
      'the coordinator state or the backups predate a restore, undo, recovery or rebuild, or another cluster uploaded to the same prefix',
    next: [...commands, `${coordinator()} snapshot list`].join('\n'),
  });
}

function nameOf({ incarnationId }: BucketHistory): string {
  return `history ${incarnationId.slice(0, 8)}`;
}

function historyText(history: BucketHistory): string {
  const { first, last } = history;
  return `${nameOf(history)} (revisions ${first.revision} to ${last.revision}, ${localTimeText(first.atMs)} to ${localTimeText(last.atMs)})`;
}
