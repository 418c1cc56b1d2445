/** Orders and ages a host's snapshots without trusting their dates, which a wrong clock may have written. */
import {
  isFutureTimestamp,
  revisionFromSnapshotName,
  type SnapshotPolicy,
  type StoredSnapshot,
  snapshotsToPrune,
} from '@etcd-agent/protocol';
import type { SnapshotMark } from './snapshot-marks.js';

/** The hosts take turns, so each skips several intervals. A longer gap is an outage or a clock step. */
const gapIntervalsMax = 10;

/** Sorts oldest first. Revisions give the order since the last restore, and only dates are comparable before it. */
export function inCreationOrder(
  stored: readonly StoredSnapshot[],
  isDiscarded: (at: string) => boolean,
  nowMs: number,
): StoredSnapshot[] {
  const positionOf = (snapshot: StoredSnapshot): number => {
    if (snapshot.origin === 'received') return Number.MAX_VALUE;
    return isDiscarded(snapshot.at) ? -1 : revisionFromSnapshotName(snapshot.name);
  };
  const timeOf = ({ at }: StoredSnapshot): number => (isFutureTimestamp(at, nowMs) ? 0 : Date.parse(at));
  return stored.toSorted((a, b) => positionOf(a) - positionOf(b) || timeOf(a) - timeOf(b));
}

/** Adds up the gaps between the snapshots and caps each, so that one clock step cannot expire all of them. */
export function snapshotAges(
  ordered: readonly Pick<StoredSnapshot, 'at'>[],
  everyMs: number,
  nowMs: number,
): number[] {
  const ages: number[] = [];
  let laterMs = nowMs;
  for (const { at } of ordered.toReversed()) {
    const gapMs = Math.min(Math.max(1, laterMs - Date.parse(at)), gapIntervalsMax * everyMs);
    ages.unshift((ages[0] ?? 0) + gapMs);
    laterMs = Date.parse(at);
  }
  return ages;
}

/** Applies `keep` and `maxAge` to snapshots that are in creation order. */
export function expiredSnapshots(
  ordered: readonly StoredSnapshot[],
  policy: SnapshotPolicy,
  nowMs: number,
): StoredSnapshot[] {
  const ages = snapshotAges(ordered, policy.everyMs, nowMs);
  const redated = ordered.map((snapshot, index) => ({
    snapshot,
    verified: snapshot.verified,
    at: new Date(nowMs - ages[index]!).toISOString(),
  }));
  return snapshotsToPrune(redated, policy, nowMs).map(({ snapshot }) => snapshot);
}

/** Returns the last verified scheduled snapshot up to each of the times. */
export function lastTakenBy(ordered: readonly StoredSnapshot[], times: readonly string[]): StoredSnapshot[] {
  const backups = ordered.filter(({ origin, verified }) => origin === 'scheduled' && verified !== null);
  return times.flatMap((time) => backups.findLast(({ at }) => at <= time) ?? []);
}

/**
 * Selects the wrong and damaged snapshots to delete. Each stays for as long as a good one would, without counting toward
 * `keep`. If a member keeps delivering bad data, only the first and the last of those snapshots stay.
 * @param marks by snapshot name
 */
export function expiredDefectiveSnapshots(
  ordered: readonly StoredSnapshot[],
  marks: ReadonlyMap<string, Pick<SnapshotMark, 'wasVerified'>>,
  { everyMs, keep, maxAgeMs }: SnapshotPolicy,
  nowMs: number,
): StoredSnapshot[] {
  const ages = snapshotAges(ordered, everyMs, nowMs);
  const repeated = ordered.filter(({ name }) => marks.get(name)?.wasVerified === false).slice(1, -1);
  return ordered.filter((snapshot, at) => {
    if (!marks.has(snapshot.name)) return false;
    const successors = ordered.slice(at).filter(({ verified }) => verified !== null).length;
    return repeated.includes(snapshot) || successors >= (ages[at]! > maxAgeMs ? 1 : keep);
  });
}

/**
 * Returns the dates of the snapshots that are ahead of one that was just taken. They belong to another cluster, or precede
 * a restore that this agent has no record of, and would otherwise count as the newest for good.
 */
export function snapshotsAheadOf(scheduled: readonly StoredSnapshot[], taken: StoredSnapshot): string[] {
  return scheduled
    .filter((each) => revisionFromSnapshotName(each.name) > revisionFromSnapshotName(taken.name))
    .map(({ at }) => at);
}
