/** Selects the snapshot and the segments in the bucket that lead to a point in time. */

import {
  resolveTimeToRevision,
  type SegmentName,
  sampleAgeMsMax,
  segmentAtTime,
  type TimeResolution,
} from '@etcd-agent/etcd';
import type { RemoteSnapshot } from '@etcd-agent/offsite';
import { formatDuration } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import { Failure } from '../../../base/failure.js';
import { localTimeText } from '../../../base/point-in-time.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { type LatestHistory, latestHistory } from '../snapshots/sources/latest-history.js';
import { isUsableUpload, predatesRestoreText } from '../snapshots/sources/plan/remote-snapshot.js';
import type { BucketBaseSnapshot, BucketLogArchive, RemoteLogSegment } from './bucket-log.js';
import {
  abandonedHistoryAdvice,
  commandWithBaseSnapshot,
  commandWithUntil,
  noArchiveFailure,
  outsideRecoveryWindowFailure,
  type PointInTimeRequest,
  withAdvice,
} from './failures.js';
import { latestBranchAfter } from './latest-branch.js';
import { isAbandoned } from './log-forks.js';
import { recoveryPointLateness } from './plan/lateness.js';
import {
  type ArchiveRange,
  type RecoveryTarget,
  rangeReachesTarget,
  rangeStartsByTarget,
  recoveryWindowsOf,
} from './plan/recovery-windows.js';
import {
  clockSkewMsMax,
  currentHistoryId,
  recoveryTargetAtRevision,
  recoveryTargetAtTime,
} from './resolve-recovery-target.js';

/** If no segment reached the bucket sooner than this after its last sample, the uploader's clock may be behind. */
const uploadMsMax = 60_000;
const forkWarning = warning(
  'existing',
  'the log in the bucket has forked, because the cluster once lost committed writes; they are not restored',
);

export interface ReplaySource {
  readonly base: BucketBaseSnapshot;
  readonly chain: readonly RemoteLogSegment[];
  readonly point: RecoveryTarget;
  /** Doubts about the history or the point, which the plan must show. */
  readonly warnings?: readonly Warning[];
}

export type LogSegmentReader = (
  source: Omit<ReplaySource, 'point'>,
  segment: RemoteLogSegment,
  signal?: AbortSignal,
) => ReturnType<BucketLogArchive['read']>;

export interface BucketSearch {
  readonly log: BucketLogArchive;
  readonly read: LogSegmentReader;
  /** Newest first. */
  readonly snapshots: readonly RemoteSnapshot[];
  readonly request: PointInTimeRequest;
}

