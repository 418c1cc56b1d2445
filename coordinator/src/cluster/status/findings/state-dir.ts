/** Findings about the coordinator's state directory. */

import { nextStep, withNextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { damageRemedy, describeDamage } from '../../../store/state/damaged-file.js';
import { stateBackupLine, stateBackupNotes } from '../backups/state-backup.js';
import type { ClusterSummary } from '../cluster-summary.js';
import type { Finding } from './finding.js';

export function checkKeyPermissions({ facts: { stateDir } }: ClusterSummary): Finding {
  return { leadingNotes: stateDir?.keyWarnings ?? [] };
}

export function checkStateDamage({ facts }: ClusterSummary): Finding {
  if (facts.stateDir?.damage === undefined) return {};
  const { stateDir, files } = facts.stateDir.damage;
  const problems = files.map((file) => describeDamage(stateDir, file));
  return {
    severity: 'degraded',
    headline: ['the state directory is damaged'],
    problems,
    json: { damagedStateFiles: files },
    isUnrelatedToRepairs: true,
    // The damage may be the cause of other findings, so they must not hide it.
    leadingNotes: [
      ...problems.map((problem) => `warning: ${problem}`),
      ...damageRemedy(stateDir, files).map(nextStep),
    ],
  };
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
