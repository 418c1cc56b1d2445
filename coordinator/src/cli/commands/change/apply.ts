/** Implements `coordinator apply -f FILE --no-converge`. */

import { resolve } from 'node:path';
import { applyCommand, setAppliedFile } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { readEditedTopology, readLostClusterRecord } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { withAuthenticationKey } from '../../../operations/change/apply/apply-authentication.js';
import { applyChange } from '../../../operations/change/apply/apply-change.js';
import {
  isReaddressingTo,
  readdressChange,
  readdressMsMax,
} from '../../../operations/change/readdress/readdress-change.js';
import { declinedFailure, formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import { rememberAppliedFile } from '../../../store/state/applied-file.js';
import type { ParsedTopology } from '../../../store/topology/read.js';
import type { CliOptions } from '../../definitions/index.js';
import { rebuildSteps } from '../recovery/rebuild.js';
import { resumeRestore } from '../recovery/restore.js';
import { restoredClusterView } from '../recovery/restore-view.js';
import { withRenewalTimerNote } from '../security/certs.js';
import { withRemovedNodesRevoked } from '../security/revocation-restart.js';
import { applyPlanView, applyPreview, applyResultView, storedTopologyView } from './apply-view.js';

export async function applyHandler(
  context: CommandContext,
  flags: CliOptions<'apply'>,
): Promise<CommandView> {
  const { file, remove, noRestart, disconnectClients, dryRun, yes } = flags;
  const reading = readEditedTopology(file, context.stateDir);
  setAppliedFile(resolve(file));
  if (!dryRun && (await isReaddressingTo(context.stateDir, reading.topology)))
    return resumeRestore(context, readdressMsMax);
  const request = {
    file,
    remove,
    noRestart,
    disconnectClients,
    canary: flags.canary === undefined ? undefined : { node: flags.canary, soakMs: flags.soakMs },
    restartsPending: yes || context.terminal.prompt !== undefined,
  };
  const options = [
    noRestart ? '--no-restart' : '--no-converge',
    ...(remove.length === 0 ? [] : ['--remove', ...remove]),
    ...(disconnectClients ? ['--disconnect-clients'] : []),
  ];
  const resume = applyCommand(resolve(file), ...options);
  const outcome = await runChange(
    context,
    withAuthenticationKey(
      context,
      applyChange(context, request, async () => reading, resume),
      disconnectClients,
    ),
    { dryRun, yes, disconnectClients, preview: (plan, observed) => applyPreview(plan, observed, request) },
  );
  if (outcome.kind === 'declined') throw declinedFailure();
  const { plan, observed } = outcome;
  if (plan.kind === 'readdress') return readdress(context, reading, flags);
  if (outcome.kind !== 'done')
    return applyPlanView(plan, observed, request, { notes: outcome.notes, exitCode: flags.exitCode });
  await rememberAppliedFile(context.stateDir, file);
  if (plan.kind !== 'store') {
    const view = await withRenewalTimerNote(context, applyResultView(plan, observed, outcome.result!, file));
    const nodes = [...remove, ...plan.dropped];
    const isConfirmed = yes || plan.removeLast.length > 0;
    return withRemovedNodesRevoked(context, view, { nodes, yes: isConfirmed, disconnectClients, noRestart });
  }
  const needsHosts =
    observed.record === undefined && (await readLostClusterRecord(observed.cluster.state)) !== undefined;
  return storedTopologyView(
    plan,
    observed,
    needsHosts ? rebuildSteps(await openCluster(context.stateDir)) : undefined,
  );
}

/** Rebuilds a cluster that has lost quorum because node addresses changed. */
async function readdress(
  context: CommandContext,
  reading: ParsedTopology,
  flags: CliOptions<'apply'>,
): Promise<CommandView> {
  const consent = flags.yes ? ['--yes', '--confirm', reading.topology.name] : [];
  const resume = applyCommand(resolve(flags.file), '--no-converge', ...consent);
  const outcome = await runChange(
    context,
    readdressChange(context, { reading, resume, timeoutMs: readdressMsMax }),
    flags,
  );
  const { plan, observed, notes } = outcome;
  if (outcome.kind === 'done') {
    const view = restoredClusterView(observed.cluster, outcome.result);
    return { ...view, notes: [...(view.notes ?? []), ...observed.clientNotes] };
  }
  return {
    document: {
      kind: 'Apply',
      outcome: 'planned',
      changes: observed.changes,
      restarts: plan.nodes,
      steps: plan.steps,
    },
    table: `${reading.topology.name} has no quorum and will be restarted at the new addresses:\n${formatNumberedSteps(plan.steps)}`,
    exit: flags.exitCode ? 'pending' : 'ok',
    notes: [...notes, nextStep(resume)],
  };
}
