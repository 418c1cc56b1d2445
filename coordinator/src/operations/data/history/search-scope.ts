/** Decides how much of the archive `data log` searches. Each snapshot that the search passes costs a replay. */
import { sampleAgeMsMax } from '@etcd-agent/etcd';
import type { KeyChangeLog } from '@etcd-agent/protocol';
import type { PointInTime } from '../../../base/point-in-time.js';
import type { ArchiveRange } from '../../backup/history/plan/recovery-windows.js';

/** Without `--since`, the search covers at least this period. */
const recentMs = 3_600_000;

export interface SearchPeriod {
  readonly since: PointInTime | undefined;
  readonly until: PointInTime | undefined;
}

/** A replay of a larger snapshot takes seconds to minutes. */
export const quickReplayBytesMax = 128 * 1024 ** 2;

/** Whether the log has deletes, and none of them can be the end of a mass delete that a compaction has cut. */
export function hasCompleteDeletions({
  changes,
  historyAfter,
}: { readonly changes: Readonly<KeyChangeLog['changes']> } & Pick<KeyChangeLog, 'historyAfter'>): boolean {
  const oldest = changes.find(({ operation }) => operation === 'delete');
  return Date.parse(oldest?.at ?? '') - Date.parse(historyAfter?.at ?? '') > sampleAgeMsMax;
}

export function defaultSearchStartMs({ until }: SearchPeriod, nowMs: number): number {
  return (until?.kind === 'time' ? until.atMs : nowMs) - recentMs;
}

/**
 * Returns the snapshot at which a search without `--since` stops, or undefined if it covers the whole archive.
 * @param ranges of one history on one host
 * @param revision the newest one that must be read from the archive
 */
export function defaultSearchBaseSnapshot(
  ranges: readonly ArchiveRange[],
  revision: number,
  startMs: number,
): ArchiveRange['from'] | undefined {
  return ranges
    .map(({ from }) => from)
    .sort((a, b) => a.revision - b.revision)
    .slice(1)
    .findLast((from) => from.revision < revision && Date.parse(from.at) <= startMs);
}

/** Returns the last range of each abandoned history that overlaps the period, newest first. */
export function abandonedHistories(
  ranges: readonly ArchiveRange[],
  current: string | undefined,
  { since, until }: SearchPeriod,
): ArchiveRange[] {
  return ranges
    .filter(({ history }) => history !== current)
    .filter((range) => since === undefined || compare(range.until, since) >= 0)
    .filter((range) => until === undefined || compare(range.from, until) <= 0)
    .sort((a, b) => b.until.at.localeCompare(a.until.at))
    .filter(({ history }, at, all) => all.findIndex((other) => other.history === history) === at);
}

function compare({ revision, at }: ArchiveRange['from'], moment: PointInTime): number {
  if (moment.kind === 'end') return -1;
  return moment.kind === 'time' ? Date.parse(at) - moment.atMs : revision - moment.revision;
}
