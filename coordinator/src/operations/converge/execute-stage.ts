/** Runs one stage of `apply` by calling the operation that the corresponding command uses. */

import { isDeepStrictEqual } from 'node:util';
import { applyCommand } from '../../base/advice/apply-commands.js';
import { withNextStep } from '../../base/advice/next-step.js';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { warning } from '../../base/advice/warning.js';
import { Cancellation } from '../../base/cancellation.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { combineNodeFailures } from '../../cluster/link/connect.js';
import { desiredNodes, readEditedTopology } from '../../cluster/record/bootstrapped-record.js';
import { loggedActions } from '../../store/audit/logged-actions.js';
import { rememberAppliedFile } from '../../store/state/applied-file.js';
import { initBackup } from '../backup/state/init-backup.js';
import { reportAuthentication } from '../change/apply/apply-authentication.js';
import { applyChange } from '../change/apply/apply-change.js';
import { readdressChange, readdressMsMax } from '../change/readdress/readdress-change.js';
import { resumeRestoreChange } from '../recovery/from-snapshot/resume-change.js';
import { resultOfChange, runChange } from '../runner/run-change.js';
import { type StageGuard, stageRunOptions } from '../runner/run-stages.js';
import { authChange } from '../security/clients/authentication.js';
import { describeAuthPlan } from '../security/clients/plan/plan-auth.js';
import type { BootstrapObservation } from '../setup/bootstrap/observe-and-plan.js';
import { bootstrap } from '../setup/bootstrap/run.js';
import { initStateDirectory } from '../setup/init-state.js';
import { installAgentsChange } from '../setup/install-agent/install-agents.js';
import { markForReplacement } from './lost-host.js';
import { observeConverge } from './observe-converge.js';
import {
  describeApplyEffects,
  describeBootstrapEffects,
  describeInstallEffects,
  describeUpgradeEffects,
} from './plan/effects.js';
import { type ConvergeStage, type PlannedApply, planConvergeStages } from './plan/plan-stages.js';
import { convergeUpgradeChange } from './preview-upgrade.js';
import type { ConvergeRequest, SshAccess } from './request.js';

/** How long to wait for new members to become healthy. A joining member must first receive the whole database. */
const healthyMsMax = 5 * 60_000;

/** @param onUnmet receives each part of the request that the stage has skipped */
export async function executeConvergeStage(
  context: CommandContext,
  request: ConvergeRequest,
  stage: ConvergeStage,
  guard: StageGuard,
  onUnmet: (text: string) => void = () => {},
): Promise<void> {
  const { file, reading, resume } = request;
  if (stage.name !== 'init') await rememberAppliedFile(context.stateDir, file);
  switch (stage.name) {
    case 'init':
      refuseEditedFile(request, context.stateDir);
      guard.onStep();
      // `init` ignores Ctrl-C from its last step on, which must not affect the later stages.
      await initStateDirectory({ ...context, cancellation: new Cancellation() }, file);
      return;
    case 'backup-key':
      refuseEditedFile(request, context.stateDir);
      guard.onStep();
      await initBackup(context, { recoveryFile: stage.recoveryFile, file });
      return;
    case 'update-agents':
    case 'install':
      return installAgents(context, request, stage.nodes, guard);
    case 'replace':
      for (const { nodeAddress } of request.targets)
        if (stage.nodes.includes(nodeAddress.name)) await markForReplacement(context, nodeAddress, guard);
      return;
    case 'apply':
    case 'add-nodes':
      for (const text of await applyTopology(context, stage.apply, resume, guard)) onUnmet(text);
      return;
    case 'readdress':
      if (stage.isResumed)
        await runChange(
          context,
          resumeRestoreChange(context, loggedActions.restore, readdressMsMax),
          stageRunOptions(guard, () => []),
        );
      else
        await runChange(
          context,
          readdressChange(context, { reading, resume, timeoutMs: readdressMsMax }),
          stageRunOptions(guard, ({ steps }) => steps),
        );
      return;
    case 'authentication': {
      const change = authChange(context.stateDir, stage.enabled, request.disconnectClients);
      const { plan } = await runChange(context, change, stageRunOptions(guard, describeAuthPlan));
      for (const text of reportAuthentication(context, plan)) onUnmet(text);
      return;
    }
    case 'upgrade':
      await runChange(
        context,
        convergeUpgradeChange(context, request),
        stageRunOptions(guard, (plan, { target }) => describeUpgradeEffects(plan, target)),
      );
      return;
    case 'remaining-changes': {
      // The operator has confirmed the differences, which imply the restarts, but no further replacement.
      const remaining = { ...request, remove: [], replacement: 'unconfirmed' } as const;
      const { stages, warnings, skipped } = planConvergeStages(await observeConverge(context, remaining));
      const unforeseen = stages.find(({ name, title }) => name === 'readdress' || title === 'downgrade');
      if (unforeseen !== undefined)
        throw new Failure({
          exit: 'refused',
          what: 'the host is replaced, but the remaining changes need their own confirmation',
          where: unforeseen.steps,
          next: applyCommand(file),
        });
      for (const text of warnings) context.terminal.show(text);
      for (const text of skipped) onUnmet(text);
      for (const each of stages)
        await executeConvergeStage(context, remaining, each, { ...guard, approve() {} }, onUnmet);
      return;
    }
    case 'bootstrap':
      for (const text of await bootstrapNodes(context, guard, request)) onUnmet(text);
      return;
  }
}

