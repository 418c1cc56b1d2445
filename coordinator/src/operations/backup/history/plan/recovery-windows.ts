/** Joins the recoverable ranges into windows, and selects the snapshots from which a target can be reached. */
import type { RecoverableRange, ReplayTarget } from '@etcd-agent/protocol';

/** `where` is a node name or `s3`. */
export type ArchiveRange = RecoverableRange & { readonly where: string };

export interface RecoveryWindow extends Pick<ArchiveRange, 'where' | 'history' | 'from' | 'until'> {
  /** The argument that selects the window's first snapshot. */
  readonly snapshot: string;
  /** False if a restore has abandoned this history. */
  readonly current: boolean;
}

/** A resolved `--until`. `at` is the requested time in UTC, if a time was requested. */
export interface RecoveryTarget {
  readonly target: ReplayTarget;
  readonly at?: string;
  /** The time at which the revision was last known to be current, up to `at`. */
  readonly resolvedMs?: number | undefined;
}

export function recoveryWindowsOf(
  ranges: readonly ArchiveRange[],
  currentHistory: string | undefined,
): RecoveryWindow[] {
  const windows: RecoveryWindow[] = [];
  for (const { where, history, name, from, until } of ranges.toSorted(
    (a, b) => a.from.revision - b.from.revision,
  )) {
    const at = windows.findIndex(
      (each) => each.where === where && each.history === history && each.until.revision >= from.revision,
    );
    if (at === -1)
      windows.push({
        where,
        history,
        from,
        until,
        snapshot: `${where}:${name}`,
        current: history === currentHistory,
      });
    else if (until.revision >= windows[at]!.until.revision) windows[at] = { ...windows[at]!, until };
  }
  return windows.sort((a, b) => a.where.localeCompare(b.where) || a.from.at.localeCompare(b.from.at));
}

/** A later snapshot with the same revision could have newer users or leases. */
export function rangeStartsByTarget(
  { from }: Pick<RecoverableRange, 'from'>,
  { target, at = from.at }: RecoveryTarget,
): boolean {
  return (
    target === 'end' ||
    from.revision < target.revision ||
    (from.revision === target.revision && from.at <= at)
  );
}

/** `end` never stops at a gap, because the operator would not know that newer writes exist. */
export function rangeReachesTarget(range: RecoverableRange, point: RecoveryTarget): boolean {
  const { target } = point;
  return (
    rangeStartsByTarget(range, point) &&
    (target === 'end' ? range.afterGap === null : range.until.revision >= target.revision)
  );
}

/** Returns the best range of each host, in the order in which to try them. */
export function candidateReplayRanges<T extends ArchiveRange>(
  ranges: readonly T[],
  point: RecoveryTarget,
): T[] {
  return ranges
    .filter((range) => rangeReachesTarget(range, point))
    .sort(
      (a, b) =>
        (point.target === 'end' && b.until.revision - a.until.revision) || b.from.revision - a.from.revision,
    )
    .filter(({ where }, at, all) => all.findIndex((other) => other.where === where) === at);
}

/** The newest revision that any of these archives is known to have seen. */
export function newestRevision(ranges: readonly RecoverableRange[]): number {
  return Math.max(...ranges.map(({ until, afterGap }) => afterGap ?? until.revision));
}
