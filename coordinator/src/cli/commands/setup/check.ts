/** Implements `coordinator check`. */

import { problemLines } from '@etcd-agent/protocol';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import type { PreflightFinding } from '../../../cluster/preflight/findings.js';
import { preflightNextSteps } from '../../../cluster/preflight/next-steps.js';
import { checkCluster } from '../../../operations/setup/check/check-cluster.js';
import type { CliOptions } from '../../definitions/index.js';
import { diagnosisText, paragraphs } from '../../output/status.js';
import { renderTable } from '../../output/table.js';

/** The advice of these checks is meant for a new cluster, so a problem's action replaces it. */
const diagnosedChecks = ['agent', 'data-dir'];

export async function checkHandler(
  context: CommandContext,
  { verbose }: CliOptions<'check'>,
): Promise<CommandView> {
  const { findings, exit, isRunning, diagnosis } = await checkCluster(context);
  const { verdict, problems, record, facts } = diagnosis;
  // The problems above the table replace these warnings.
  const listed = findings.filter(({ check, result }) => verbose || check !== 'healing' || result === 'fail');
  const count = (result: PreflightFinding['result']) =>
    listed.filter((finding) => finding.result === result).length;
  const isDiagnosed = ({ node, check, message }: PreflightFinding) =>
    record !== undefined &&
    problems.some(
      ({ cause, nodes, severity }) =>
        cause === message || (diagnosedChecks.includes(check) && severity !== 'note' && nodes.includes(node)),
    );
  const rows = listed.filter(({ result }) => verbose || result !== 'ok');
  const table = renderTable(
    ['NODE', 'CHECK', 'RESULT', 'MESSAGE'],
    rows.map(({ node, check, result, message }) => [node, check, result, message]),
  );
  // Before bootstrap, the host checks say more about the nodes than the diagnosis does.
  const local = problems.filter(({ id }) => id === 'stateDamaged' || id === 'stateKeysExposed');
  const damage = facts.stateDir?.damage;
  return {
    document: {
      kind: 'Check',
      verdict,
      problems,
      findings,
      ...(damage && { damagedStateFiles: damage.files }),
    },
    table: paragraphs([
      record === undefined ? local.flatMap(problemLines) : [diagnosisText(diagnosis)],
      rows.length > 0 ? [table] : [],
    ]),
    exit,
    notes: [
      `${count('ok')} ok, ${count('warn')} warning${count('warn') === 1 ? '' : 's'}, ${count('fail')} failed`,
      ...preflightNextSteps(findings.filter((finding) => !isDiagnosed(finding))),
      ...(exit === 'ok' && !isRunning ? [nextStep(`${coordinator()} bootstrap`)] : []),
    ],
  };
}
