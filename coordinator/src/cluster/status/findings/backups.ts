/** Problems with scheduled snapshots, their uploads and the log archive. */

import {
  type Action,
  adviceMarginBytes,
  commandAction,
  formatBytes,
  isArchiveUnrestorable,
  problemOf,
  taskAction,
  thresholds,
  waitAction,
} from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { ageText } from '../../../base/durations.js';
import type { LogArchiveStatus } from '../backups/archived-log.js';
import type { DiskBudgetRow } from '../backups/disk-budgets.js';
import { noSnapshotSinceRestoreText } from '../backups/scheduled-snapshots.js';
import type { UploadedSnapshots } from '../backups/uploaded-snapshots.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { coordinatorAction } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

const losesMore = 'A restore would lose more writes than planned';

/** A node can save backups only if its member serves and its snapshot directory works. Each has its own problem. */
export function findBackupProblems(summary: ClusterSummary): ClusterProblem[] {
  const able = summary.nodes
    .filter(({ serves, waits }) => serves && !waits.some(({ rule }) => backupBlockers.includes(rule)))
    .map(({ name }) => name);
  if (able.length === 0) return [];
  const full = summary.diskBudgets.filter((budget) => lacksSpaceForSnapshot(budget, summary));
  // Unlike the grace period of an overdue snapshot, this does not start over when the topology changes.
  const isBlocked = able.every((name) => full.some(({ node }) => node === name));
  return [
    ...findNoSpaceForSnapshot(full, isBlocked),
    ...findOverdueSnapshots(summary, full).filter(({ id }) => !isBlocked || id !== 'snapshotPending'),
    ...findFailingUploads(summary),
    ...findArchiveProblems(summary, able),
    ...findShortRetention(summary),
  ];
}

const backupBlockers = ['snapshotDirUnavailable', 'diskStalled', 'rejoinDataGone', 'resumeRepair'];

function findOverdueSnapshots(
  { snapshots: { overdue, newest, noneSinceRestore, failures } }: ClusterSummary,
  full: readonly DiskBudgetRow[],
): ClusterProblem[] {
  const wait = waitAction('the agents take one as soon as they can');
  if (!overdue) {
    const consequence = 'The older snapshots have the previous data';
    return noneSinceRestore
      ? [
          problemOf('snapshotPending', {
            severity: 'note',
            cause: 'the first snapshot after the restore, undo or recovery is in progress',
            consequence,
            actions: [wait],
          }),
        ]
      : [];
  }
  const nodes = failures.map(({ node }) => node);
  const short = nodes.filter((name) => full.some(({ node }) => node === name));
  const failing = nodes.filter((node) => !short.includes(node));
  // The amount in an agent's event is older than the one in `retentionShort`, and covers only one snapshot.
  const details = failures.map(({ node, message }) =>
    short.includes(node) ? `${node}: there is no disk space for the next snapshot` : `${node}: ${message}`,
  );
  const addSpace = taskAction(short, 'add the missing disk space; the agents then retry');
  const fix =
    nodes.length === 0 ? unblockSnapshot() : taskAction(failing, 'fix that error; the agents then retry');
  const period =
    newest === null && failures.length > 0 ? 'yet' : `for ${thresholds.backup.graceIntervals} intervals`;
  return [
    problemOf('snapshotsOverdue', {
      nodes,
      severity: 'warning',
      cause: `scheduled snapshots are overdue: ${noneSinceRestore ? noSnapshotSinceRestoreText : `no snapshot has succeeded ${period}`}`,
      detail: details.join('\n'),
      consequence: losesMore,
      actions: short.length === 0 ? [fix] : [addSpace, ...(failing.length === 0 ? [] : [fix])],
    }),
  ];
}

function findFailingUploads({ snapshots, uploads }: ClusterSummary): ClusterProblem[] {
  if (uploads === null) return [];
  const { failures, unconfigured, overdue } = uploads;
  // Without a recent snapshot, there is nothing to upload.
  if (failures.length + unconfigured.length === 0 && (!overdue || snapshots.overdue)) return [];
  const details = [
    ...failures.map(({ node, forMs, message }) => `${node}: failing for ${ageText(forMs)}: ${message}`),
    ...new Set(failures.map(({ likelyCause }) => likelyCause)),
    ...(unconfigured.length === 0
      ? []
      : [`${unconfigured.join(', ')}: the current S3 credentials or encryption keys have not been received`]),
  ];
  return [
    problemOf('uploadsFailing', {
      nodes: [...new Set([...failures.map(({ node }) => node), ...unconfigured])],
      severity: overdue ? 'warning' : 'note',
      cause: `snapshot uploads are ${overdue ? 'overdue' : 'failing'}`,
      detail: details.join('\n'),
      consequence: 'New backups exist only on the hosts',
      actions: [uploadAction(uploads)],
    }),
  ];
}

function uploadAction({ failures, unconfigured }: UploadedSnapshots): Action {
  if (failures.some(({ kind }) => kind === 'wrongCredentials'))
    return taskAction([], 'correct the S3 credentials file, then run', suggestedApplyCommand());
  if (unconfigured.length > 0)
    return commandAction(suggestedApplyCommand(), 'sends the S3 credentials to the agents');
  return failures.length > 0
    ? retryUpload()
    : coordinatorAction('snapshot upload', 'takes and uploads a snapshot now');
}