/** Returns the parts of the request that were skipped. */
export async function applyTopology(
  context: CommandContext,
  { request, reading }: PlannedApply,
  resume: string,
  guard: StageGuard,
): Promise<readonly string[]> {
  const change = applyChange(context, request, async () => reading, resume);
  const published = resultOfChange(
    await runChange(context, change, stageRunOptions(guard, describeApplyEffects)),
  );
  // A joining node receives its first spec from `bootstrap`.
  const missed = published?.missed.filter(
    ({ nodeAddress }) => !published.record.replaces.some(({ node }) => node === nodeAddress.name),
  );
  const outdated = (missed ?? []).map(({ nodeAddress, failure }) =>
    withNextStep(
      `${nodeAddress.name} still uses the previous settings: ${failure.parts.what}`,
      `${resume}   # once it is back`,
    ),
  );
  return [...outdated, ...(published?.unmet ?? [])];
}

/** Returns the parts of the request that remain unmet. */
export async function bootstrapNodes(
  context: CommandContext,
  guard: StageGuard,
  { disconnectClients = false, resume }: { readonly disconnectClients?: boolean; readonly resume: string },
): Promise<readonly string[]> {
  const outcome = await bootstrap(context, {
    reset: false,
    timeoutMs: healthyMsMax,
    ...stageRunOptions<BootstrapObservation, unknown>(guard, (_, { cluster, record, reset }) =>
      describeBootstrapEffects(desiredNodes(cluster.nodeAddresses, record), {
        leaving: record?.leaving ?? [],
        isReset: reset,
      }),
    ),
    disconnectClients,
    resume,
  });
  const { findings, notes, unmet } = resultOfChange(outcome);
  for (const { node, check, message } of findings)
    context.terminal.show(warning('existing', `${node} ${check}: ${message}`));
  for (const note of notes) context.terminal.show(note);
  return unmet;
}

function refuseEditedFile({ file, reading }: ConvergeRequest, stateDir: string): void {
  if (!isDeepStrictEqual(readEditedTopology(file, stateDir).sources, reading.sources))
    throw new Failure({
      exit: 'refused',
      what: `${file} has changed since the plan was made`,
      ...refusalAdvice.changedConcurrently(),
    });
}

export async function installAgents(
  context: CommandContext,
  { targets, packages, settings, parallel, resume }: SshAccess & Pick<ConvergeRequest, 'targets'>,
  nodes: readonly string[],
  { approve, onStep }: StageGuard,
): Promise<void> {
  const outcome = await context.cancellation.abortable((signal) =>
    runChange(
      context,
      installAgentsChange(context, {
        targets: targets.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name)),
        source: { kind: 'files', files: packages, keepsAgent: true },
        settings,
        signal,
        parallel,
        resume,
      }),
      {
        stage: {
          onStep,
          approve(hosts) {
            for (const { target, observation } of hosts)
              if (!(observation instanceof Failure) && observation.plan.kind === 'steps')
                approve(
                  describeInstallEffects(target.nodeAddress.name, observation.probe, observation.plan.steps),
                );
          },
        },
      },
    ),
  );
  const failures = resultOfChange(outcome).flatMap(({ target: { nodeAddress }, outcome: { failure } }) =>
    failure === undefined ? [] : [{ nodeAddress, failure }],
  );
  if (failures.length === 0) return;
  // A combined failure omits the details, which here are the package manager's error.
  if (failures.length > 1)
    for (const { nodeAddress, failure } of failures)
      for (const line of failure.parts.where ?? []) context.terminal.show(`${nodeAddress.name}: ${line}`);
  throw combineNodeFailures(failures);
}
