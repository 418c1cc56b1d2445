/** Explains why a point in time cannot be recovered, and suggests the nearest one that can. */
import { sampleAgeMsMax, type TimeResolution } from '@etcd-agent/etcd';
import { editTopologyAdvice } from '../../../base/advice/refusals.js';
import {
  coordinator,
  rerunCommand,
  rerunCommandWithArgument,
  rerunCommandWithOption,
} from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { localTimeText, type PointInTime } from '../../../base/point-in-time.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { KeyFilter } from '../snapshots/sources/snapshot-source.js';
import type { RecoveryTarget, RecoveryWindow } from './plan/recovery-windows.js';

export interface PointInTimeRequest extends KeyFilter {
  readonly until: PointInTime;
  /** The snapshot to start from. `latest` and `s3:latest` only select where to look. */
  readonly argument: string | undefined;
  /** The option that takes the snapshot, if it is not positional. */
  readonly option?: '--from';
  /** Set if the purpose is to test the archive, so that no earlier replay may be reused. */
  readonly isTest?: boolean;
  /** Set by a dry run, whose suggested command must select the same state later. */
  readonly isRepeatable?: boolean;
  readonly recoveryFile?: string | undefined;
  readonly credentialsFile?: string | undefined;
}

export function commandWithUntil(value: number | 'end', comment: string): string {
  return `${rerunCommandWithOption('--until', String(value))}   # ${comment}`;
}

/** Returns the same command with another snapshot to start from. */
export function commandWithBaseSnapshot({ argument, option }: PointInTimeRequest, snapshot: string): string {
  return argument === undefined
    ? rerunCommand(...(option ? [option] : []), snapshot)
    : rerunCommandWithArgument(argument, snapshot);
}

export function noArchiveFailure(
  { topology }: Cluster,
  what: string,
  where: readonly string[] = [],
): Failure {
  const list = `${coordinator()} snapshot list`;
  return new Failure({
    exit: 'refused',
    what,
    where,
    ...(topology.snapshots?.continuous
      ? {
          cause:
            'the log can be replayed only from a scheduled snapshot that was taken with snapshots.continuous',
          next: list,
        }
      : {
          cause: 'snapshots.continuous is not enabled, so only snapshots reach back beyond a compaction',
          next: `${list}   # then use a snapshot without --until\nif the cluster has lost quorum, its disks may have newer data: ${coordinator()} recover --dry-run   # shows what survives\nfor future restores, ${editTopologyAdvice('set snapshots.continuous: true')}`,
        }),
  });
}

/** @param windows those that were searched */
export function outsideRecoveryWindowFailure(
  { target, at }: RecoveryTarget,
  windows: readonly RecoveryWindow[],
  where: readonly string[] = [],
): Failure {
  const revision = target === 'end' ? Number.POSITIVE_INFINITY : target.revision;
  const before = windows
    .map(({ until }) => until)
    .filter((each) => each.revision < revision)
    .sort((a, b) => b.revision - a.revision)[0];
  const after = windows
    .map(({ from }) => from)
    .filter((each) => each.revision >= revision)
    .sort((a, b) => a.revision - b.revision)[0];
  const position =
    before === undefined
      ? 'before the recovery window'
      : after === undefined
        ? 'after the end of the unbroken log'
        : 'in a gap in the log';
  const subject = at === undefined ? `revision ${revision}` : localTimeText(at);
  return new Failure({
    exit: 'refused',
    what: target === 'end' ? 'the log has a gap, so its end cannot be reached' : `${subject} is ${position}`,
    where: [...windows.map(windowText), ...where],
    next: [
      ...(before
        ? [commandWithUntil(before.revision, `the nearest earlier state, at ${localTimeText(before.at)}`)]
        : []),
      ...(after
        ? [commandWithUntil(after.revision, `the nearest later state, at ${localTimeText(after.at)}`)]
        : []),
      `${coordinator()} snapshot list`,
    ].join('\n'),
  });
}

export function unknownTimeFailure(
  atMs: number,
  resolutions: readonly TimeResolution[],
  where: readonly string[],
): Failure {
  const unknown = resolutions.filter((each) => each.kind === 'unknown');
  const before = unknown.flatMap((each) => each.before ?? []).sort((a, b) => b.atMs - a.atMs)[0];
  const after = unknown.flatMap((each) => each.after ?? []).sort((a, b) => a.atMs - b.atMs)[0];
  const causes = [
    [unknown.length < resolutions.length, 'the clock was set back, so that time occurred twice'],
    [
      before && after,
      `no revision was recorded between ${localTimeText(before?.atMs ?? 0)} and ${localTimeText(after?.atMs ?? 0)}`,
    ],
    [before, `the record of revisions ends at ${localTimeText(before?.atMs ?? 0)}`],
    [after, `the record of revisions begins at ${localTimeText(after?.atMs ?? 0)}`],
    [true, 'no agent with a correct clock has a record of revisions'],
  ] as const;
  return new Failure({
    exit: 'refused',
    what: `cannot determine the revision at ${localTimeText(atMs)}`,
    where,
    cause: causes.find(([applies]) => applies)![1],
    next: [
      ...(before
        ? [commandWithUntil(before.revision, `the nearest earlier state, at ${localTimeText(before.atMs)}`)]
        : []),
      `${coordinator()} data log PREFIX   # lists revisions, which --until also accepts`,
      `${coordinator()} snapshot list`,
    ].join('\n'),
  });
}

/** Returns the command that selects an abandoned history, if that contains the target. */
export function abandonedHistoryAdvice(
  request: PointInTimeRequest,
  windows: readonly RecoveryWindow[],
): string[] {
  const { until, argument = 'latest' } = request;
  const found = windows.findLast(({ current, from, until: last }) => {
    if (current || until.kind === 'end') return false;
    return until.kind === 'time'
      ? Date.parse(from.at) <= until.atMs && until.atMs <= Date.parse(last.at)
      : from.revision <= until.revision && until.revision <= last.revision;
  });
  if (found === undefined || !['latest', 's3:latest'].includes(argument)) return [];
  return [`${commandWithBaseSnapshot(request, found.snapshot)}   # uses the data from before a restore`];
}

/** Puts more suggestions before those of a Failure. */
export function withAdvice(error: unknown, lines: readonly string[]): unknown {
  if (!(error instanceof Failure) || lines.length === 0) return error;
  return new Failure(
    { ...error.parts, next: [...lines, error.parts.next ?? []].flat().join('\n') },
    { cause: error },
  );
}

function windowText({ where, from, until }: RecoveryWindow): string {
  return `${where} has revisions ${from.revision} to ${until.revision} (${formatWindowStart({ from, until })} to ${localTimeText(until.at)})`;
}

/** A time can resolve early, so the first one that is certainly inside a window is later than its snapshot. */
export function formatWindowStart({ from, until }: Pick<RecoveryWindow, 'from' | 'until'>): string {
  return localTimeText(Math.min(Date.parse(from.at) + sampleAgeMsMax, Date.parse(until.at)));
}
