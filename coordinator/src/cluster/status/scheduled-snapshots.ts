/** Summarizes scheduled snapshots for `status`. This module has no side effects. */
import type { PeerView } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import { ageText, parseDuration } from '../../base/durations.js';
import type { SnapshotSettings } from '../../store/topology/snapshot-settings.js';

export interface ScheduledSnapshots {
  /** The snapshot interval configured in the topology, or null if scheduled snapshots are disabled. */
  readonly every: string | null;
  /** The latest verified snapshot on any reachable agent. */
  readonly newest: { readonly node: string; readonly ageMs: number } | null;
  readonly overdue: boolean;
}

/** A scheduled snapshot is overdue once this many snapshot intervals have passed without any agent taking one. */
const overduePeriods = 2;

export function scheduledSnapshots(
  settings: SnapshotSettings,
  views: readonly PeerView[],
): ScheduledSnapshots {
  const every = settings?.every ?? null;
  const newest = views
    .flatMap(({ node, snapshotAgeMs }) =>
      typeof snapshotAgeMs === 'number' ? [{ node, ageMs: snapshotAgeMs }] : [],
    )
    .reduce<{ node: string; ageMs: number } | null>(
      (a, b) => (a === null || b.ageMs < a.ageMs ? b : a),
      null,
    );
  const periodMs = every === null ? undefined : parseDuration(every);
  return {
    every,
    newest,
    overdue: periodMs !== undefined && newest !== null && newest.ageMs > overduePeriods * periodMs,
  };
}

export function scheduledLine({ every, newest, overdue }: ScheduledSnapshots): string {
  const age = newest === null ? 'none yet' : `the newest is ${ageText(newest.ageMs)} old (${newest.node})`;
  if (every === null)
    return `snapshots: not scheduled (the topology has no snapshots section)${newest === null ? '' : `; ${age}`}`;
  return `snapshots: every ${every}; ${age}${overdue ? `; OVERDUE: run ${coordinator()} snapshot list for details` : ''}`;
}
