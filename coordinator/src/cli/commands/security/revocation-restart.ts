/** Completes a command that has revoked certificates, and adds the result to its output. */

import { type NextStep, nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { nodesWithRevokedConnections } from '../../../cluster/revocation/open-connections.js';
import { remainingAccessOfRemoved } from '../../../cluster/revocation/remaining-access.js';
import {
  closeRevokedConnections,
  type RestartConsent,
  type RevocationRestart,
} from '../../../operations/change/restart/close-connections.js';

export function withRevocationRestart(
  view: CommandView,
  { restarted, pending, failure }: RevocationRestart,
): CommandView {
  if (restarted.length + pending.length === 0) return view;
  const shown: CommandView = {
    ...view,
    document: view.document && { ...view.document, revocationRestart: { restarted, pending } },
    table: restarted.length === 0 ? view.table : `${view.table}\nrestarted: ${restarted.join(', ')}`,
    ...(failure?.parts.exit === 'interrupted' && { exit: 'interrupted' }),
  };
  const reason = failure === undefined ? [] : [failure.parts.what, ...(failure.parts.where ?? [])];
  if (pending.length === 0) return withUnmet(shown, reason.length === 0 ? [] : [reason.join('\n  ')]);
  return withUnmet({ ...shown, notes: [...(view.notes ?? []), finishStep()] }, [
    [describePending(pending), ...reason].join('\n  '),
  ]);
}

interface Removal extends RestartConsent {
  /** The nodes that the command was asked to remove. Those that are still members are ignored. */
  readonly nodes: readonly string[];
  readonly noRestart?: boolean;
}

/**
 * For a command that removes nodes from the topology, also if it only resumes that. Without such nodes, a pending restart
 * is left to `restart --pending`, because the plan has not announced it.
 */
export async function withRemovedNodesRevoked(
  context: CommandContext,
  view: CommandView,
  { nodes, noRestart = false, ...consent }: Removal,
): Promise<CommandView> {
  if (nodes.length === 0) return view;
  const cluster = await openCluster(context.stateDir);
  const removed = nodes.filter((node) => !cluster.nodeAddresses.some(({ name }) => name === node));
  const { unmet, warnings } = await remainingAccessOfRemoved(cluster, removed);
  const shown = withUnmet({ ...view, notes: [...warnings, ...(view.notes ?? [])] }, unmet);
  if (!noRestart) return withRevocationRestart(shown, await closeRevokedConnections(context, consent));
  const pending = await nodesWithRevokedConnections(cluster.state);
  if (pending.length === 0) return shown;
  return {
    ...shown,
    notes: [...(shown.notes ?? []), warning('requested', describePending(pending)), finishStep()],
  };
}

function describePending(nodes: readonly string[]): string {
  return `open connections keep their access until etcd restarts on ${nodes.join(', ')}`;
}

function finishStep(): NextStep {
  return nextStep(`${coordinator()} restart --pending`);
}
