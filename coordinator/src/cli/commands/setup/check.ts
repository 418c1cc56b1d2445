/** Implements `coordinator check`. */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import type { PreflightFinding } from '../../../cluster/preflight/findings.js';
import { preflightNextSteps } from '../../../cluster/preflight/next-steps.js';
import { checkCluster } from '../../../operations/setup/check/check-cluster.js';
import { renderTable } from '../../output/table.js';
import { withStateDamage } from '../damaged-state.js';

export async function checkHandler(context: CommandContext): Promise<CommandView> {
  const { findings, exit, isRunning, keyNotes } = await checkCluster(context);
  const count = (result: PreflightFinding['result']) =>
    findings.filter((finding) => finding.result === result).length;
  return withStateDamage(context.stateDir, {
    document: { kind: 'Check', findings },
    table: renderTable(
      ['NODE', 'CHECK', 'RESULT', 'MESSAGE'],
      findings.map(({ node, check, result, message }) => [node, check, result, message]),
    ),
    exit,
    notes: [
      ...keyNotes,
      `${count('ok')} ok, ${count('warn')} warnings, ${count('fail')} failed`,
      ...preflightNextSteps(findings),
      ...(exit === 'ok' ? [nextStep(`${coordinator()} ${isRunning ? 'status' : 'bootstrap'}`)] : []),
    ],
  });
}