export async function findReplaySource(
  cluster: Cluster,
  search: BucketSearch,
  snapshotName: string,
): Promise<ReplaySource> {
  const { log, read, request } = search;
  const { until } = request;
  const snapshots = search.snapshots.filter(({ name }) => snapshotName === 'latest' || name === snapshotName);
  const isPast = ({ atMs, revision }: Pick<SegmentName, 'atMs' | 'revision'>) =>
    until.kind === 'time' ? atMs > until.atMs : until.kind === 'revision' && revision > until.revision;
  const commandFor = (snapshot: string) => commandWithBaseSnapshot(request, snapshot);
  const latest =
    snapshotName === 'latest'
      ? await latestHistory(cluster, log.bucket, snapshots, { commandFor, isPast })
      : undefined;
  const current = latest?.history ?? (await currentHistoryId(cluster));
  const isSelected = ({ history }: { history: string }) => snapshotName !== 'latest' || history === current;
  const warnings = latest?.warning === undefined ? [] : [latest.warning];
  let point = until.kind === 'time' ? undefined : recoveryTargetAtRevision(until);
  for (const snapshot of snapshots.filter(
    ({ takenAt, revision }) => !isPast({ atMs: Date.parse(takenAt), revision }),
  )) {
    const base = await log.baseOf(snapshot);
    if (base === undefined || !isSelected(base)) continue;
    const { chain, range, forks } = await latestBranchAfter(base, {
      ...search,
      read: (segment) => read({ base, chain: [] }, segment),
      isEnough: (segment) => segment.last >= base.index && isPast(segment),
    });
    if (isAbandoned(forks, base.index, snapshot.modifiedAt)) continue;
    if (forks.length > 0 && !warnings.includes(forkWarning)) warnings.push(forkWarning);
    if (until.kind === 'time')
      point ??= pointInGap(range, until.atMs) ?? (await resolveInChain({ base, chain }, read, until.atMs));
    if (!rangeStartsByTarget(base, point!)) continue;
    const { target } = point!;
    // A segment's name can understate its revision, so a position is located by its index.
    const index = until.kind === 'revision' && target !== 'end' ? target.index : 0;
    if (index > 0 && base.index > index) continue;
    const endsAtIndex = chain.some(({ last }) => last === index);
    if (!endsAtIndex && !rangeReachesTarget(range, point!)) break;
    if (target === 'end') {
      // A snapshot of a lost branch can have a higher revision without being newer.
      const later = snapshots.filter(
        ({ modifiedAt }) => !isAbandoned(forks, Number.POSITIVE_INFINITY, modifiedAt),
      );
      await refuseOutdatedEnd(log, later, range);
      return { base, chain, point: { target, resolvedMs: Date.parse(range.until.at) }, warnings };
    }
    const needed = [{ ...base.from, last: base.index }, ...chain].findIndex(
      ({ revision, last }) =>
        revision > target.revision || (revision === target.revision && last >= target.index),
    );
    const source = { base, chain: needed === -1 ? chain : chain.slice(0, needed), point: point! };
    if (until.kind === 'time') warnings.push(...(await clockWarnings(source, snapshot, read, until.atMs)));
    return { ...source, warnings };
  }
  const all = recoveryWindowsOf(await log.ranges(snapshots), current);
  const windows = all.filter(isSelected);
  if (until.kind === 'end' && windows.length === 0) await refuseOtherHistory(search, latest);
  point ??= {
    target: { revision: 0, index: 0 },
    ...(until.kind === 'time' && { at: new Date(until.atMs).toISOString() }),
  };
  throw withAdvice(
    windows.length === 0
      ? noArchiveFailure(cluster, `the bucket has no archived log that continues s3:${snapshotName}`)
      : outsideRecoveryWindowFailure(point, windows),
    abandonedHistoryAdvice(request, all),
  );
}

/** The advice if `base` is damaged. A snapshot of another history would restore other data. */
export async function olderBaseSnapshotAdvice(
  { log, snapshots, request }: BucketSearch,
  base: BucketBaseSnapshot,
): Promise<{ next: string }> {
  const previous = snapshots
    .slice(snapshots.findIndex(({ name }) => name === base.name) + 1)
    .find(isUsableUpload);
  const older = previous && (await log.baseOf(previous));
  return older?.history === base.history
    ? {
        next: `${commandWithBaseSnapshot(request, `s3:${older.name}`)}   # replays from the previous snapshot`,
      }
    : { next: `${coordinator()} snapshot list` };
}

/** Names the newest snapshot if the current history has none. */
async function refuseOtherHistory(
  { log, request }: BucketSearch,
  latest: LatestHistory | undefined,
): Promise<void> {
  const newest = latest?.snapshots.find(isUsableUpload);
  const base = newest && (await log.baseOf(newest));
  if (base === undefined || base.history === latest?.history) return;
  throw new Failure({
    exit: 'refused',
    what: `s3:${base.name} ${predatesRestoreText}`,
    ...refusalAdvice.latestPredatesRestore({ command: commandWithBaseSnapshot(request, `s3:${base.name}`) }),
  });
}

/** The log stays in the bucket after archiving is disabled, and its end is then older than the newest snapshot. */
async function refuseOutdatedEnd(
  log: BucketLogArchive,
  snapshots: readonly RemoteSnapshot[],
  { history, until }: ArchiveRange,
): Promise<void> {
  for (const snapshot of snapshots.filter(({ revision }) => revision > until.revision))
    if ((await log.describe(snapshot))?.history === history)
      throw new Failure({
        exit: 'refused',
        what: `the log in the bucket ends at revision ${until.revision}, but s3:${snapshot.name} is newer`,
        cause: snapshot.defective
          ? 'that snapshot is wrong or damaged'
          : 'snapshots.continuous was probably disabled before that snapshot',
        next: [
          ...(snapshot.defective ? [] : [`for the newest data, use s3:${snapshot.name} without --until`]),
          commandWithUntil(until.revision, 'the end of the log'),
        ].join('\n'),
      });
}

