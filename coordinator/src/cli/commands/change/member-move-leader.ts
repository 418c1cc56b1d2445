/** `coordinator member move-leader [NODE]` */

import { nextStep } from '../../../base/advice/next-step.js';
import { rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { moveLeaderChange } from '../../../operations/change/move-leader/move-leader-change.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';

export async function memberMoveLeaderHandler(
  context: CommandContext,
  { node, ...flags }: CliOptions<'member move-leader'>,
): Promise<CommandView> {
  const { kind, plan, notes } = await runChange(context, moveLeaderChange(context, node), flags);
  const from = plan.from.node;
  const to = plan.to.node;
  const document = {
    kind: 'MemberMoveLeader',
    outcome: from === to ? 'nothingToDo' : kind,
    from,
    to,
  };
  if (from === to) return { document, table: `${to} is already the leader` };
  if (kind === 'done')
    return { document, table: `transferred leadership from ${from} to ${to}`, notes: plan.warnings };
  return {
    document,
    table: `would transfer leadership from ${from} to ${to}`,
    notes: [...plan.warnings, ...notes, nextStep(rerunCommandWithoutDryRun())],
  };
}
