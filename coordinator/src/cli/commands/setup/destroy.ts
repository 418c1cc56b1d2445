/** `coordinator destroy`: shows what still uses the cluster, destroys it, and reports where its files are. */
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import {
  destroyChange,
  type GuardedDestroyPlan,
  initialDestruction,
} from '../../../operations/destroy/destroy-change.js';
import type { DestroyObservation } from '../../../operations/destroy/observe-destroy.js';
import { declinedFailure, formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import { isPartlyMoved, moveStateAside } from '../../../store/state/destruction.js';
import type { CliOptions } from '../../definitions/index.js';
import { destroyedView } from './destroy-view.js';

export async function destroyHandler(
  context: CommandContext,
  flags: CliOptions<'destroy'>,
): Promise<CommandView> {
  const { stateDir } = context;
  if (!flags.dryRun && (await isPartlyMoved(stateDir)))
    return destroyedView(await moveStateAside(stateDir), stateDir);
  const change = destroyChange(context, flags.disconnectClients);
  const preview = (plan: GuardedDestroyPlan, observed: DestroyObservation) =>
    planText(plan, observed, change.outline(plan, observed).steps);
  const outcome = await runChange(context, change, { ...flags, preview });
  const { plan, observed, steps } = outcome;
  if (outcome.kind === 'declined') throw declinedFailure();
  if (outcome.kind === 'done') return destroyedView(await moveStateAside(stateDir), stateDir);
  if (steps.length === 0) return destroyedView(initialDestruction(plan, observed), stateDir);
  const { cluster, clients, patroni } = observed;
  return {
    document: {
      kind: 'Destroy',
      cluster: cluster.topology.name,
      outcome: 'planned',
      clients,
      patroni: patroni.clusters.map(({ prefix, primary }) => ({ prefix, primary })),
      steps,
    },
    table: preview(plan, observed),
    notes: outcome.notes,
  };
}

function planText(
  { targets, others, warnings }: GuardedDestroyPlan,
  { cluster: { topology, state }, missingData }: DestroyObservation,
  steps: readonly string[],
): string {
  const noUsers = targets.length === 0 ? [] : [`no client was found on ${targets.join(', ')}`];
  return [
    ...(warnings.length === 0 ? noUsers : warnings),
    ...missingData.map(({ node, dataDir }) =>
      warning(
        'unknown',
        `${node} has no member in ${dataDir}; if its disk is not mounted, mount it first, or its data stays in the way of a new cluster`,
      ),
    ),
    ...others.flatMap((each) =>
      each.status === 'destroyed' ? [] : [`${each.node} is left unchanged: ${each.why}`],
    ),
    `Destroy cluster ${topology.name} (state directory ${state.path}):`,
    formatNumberedSteps(steps),
  ].join('\n');
}