/** The revision at a time beyond a gap is unknown, so the first unreachable one stands for it. */
function pointInGap({ until, afterGap }: ArchiveRange, atMs: number): RecoveryTarget | undefined {
  if (afterGap === null || atMs <= Date.parse(until.at) + sampleAgeMsMax) return undefined;
  return { target: { revision: until.revision + 1, index: 0 }, at: new Date(atMs).toISOString() };
}

async function resolveInChain(
  source: Omit<ReplaySource, 'point'>,
  read: LogSegmentReader,
  atMs: number,
): Promise<RecoveryTarget> {
  const {
    base: { from, index },
    chain,
  } = source;
  const segment = segmentAtTime(chain, atMs);
  const before = { atMs: Date.parse(from.at), revision: from.revision, minIndex: index, maxIndex: index };
  const resolveIn = async (each: RemoteLogSegment | undefined): Promise<TimeResolution> =>
    each
      ? resolveTimeToRevision((await read(source, each)).samples, atMs)
      : { kind: 'unknown', before, after: null };
  const resolutions = [await resolveIn(segment)];
  // After a handover, a segment does not repeat its predecessor's last sample, because another host took that.
  if (segment && resolutions[0]!.kind === 'unknown')
    resolutions.push(await resolveIn(chain[chain.indexOf(segment) - 1]));
  const point = recoveryTargetAtTime(atMs, resolutions, []);
  const delayMs = chain.reduce(
    (min, each) => Math.min(min, Date.parse(each.modifiedAt) - each.atMs),
    Number.POSITIVE_INFINITY,
  );
  // The bucket rounds its times down to the second.
  if (delayMs >= -clockSkewMsMax - 1_000 && delayMs <= uploadMsMax) return point;
  throw new Failure({
    exit: 'refused',
    what: `cannot determine the revision at ${localTimeText(atMs)}`,
    cause: `the log is dated ${formatDuration(Math.abs(delayMs))} ${delayMs < 0 ? 'after' : 'before'} its upload, so the host's clock may have been wrong`,
    next: commandWithUntil(
      point.target === 'end' ? 'end' : point.target.revision,
      "the revision at that time by the host's clock",
    ),
  });
}

/** Warns unless the bucket's own timestamps prove that the point is not after the requested time. */
async function clockWarnings(
  source: ReplaySource,
  snapshot: RemoteSnapshot,
  read: LogSegmentReader,
  atMs: number,
): Promise<Warning[]> {
  const { base, chain, point } = source;
  const { target, resolvedMs = atMs } = point;
  const uploads = [{ ...snapshot, atMs: Date.parse(base.from.at) }, ...chain].map((each) => ({
    ...each,
    uploadedMs: Date.parse(each.modifiedAt),
  }));
  // After an idle period, the last segment only shows that nothing had changed.
  if (target !== 'end' && uploads.at(-2)?.revision === target.revision) {
    const { entries } = await read(source, chain.at(-1)!);
    const lastIndex = chain.at(-2)?.last ?? base.index;
    if (!entries.some(({ index }) => index > lastIndex && index <= target.index)) uploads.pop();
  }
  const lateness = recoveryPointLateness(uploads, resolvedMs, atMs);
  if (lateness === undefined) return [];
  const { lateMsMax, safeRevision } = lateness;
  const advice =
    safeRevision === undefined
      ? 'use a time that much earlier'
      : commandWithUntil(safeRevision, 'was in the bucket by then');
  return [
    warning(
      'unknown',
      `if the uploading host's clock was behind, this state may include writes from up to ${Math.ceil(lateMsMax / 1_000)} s after ${localTimeText(atMs)}; to exclude them: ${advice}`,
    ),
  ];
}
