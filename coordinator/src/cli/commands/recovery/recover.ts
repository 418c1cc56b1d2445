/**
 * `coordinator recover`: rebuilds the cluster from one surviving member after quorum loss, or suggests a safer
 * alternative.
 */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { stopWatchersWarning } from '../../../operations/recovery/from-snapshot/plan/revisions.js';
import { recoverChange } from '../../../operations/recovery/lost-quorum/recover-change.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { recoveryPlanText, survivorSnapshotNotes } from './recover-view.js';
import { recoveryDocument, recoveryRefusedView } from './recovery-refusal.js';
import { resumeRestore } from './restore.js';
import { restoredClusterView } from './restore-view.js';

export async function recoverHandler(
  context: CommandContext,
  flags: CliOptions<'recover'>,
): Promise<CommandView> {
  // If no recovery is unfinished, this sends the current configuration to the nodes that the last one left out.
  if (flags.resume) return resumeRestore(context, flags.timeoutMs, `${coordinator()} recover`);
  const outcome = await runChange(context, recoverChange(context, flags), {
    ...flags,
    preview: (plan, { cluster }) =>
      plan.kind === 'recover' ? recoveryPlanText(cluster.topology.name, plan) : '',
  });
  const { plan, observed, steps } = outcome;
  const { name } = observed.cluster.topology;
  if (plan.kind !== 'recover') return recoveryRefusedView(name, plan);
  if (outcome.kind !== 'done')
    return {
      document: { ...recoveryDocument(name, plan), steps },
      table: recoveryPlanText(name, plan),
      notes: [
        ...(observed.facts.canBump ? [] : [stopWatchersWarning.trimEnd()]),
        ...outcome.notes,
        nextStep(rerunCommandWithoutDryRun()),
      ],
    };
  const { notes = [], ...view } = restoredClusterView(observed.cluster, outcome.result);
  return {
    ...view,
    notes: [...survivorSnapshotNotes(plan, outcome.result.saved), ...notes],
  };
}
