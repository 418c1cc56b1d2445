/** Problems with the coordinator's state directory. */

import { commandAction, problemOf } from '@etcd-agent/protocol';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { damageRemedy, describeDamage } from '../../../store/state/damaged-file.js';
import { outdatedRecoveryFile } from '../backups/state-backup.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { advisedActions } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';
import { findMissingStateCopy } from './state-copies.js';

export function findStateDamage({ facts }: ClusterSummary): ClusterProblem[] {
  if (facts.stateDir?.damage === undefined) return [];
  const { stateDir, files } = facts.stateDir.damage;
  return [
    problemOf('stateDamaged', {
      severity: 'warning',
      cause: 'the state directory is damaged',
      detail: files.map((file) => describeDamage(stateDir, file)).join('\n'),
      consequence: 'Commands that need those files fail',
      actions: advisedActions(damageRemedy(stateDir, files).join('\n')),
    }),
  ];
}

export function findStateDirNotes(summary: ClusterSummary): ClusterProblem[] {
  const { exposedKeys = [], backup } = summary.facts.stateDir ?? {};
  const notes: ClusterProblem[] = [];
  if (exposedKeys.length > 0)
    notes.push(
      problemOf('stateKeysExposed', {
        severity: 'note',
        cause: "this cluster's private keys are accessible to other users on this host",
        consequence: 'Those users can control the cluster',
        actions: [commandAction(`chmod 600 ${exposedKeys.map(shellQuote).join(' ')}`)],
      }),
    );
  notes.push(...findMissingStateCopy(summary));
  if (backup?.recoveryFileOutdated) {
    const { cause, next } = outdatedRecoveryFile(backup);
    notes.push(
      problemOf('recoveryFileOutdated', {
        severity: 'note',
        cause,
        consequence: 'A rebuild would not find the new backups',
        actions: advisedActions(next),
      }),
    );
  }
  return notes;
}
