/**
 * `coordinator recover`: rebuilds the cluster from the surviving data after quorum loss, or suggests a safer
 * alternative.
 */

import { ignoreErrors } from '@etcd-agent/platform';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { diagnose } from '../../../cluster/status/diagnose.js';
import type { ClusterProblem } from '../../../cluster/status/findings/problem-ids.js';
import { gatherStatus } from '../../../cluster/status/gather.js';
import { losesWrites } from '../../../cluster/status/step-risks.js';
import { stopWatchersWarning } from '../../../operations/recovery/from-snapshot/plan/revisions.js';
import { fetchSurvivorSnapshots } from '../../../operations/recovery/lost-quorum/fetch-survivors.js';
import { gradeRecovery } from '../../../operations/recovery/lost-quorum/plan/recovery-grade.js';
import { recoverChange } from '../../../operations/recovery/lost-quorum/recover-change.js';
import { runChange } from '../../../operations/runner/run-change.js';
import { runRestore } from '../../../operations/runner/run-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { readRecoveryGrade } from '../../../store/state/recovery-files.js';
import type { CliOptions } from '../../definitions/index.js';
import { recoveryPlanText, recoveryReviewDocument, withSurvivorSnapshots } from './recover-view.js';
import { recoveryDocument, recoveryRefusedView } from './recovery-refusal.js';
import { resumeRestore } from './restore.js';
import { restoredClusterView } from './restore-view.js';
import { gradedResultView, sourceRows, withGrade } from './salvage-view.js';

export async function recoverHandler(
  context: CommandContext,
  flags: CliOptions<'recover'>,
): Promise<CommandView> {
  // If no recovery is unfinished, this sends the current configuration to the nodes that the last one left out.
  if (flags.resume) return resumeRestore(context, flags.timeoutMs, `${coordinator()} recover`);
  const outcome = await runRestore(context, loggedActions.recover, flags, (recovering) =>
    runChange(recovering, recoverChange(recovering, flags), {
      ...flags,
      preview: (plan, { cluster, source }) =>
        'takePart' in plan ? recoveryPlanText(cluster.topology.name, plan, source) : '',
    }),
  );
  const { plan, observed, steps } = outcome;
  const { cluster, source } = observed;
  const { name } = cluster.topology;
  if (!('takePart' in plan)) {
    const { notes = [], ...view } = recoveryRefusedView(name, plan, await findCauses(context, cluster));
    return { ...view, notes: [...source.warnings, ...notes] };
  }
  if (outcome.kind !== 'done') {
    const review = recoveryReviewDocument(source.preview);
    const view = {
      document: {
        ...recoveryDocument(name, plan),
        ...review,
        ...(plan.kind === 'salvage' && { sources: sourceRows(source) }),
        warnings: [...review.warnings, ...source.warnings.map(warningText)],
        steps,
      },
      table: recoveryPlanText(name, plan, source),
      notes: [
        ...(observed.facts.canBump ? [] : [stopWatchersWarning.trimEnd()]),
        ...outcome.notes,
        nextStep(rerunCommandWithoutDryRun()),
      ],
    };
    return withGrade(view, gradeRecovery(plan, source));
  }
  const { id } = outcome.result.operation;
  const grade = await readRecoveryGrade(cluster.state, id);
  const view = gradedResultView(restoredClusterView(cluster, outcome.result), grade);
  return withSurvivorSnapshots(view, await fetchSurvivorSnapshots(context, cluster, outcome.result.record));
}

/** Returns the problems of `status` whose step loses nothing. A failed diagnosis must not hide the refusal. */
async function findCauses({ progress }: CommandContext, cluster: Cluster): Promise<ClusterProblem[]> {
  const facts = await progress.phase('Diagnose the cluster', () =>
    gatherStatus(cluster).catch(ignoreErrors(Failure)),
  );
  const problems = facts === undefined ? [] : diagnose(facts).problems;
  return problems.filter(({ severity, action }) => severity === 'critical' && !losesWrites(action));
}
