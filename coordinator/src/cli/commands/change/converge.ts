/** `coordinator apply -f FILE`. */

import { resolve } from 'node:path';
import { setAppliedFile, suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { durationText } from '../../../base/durations.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';
import { readEditedTopology } from '../../../cluster/record/bootstrapped-record.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { recoveryFileNotes } from '../../../operations/backup/bucket/recovery-file.js';
import { executeConvergeStage } from '../../../operations/converge/execute-stage.js';
import { observeConverge } from '../../../operations/converge/observe-converge.js';
import {
  type ConvergePlan,
  type ConvergeStage,
  planConvergeStages,
} from '../../../operations/converge/plan/plan-stages.js';
import type { ConvergeRequest } from '../../../operations/converge/request.js';
import { runStages, type StagedOutcome } from '../../../operations/runner/run-stages.js';
import { isRenewalDue } from '../../../operations/security/certificates/renew.js';
import { readAgentPackages } from '../../../operations/setup/install-agent/package-files.js';
import { checkedSshOptions, resolveInstallTargets } from '../../../operations/setup/install-agent/targets.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { findRecoveryFile } from '../../../store/state/recovery-file-path.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { CliOptions } from '../../definitions/index.js';
import { healthExitCode } from '../../output/members.js';
import { failedStageView, stageLines, stagesDocument } from '../../output/stages.js';
import { withCertificateRenewal, withRenewalTimerNote } from '../security/certs.js';
import { withRemovedNodesRevoked } from '../security/revocation-restart.js';
import { sshFlagArgs } from '../setup/install.js';
import { pkiNotes, topologyWarnings } from './apply-view.js';

export async function convergeHandler(
  context: CommandContext,
  flags: CliOptions<'apply'>,
): Promise<CommandView> {
  const request = await requestOf(flags, context.stateDir);
  const subject = { request, stateDir: context.stateDir };
  const unmet: string[] = [];
  const outcome = await runStages<ConvergeStage, ConvergePlan>(
    context,
    {
      actions: [
        ...(request.packages.length > 0 ? [loggedActions.install] : []),
        ...(request.reading.topology.etcd.install === undefined ? [] : [loggedActions.upgrade]),
      ],
      plan: async () => planConvergeStages(await observeConverge(context, request)),
      preview: (plan) => convergePreview(plan, subject),
      execute: (stage, guard) =>
        executeConvergeStage(context, request, stage, guard, (text) => unmet.push(text)),
    },
    flags,
  );
  const isConverged = outcome.done === outcome.plan.stages.length;
  const members = isConverged
    ? (await (await openMaintenanceContext(context.stateDir)).observe()).members
    : [];
  const unreported = unmet.filter((text) => !outcome.plan.skipped.includes(text));
  const result = withUnmet(convergeView(outcome, subject, members, flags), unreported);
  if (flags.dryRun) return result;
  const view = isConverged ? await finishConverge(context, flags, outcome, result) : result;
  return { ...view, lastNotes: await keyNotes(context, request, outcome) };
}

/** Also covers a file that an interrupted run has written. */
async function keyNotes(
  { stateDir }: CommandContext,
  { reading }: ConvergeRequest,
  { plan, done }: StagedOutcome<ConvergePlan>,
): Promise<string[]> {
  const isDue = plan.stages.slice(0, done).some(({ name }) => name === 'backup-key' || name === 'bootstrap');
  const file = isDue ? await findRecoveryFile(StateDir.unchecked(stateDir)) : undefined;
  return file === undefined ? [] : recoveryFileNotes(file, reading.topology.snapshots?.s3 !== undefined);
}

/** Completes the revocations and renewals that are due. */
async function finishConverge(
  context: CommandContext,
  flags: CliOptions<'apply'>,
  outcome: StagedOutcome<ConvergePlan>,
  result: CommandView,
): Promise<CommandView> {
  const noted = await withRenewalTimerNote(context, result);
  const removal = {
    nodes: [...new Set([...flags.remove, ...outcome.plan.dropped])],
    yes: flags.yes || (outcome.done > 0 && !outcome.plan.confirmation.isOptional),
    disconnectClients: flags.disconnectClients,
  };
  const view = await withRemovedNodesRevoked(context, noted, removal);
  if (!(await isRenewalDue(context))) return view;
  const renewed = await withCertificateRenewal(context, view);
  return (await isRenewalDue(context))
    ? renewed
    : { ...renewed, document: { ...view.document!, changed: true } };
}

async function requestOf(flags: CliOptions<'apply'>, stateDir: string): Promise<ConvergeRequest> {
  const { file, remove, parallel, dryRun, canary, soakMs, disconnectClients, recoveryFile } = flags;
  const words = [
    ...sshFlagArgs(flags),
    ...(recoveryFile === undefined ? [] : ['--recovery-file', resolve(recoveryFile)]),
    ...(canary === undefined ? [] : ['--canary', canary, '--soak', durationText(soakMs)]),
    ...(remove.length === 0 ? [] : ['--remove', ...remove]),
    ...(disconnectClients ? ['--disconnect-clients'] : []),
    ...(flags.yes && !dryRun ? ['--yes'] : []),
    ...(!dryRun && flags.confirm !== undefined ? ['--confirm', flags.confirm] : []),
  ];
  setAppliedFile(resolve(file), words);
  const reading = readEditedTopology(file, stateDir);
  return {
    file,
    reading,
    recoveryFile,
    remove,
    disconnectClients,
    parallel,
    dryRun,
    replacement: flags.yes && flags.confirm === undefined ? 'unconfirmed' : 'allowed',
    canary: canary === undefined ? undefined : { node: canary, soakMs },
    targets: resolveInstallTargets(nodeAddressesOf(reading.topology), [], flags.hosts),
    settings: { options: checkedSshOptions(flags.sshOptions), configFile: flags.sshConfig, user: flags.user },
    packages: await readAgentPackages(flags.packages),
    resume: suggestedApplyCommand(),
  };
}

interface Subject {
  readonly request: ConvergeRequest;
  readonly stateDir: string;
}

/** Formats the plan shown above the confirmation prompt. */
function convergePreview(plan: ConvergePlan, subject: Subject): string {
  return [stagesText(plan, subject), ...warningsOf(plan, subject)].join('\n');
}

/**
 * `members` is the state of the members after the last stage, or empty if any stage has not completed. Every outcome
 * produces a document with the same fields.
 */
function convergeView(
  outcome: StagedOutcome<ConvergePlan>,
  subject: Subject,
  members: readonly MemberState[],
  { exitCode }: Pick<CliOptions<'apply'>, 'exitCode'>,
): CommandView {
  const { plan, done } = outcome;
  const { file, reading, resume } = subject.request;
  const { name: cluster } = reading.topology;
  const document = {
    kind: 'Converge',
    cluster,
    ...stagesDocument(outcome),
    removed: plan.removed,
    recoveryFile: plan.stages.find((stage) => stage.name === 'backup-key')?.recoveryFile ?? null,
    warnings: warningsOf(plan, subject),
  };
  if (outcome.kind === 'failed') return { ...failedStageView(outcome, resume), document };
  if (done < plan.stages.length)
    return {
      document,
      table: stagesText(plan, subject),
      exit: exitCode ? 'pending' : 'ok',
      notes: [...document.warnings, ...outcome.notes, nextStep(resume)],
    };
  const down = members.filter(({ healthy }) => !healthy);
  const match =
    plan.removed.length > 0
      ? `lacks ${plan.removed.join(', ')}, which ${file} lists`
      : `${done === 0 ? 'already matches' : 'now matches'} ${file}`;
  const view = {
    document,
    table: `Cluster ${cluster} ${match}: ${members.length - down.length} of ${members.length} members healthy`,
    exit: healthExitCode(members),
    notes: [
      ...(done === 0 ? warningsOf({ ...plan, skipped: [] }, subject) : []),
      ...down.map(({ node, why }) => `${node} is not healthy: ${why}`),
      ...plan.stages.flatMap((stage) => (stage.name === 'apply' ? pkiNotes(stage.apply.plan) : [])),
      ...(done > 0 || down.length > 0 ? [nextStep(`${coordinator()} status`)] : []),
    ],
  };
  return withUnmet(view, plan.skipped);
}

function stagesText({ stages }: ConvergePlan, { request, stateDir }: Subject): string {
  return [
    `Cluster ${request.reading.topology.name} (state directory ${stateDir}):`,
    ...stageLines(stages),
  ].join('\n');
}

function warningsOf({ warnings, skipped }: ConvergePlan, { request: { reading } }: Subject): string[] {
  return [
    ...topologyWarnings(reading),
    // The result repeats these, and exits with 3.
    ...skipped.map((text) => warning('existing', text)),
    ...warnings,
  ];
}
