/** `coordinator restart [NODE...]` */

import { nextStep } from '../../../base/advice/next-step.js';
import { rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { pendingRestartText, revokedConnectionsText } from '../../../cluster/specs/plan/pending-restart.js';
import { restartChange } from '../../../operations/change/restart/restart-change.js';
import { sortLeaderLast } from '../../../operations/rolling/plan/next-member.js';
import { declinedFailure, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

export async function restartHandler(
  context: CommandContext,
  flags: CliOptions<'restart'>,
): Promise<CommandView> {
  const { reboot } = flags;
  const canary = flags.canary === undefined ? undefined : { node: flags.canary, soakMs: flags.soakMs };
  const {
    kind,
    plan: { nodes },
    observed: { state, agents },
    notes,
    warnings,
  } = await runChange(context, restartChange(context, { ...flags, canary }), flags);
  if (kind === 'declined') throw declinedFailure();
  if (nodes.length === 0)
    return {
      document: { kind: 'Restart', outcome: 'nothingToDo', reboot, members: [], warnings },
      table: 'no member has a pending restart',
    };
  const order = sortLeaderLast(state.members, nodes).sort(
    (a, b) => Number(b.node === flags.canary) - Number(a.node === flags.canary),
  );
  const members = order.map(({ node }) => ({ node, pending: agents.get(node)?.pending ?? null }));
  const document = { kind: 'Restart', outcome: kind, reboot, members, warnings };
  if (kind === 'done')
    return { document, table: `${reboot ? 'rebooted' : 'restarted'}: ${nodes.join(', ')}` };
  return {
    document,
    table: renderTable(
      ['NODE', 'PENDING', 'LEADER'],
      members.map(({ node, pending }, at) => [
        node,
        [
          pending === null ? 'unknown' : pendingRestartText(pending),
          agents.get(node)?.hasRevokedConnections ? revokedConnectionsText : '',
        ]
          .filter(Boolean)
          .join(', '),
        order[at]!.isLeader === true && state.members.length > 1 ? 'yes (transfers leadership first)' : '',
      ]),
    ),
    notes: [
      `${reboot ? 'the hosts are rebooted' : 'members are restarted'} in this order, one at a time`,
      ...notes,
      nextStep(rerunCommandWithoutDryRun()),
    ],
  };
}
