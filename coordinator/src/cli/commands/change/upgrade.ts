/** `coordinator upgrade`. */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { upgradeChange } from '../../../operations/change/upgrade/upgrade.js';
import { sortLeaderLast } from '../../../operations/rolling/plan/next-member.js';
import { declinedFailure, formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

export async function upgradeHandler(
  context: CommandContext,
  flags: CliOptions<'upgrade'>,
): Promise<CommandView> {
  const change = upgradeChange(context, {
    canary: flags.canary === undefined ? undefined : { node: flags.canary, soakMs: flags.soakMs },
    snapshot: { file: flags.snapshot, from: undefined },
    disconnectClients: flags.disconnectClients,
    resume: `${coordinator()} upgrade${flags.disconnectClients ? ' --disconnect-clients' : ''}${flags.yes ? ' --yes' : ''}`,
  });
  const { kind, plan, observed, steps, notes } = await runChange(context, change, flags);
  if (kind === 'declined') throw declinedFailure();

  const version = observed.target.version.text;
  const from = new Map(plan.members.map(({ node, running }) => [node, running.text]));
  const order = sortLeaderLast(observed.state.members, [...from.keys()]).sort(
    (a, b) => Number(b.node === flags.canary) - Number(a.node === flags.canary),
  );
  const members = order.map(({ node }) => ({ node, from: from.get(node) }));
  const document = {
    kind: 'Upgrade',
    outcome: from.size === 0 ? 'nothingToDo' : kind,
    version,
    members,
    steps,
    warnings: plan.warnings.map(warningText),
  };
  if (from.size === 0)
    return { document, table: `all members run etcd ${version}\n${formatNumberedSteps(steps)}`.trimEnd() };
  if (kind === 'done')
    return {
      document,
      table: `etcd ${version}: ${[...from.keys()].join(', ')}`,
      notes: [nextStep(`${coordinator()} status`)],
    };
  const rows = order.map(({ node, isLeader }) => [
    node,
    from.get(node)!,
    version,
    isLeader === true ? 'yes' : '',
  ]);
  return {
    document,
    table: `${renderTable(['NODE', 'FROM', 'TO', 'LEADER'], rows)}\n\n${formatNumberedSteps(steps)}`,
    notes: [...notes, nextStep(rerunCommandWithoutDryRun())],
    exit: flags.exitCode ? 'pending' : 'ok',
  };
}
