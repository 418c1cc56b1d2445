/** Findings about scheduled snapshots, their uploads and the log archive. */

import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { archiveAdvice, archiveProblems, logArchiveLines } from '../backups/archived-log.js';
import { scheduledSnapshotLines } from '../backups/scheduled-snapshots.js';
import { type UploadedSnapshots, uploadStatusLines } from '../backups/uploaded-snapshots.js';
import type { ClusterSummary } from '../cluster-summary.js';
import type { Finding } from './finding.js';

export function checkSnapshots({ snapshots, agents }: ClusterSummary): Finding {
  const { overdue, failures } = snapshots;
  const isComplete = agents.every(({ connected }) => connected);
  return {
    severity: overdue ? 'degraded' : 'info',
    headline: overdue ? ['scheduled snapshots are overdue'] : [],
    section: 'backups',
    lines: scheduledSnapshotLines(snapshots, isComplete),
    problems: failures.map(({ node, message }) => `${node}: no snapshot: ${message}`),
    json: { snapshots },
    next: overdue ? [refusalAdvice.snapshotsOverdue().next] : [],
    isUnrelatedToRepairs: overdue,
  };
}

export function checkUploads({ snapshots, uploads, agents }: ClusterSummary): Finding {
  if (uploads === null) return { json: { uploads } };
  const isComplete = agents.every(({ connected }) => connected);
  const lines = uploadStatusLines(uploads, isComplete);
  // Without a recent snapshot, there is nothing to upload.
  const isBehind = uploads.overdue && !snapshots.overdue;
  return {
    severity: uploads.overdue ? 'degraded' : 'info',
    headline: isBehind ? ['snapshot uploads are overdue'] : [],
    section: 'backups',
    lines,
    problems: lines.slice(1).map((line) => `uploads: ${line.trim()}`),
    json: { uploads },
    next: uploadAdvice(uploads, isBehind),
    isUnrelatedToRepairs: uploads.overdue,
  };
}

function uploadAdvice({ failures, unconfigured }: UploadedSnapshots, isBehind: boolean): readonly string[] {
  if (failures.some(({ kind }) => kind === 'wrongCredentials'))
    return [refusalAdvice.correctCredentials({ file: 'the S3 credentials file' }).next];
  if (unconfigured.length > 0)
    return [`${suggestedApplyCommand()}   # sends the S3 credentials to the agents`];
  return failures.length > 0 || isBehind ? [refusalAdvice.uploadNow().next] : [];
}

export function checkLogArchive({ archive }: ClusterSummary): Finding {
  if (archive === undefined) return {};
  return {
    severity: archive.degraded ? 'degraded' : 'info',
    headline: archive.degraded ? ['the log archive is degraded'] : [],
    section: 'backups',
    lines: logArchiveLines(archive),
    problems: archiveProblems(archive).map((line) => `log archive: ${line}`),
    json: { archive },
    next: archiveAdvice(archive),
    isUnrelatedToRepairs: archive.degraded,
  };
}
