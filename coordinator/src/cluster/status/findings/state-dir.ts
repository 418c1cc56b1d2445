/** Findings about the coordinator's state directory. */

import { withNextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { stateBackupLine, stateBackupNotes } from '../backups/state-backup.js';
import type { ClusterSummary } from '../cluster-summary.js';
import type { Finding } from './finding.js';

export function checkKeyPermissions({ facts: { stateDir } }: ClusterSummary): Finding {
  return { leadingNotes: stateDir?.keyWarnings ?? [] };
}

export function checkRebuild({ facts: { stateDir, cluster }, record }: ClusterSummary): Finding {
  if (!stateDir?.isRebuilding) return {};
  const what = 'the cluster is being rebuilt';
  if (record === undefined) return { leadingNotes: [`${what}; ${refusalAdvice.undoRebuild().next}`] };
  const { next } = refusalAdvice.restoreRebuilt({
    hasS3: stateDir.backup !== undefined,
    hasLog: cluster.topology.snapshots?.continuous,
  });
  return { overrides: { notes: [withNextStep(what, next)] } };
}

export function checkStateBackup({ facts: { stateDir } }: ClusterSummary): Finding {
  if (stateDir === undefined) return {};
  const { backup } = stateDir;
  if (backup === undefined) return { json: { stateBackup: null } };
  return {
    section: 'footer',
    lines: [stateBackupLine(backup)],
    problems: [],
    json: { stateBackup: backup },
    trailingNotes: stateBackupNotes(backup),
  };
}