function unblockSnapshot(): Action {
  return taskAction([], 'fix what the next snapshot is waiting for', `${coordinator()} snapshot list`);
}

function retryUpload(): Action {
  return taskAction([], 'fix that error, then run', `${coordinator()} snapshot upload`);
}

/** A problem is listed even before the lag exceeds its limit. */
function findArchiveProblems({ archive }: ClusterSummary, able: readonly string[]): ClusterProblem[] {
  const affected =
    archive?.nodes.filter(
      ({ node, degraded, problem }) => able.includes(node) && (degraded || problem !== null),
    ) ?? [];
  if (affected.length === 0) return [];
  const isDegraded = affected.some(({ degraded }) => degraded);
  const details = affected.map(
    ({ node, lagMs, problem }) =>
      `${node}: ${isArchiveUnrestorable(problem) ? 'cannot be restored' : `${ageText(lagMs)} behind`}${problem ? `: ${problem.text}` : ''}`,
  );
  return [
    problemOf('archiveDegraded', {
      nodes: affected.map(({ node }) => node),
      severity: isDegraded ? 'warning' : 'note',
      cause: `the log archive is ${isDegraded ? 'degraded' : 'behind'}`,
      detail: details.join('\n'),
      consequence: losesMore,
      actions: [isDegraded ? archiveAction(affected) : waitAction('the agent retries every few seconds')],
    }),
  ];
}

function archiveAction(affected: LogArchiveStatus['nodes']): Action {
  const kind = affected[0]?.problem?.kind;
  const hosts = affected.map(({ node }) => node);
  if (kind === 'upload') return retryUpload();
  if (kind === 'noBase') return unblockSnapshot();
  if (kind === 'replay')
    return coordinatorAction('snapshot save --verify', 'takes a backup that does not depend on the archive');
  if (kind === 'archive')
    return taskAction(
      hosts,
      'fix that error; if the archive lacks space, free disk space or lower snapshots.minFreeBytes',
    );
  return taskAction(hosts, 'reduce the disk and CPU load', 'vmstat 1 5');
}

/** For a few seconds after an apply, an agent's figures still include the previous `minFreeBytes`. */
function lacksSpaceForSnapshot({ shortRetention }: DiskBudgetRow, { facts }: ClusterSummary): boolean {
  const settings = facts.cluster.topology.snapshots;
  const next = shortRetention?.next;
  if (settings === undefined || next === undefined) return false;
  return next.missingBytes > next.minFreeBytes - settings.minFreeBytes;
}

/** A lower `snapshots.keep` cannot help these nodes. */
function findNoSpaceForSnapshot(full: readonly DiskBudgetRow[], isBlocked: boolean): ClusterProblem[] {
  const short = full.flatMap(({ node, shortRetention }) =>
    shortRetention?.next ? { node, directory: shortRetention.directory, ...shortRetention.next } : [],
  );
  if (short.length === 0) return [];
  const nodes = short.map(({ node }) => node);
  const details = short.map(
    ({ node, directory, missingBytes, minFreeBytes }) =>
      `${node} needs ${formatBytes(missingBytes + adviceMarginBytes)} more in ${directory}; snapshots.minFreeBytes reserves ${formatBytes(minFreeBytes)}`,
  );
  const isReserved = (marginBytes: number) =>
    short.every(({ missingBytes, minFreeBytes }) => missingBytes + marginBytes <= minFreeBytes);
  const lowering = isReserved(adviceMarginBytes) ? 'by as much' : 'to 0';
  const alternative = isReserved(0) ? `, or lower snapshots.minFreeBytes ${lowering}` : '';
  return [
    problemOf('retentionShort', {
      nodes,
      severity: isBlocked ? 'warning' : 'note',
      cause: 'there is no disk space for the next snapshot',
      detail: details.join('\n'),
      consequence: isBlocked ? losesMore : 'Only the other nodes take snapshots',
      actions: [taskAction(nodes, `add that disk space${alternative}`)],
    }),
  ];
}

function findShortRetention({ diskBudgets }: ClusterSummary): ClusterProblem[] {
  const short = diskBudgets.flatMap(({ node, shortRetention }) =>
    shortRetention && shortRetention.fits > 0 ? { node, ...shortRetention } : [],
  );
  if (short.length === 0) return [];
  const nodes = short.map(({ node }) => node);
  return [
    problemOf('retentionShort', {
      nodes,
      severity: 'note',
      cause: 'the disk is too small for the configured retention',
      detail: short
        .map(
          ({ node, directory, fits, keep, missingBytes }) =>
            `${node} has disk space for ${fits} of ${keep} snapshots; add ${formatBytes(missingBytes)} to ${directory}`,
        )
        .join('\n'),
      consequence: 'Older snapshots are pruned early',
      actions: [taskAction(nodes, 'add that disk space, or lower snapshots.keep')],
    }),
  ];
}
