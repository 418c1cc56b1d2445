/** Summarizes scheduled snapshots for `status`. This module has no side effects. */
import { type AgentEvent, isBackupOverdue, type PeerView, thresholds } from '@etcd-agent/protocol';
import { ageText, parseDuration } from '../../../base/durations.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { SnapshotSettings } from '../../../store/topology/schema/snapshot-settings.js';

export interface SnapshotScheduleStatus {
  /** The snapshot interval configured in the topology, or null if scheduled snapshots are disabled. */
  readonly every: string | null;
  /** The latest verified snapshot on any reachable agent. */
  readonly newest: { readonly node: string; readonly ageMs: number } | null;
  /** True if no snapshot has succeeded within the grace period. This makes the cluster degraded. */
  readonly overdue: boolean;
  /** Set if no snapshot has followed the last restore, undo or recovery. See `isFirstBackupOverdue`. */
  readonly noneSinceRestore?: true;
  /** Each agent's latest reason for not taking a snapshot. Empty unless snapshots are overdue. */
  readonly failures: readonly { readonly node: string; readonly message: string }[];
}

/** An event of the snapshot scheduler. Its age is measured on the agent's clock, so clock skew does not affect it. */
export interface SnapshotScheduleEvent extends Pick<AgentEvent, 'kind' | 'message'> {
  readonly ageMs: number;
}

/** Shows how long the schedule has been in effect. An agent restart resets none of these values. */
export interface SnapshotScheduleHistory {
  /** The time since the topology or the cluster record last changed. */
  readonly unchangedMs: number;
  /** False if an agent did not respond. That agent may have a newer snapshot. */
  readonly isComplete: boolean;
  /** See `isRestored`. */
  readonly isRestored?: boolean;
  /** Each agent's events, oldest first. */
  readonly agents: readonly { readonly node: string; readonly events: readonly SnapshotScheduleEvent[] }[];
}

type Views = readonly Pick<PeerView, 'node' | 'snapshotAgeMs'>[];

/** Returns how long the cluster may go without a successful snapshot. The limit is infinite without a schedule. */
export function snapshotGraceMs(settings: SnapshotSettings): number {
  return settings === undefined
    ? Number.POSITIVE_INFINITY
    : thresholds.backup.graceIntervals * parseDuration(settings.every)!;
}

/** Whether a restore, an undo or a recovery has ever replaced the cluster's data. */
export function wasClusterRestored(record: ClusterRecord): boolean {
  return record.previous.length > 0;
}

/** Whether the agent missed a restore, so that all of its snapshots predate it. */
export function agentMissedRestore(
  view: Pick<PeerView, 'bootstrapId'>,
  record: ClusterRecord | undefined,
): boolean {
  return record?.previous.some(({ bootstrapId }) => bootstrapId === view.bootstrapId) === true;
}

export const noSnapshotSinceRestoreText = 'none since the last restore, undo or recovery';

/** Enough to take, test and compare a snapshot of several gigabytes. */
const firstBackupMsMax = 15 * 60_000;

/** The agents take a snapshot right after a restore. No earlier one has the current data, so one failure is enough. */
export function isFirstBackupOverdue(
  settings: SnapshotSettings,
  unchangedMs: number,
  hasFailed: boolean,
): boolean {
  return hasFailed || unchangedMs > Math.min(firstBackupMsMax, snapshotGraceMs(settings));
}

export function newestSnapshot(views: Views): SnapshotScheduleStatus['newest'] {
  const ages = views.flatMap(({ node, snapshotAgeMs }) =>
    typeof snapshotAgeMs === 'number' ? [{ node, ageMs: snapshotAgeMs }] : [],
  );
  return ages.sort((a, b) => a.ageMs - b.ageMs)[0] ?? null;
}

/** The events show how long an agent has been trying, which keeps a failure visible when an unrelated setting changes. */
export function scheduledSnapshots(
  settings: SnapshotSettings,
  views: Views,
  history: SnapshotScheduleHistory | undefined,
): SnapshotScheduleStatus {
  const newest = newestSnapshot(views);
  const onTime = { every: settings?.every ?? null, newest, overdue: false, failures: [] };
  const graceMs = snapshotGraceMs(settings);
  const newestMs = newest?.ageMs ?? Number.POSITIVE_INFINITY;
  if (history === undefined || newestMs <= graceMs) return onTime;
  const attempts = history.agents.map(({ node, events }) => ({
    node,
    events: events
      .slice(events.findLastIndex(({ kind }) => kind === 'done') + 1)
      .filter(({ ageMs }) => ageMs < newestMs),
  }));
  const failingMs = Math.max(0, ...attempts.flatMap(({ events }) => events.map(({ ageMs }) => ageMs)));
  const noneSinceRestore = newest === null && history.isRestored === true && history.isComplete;
  // The restore itself makes a running snapshot fail, so earlier events do not count.
  const hasFailed = attempts.some(({ events }) =>
    events.some((event) => isSetback(event) && event.ageMs < history.unchangedMs),
  );
  const hasFailedAttempt = attempts.some(({ events }) => events.some(({ kind }) => kind === 'failed'));
  const overdue = noneSinceRestore
    ? isFirstBackupOverdue(settings, history.unchangedMs, hasFailed)
    : isBackupOverdue({ ...history, graceMs, newestMs, failingMs, hasFailedAttempt });
  const status = { ...onTime, overdue, ...(noneSinceRestore ? { noneSinceRestore } : {}) };
  if (!overdue) return status;
  const failures = attempts.flatMap(({ node, events }) => {
    const last = events.findLast(isSetback);
    return last === undefined ? [] : [{ node, message: last.message }];
  });
  return { ...status, failures };
}

function isSetback({ kind }: SnapshotScheduleEvent): boolean {
  return kind === 'failed' || kind === 'waiting';
}

/** `isComplete` is false if an agent did not respond. That agent may have a snapshot. */
export function noSnapshotText(isComplete: boolean): string {
  return isComplete ? 'none yet' : 'the newest is unknown, because not all agents respond';
}

/** @param isReplacingData true during an unfinished restore, undo or recovery, when no stored snapshot counts */
export function scheduledSnapshotLines(
  { every, newest, overdue, noneSinceRestore }: SnapshotScheduleStatus,
  isComplete: boolean,
  isReplacingData: boolean,
): string[] {
  if (every !== null && newest === null && isReplacingData)
    return [`snapshots: every ${every}; postponed until the operation has finished`];
  const age =
    newest === null
      ? noSnapshotText(isComplete)
      : `the newest is ${ageText(newest.ageMs)} old (${newest.node})`;
  if (every === null)
    return [
      `snapshots: not scheduled (the topology has no snapshots section)${newest === null ? '' : `; ${age}`}`,
    ];
  return [
    `snapshots: every ${every}; ${noneSinceRestore ? noSnapshotSinceRestoreText : age}${overdue ? '; OVERDUE' : ''}`,
  ];
}
