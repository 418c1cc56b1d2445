/** `coordinator rebuild --recovery-file`: restores a lost cluster on new hosts, under one plan. */

import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import {
  coordinator,
  pinRerunOption,
  rerunCommandWithoutDryRun,
} from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { ageText } from '../../../base/durations.js';
import { Failure } from '../../../base/failure.js';
import { localTimeText } from '../../../base/point-in-time.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { pinUntilOption } from '../../../operations/backup/history/point-in-time.js';
import { parseSnapshotArgument } from '../../../operations/backup/snapshots/sources/plan/snapshot-argument.js';
import {
  executeRebuildStage,
  type RebuildRestoreResult,
} from '../../../operations/rebuild/execute-rebuild.js';
import { describeMissingFile } from '../../../operations/rebuild/lost-files.js';
import { observeRebuild } from '../../../operations/rebuild/observe-rebuild.js';
import {
  planRebuild,
  type RebuildPlan,
  type RebuildStage,
  type RecoveryPoint,
} from '../../../operations/rebuild/plan/plan-rebuild.js';
import { refuseChangedRecoveryPoint } from '../../../operations/rebuild/recovery-point.js';
import type { RebuildRequest } from '../../../operations/rebuild/request.js';
import { patroniResumeNotes } from '../../../operations/recovery/locks/plan/lock-report.js';
import { missingCoordinatorFiles } from '../../../operations/recovery/lost-hosts/rebuild-change.js';
import { runStages, type StagedOutcome } from '../../../operations/runner/run-stages.js';
import { readAgentPackages } from '../../../operations/setup/install-agent/package-files.js';
import { checkedSshOptions } from '../../../operations/setup/install-agent/targets.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { CliOptions } from '../../definitions/index.js';
import { healthExitCode } from '../../output/members.js';
import { failedStageView, stageLines, stagesDocument } from '../../output/stages.js';
import { backUpChangedState } from '../backup/after-change.js';
import { operationResultView } from './restore.js';

export async function rebuildFromBackupHandler(
  context: CommandContext,
  flags: CliOptions<'rebuild'>,
): Promise<CommandView> {
  const { stateDir } = context;
  const request = await requestOf(flags);
  // A refusal suggests another snapshot by replacing this argument.
  pinRerunOption('--from', `s3:${request.snapshot}`);
  let restored: RebuildRestoreResult | undefined;
  const outcome = await runStages<RebuildStage, RebuildPlan>(
    context,
    {
      actions: [loggedActions.restore],
      plan: async () => planRebuild(await observeRebuild(context, request), request),
      preview: (plan) => [planText(plan, stateDir), ...plan.warnings].join('\n'),
      async recheck({ stages }) {
        const restore = stages.find((stage) => stage.name === 'restore');
        if (restore !== undefined) await refuseChangedRecoveryPoint(restore.preview, request, restore.point);
      },
      async execute(stage, guard) {
        restored = await executeRebuildStage(context, request, stage, guard);
      },
    },
    flags,
  );
  // The previous run may have been interrupted before it uploaded the state.
  if (outcome.kind === 'nothingToDo') await backUpChangedState(context);
  const view = await rebuildView(stateDir, request, outcome, restored);
  if (outcome.kind === 'failed' || outcome.done < outcome.plan.stages.length) return view;
  const unmet = missingCoordinatorFiles(await openCluster(stateDir)).map(describeMissingFile);
  // The plan's warnings are repeated in the notes, and include these.
  const notes = (view.notes ?? []).filter((note) => !unmet.some((text) => String(note).endsWith(text)));
  return withUnmet({ ...view, notes }, unmet);
}

async function requestOf(flags: CliOptions<'rebuild'>): Promise<RebuildRequest> {
  const { recoveryFile, from = 's3:latest', until, confirm } = flags;
  if (!recoveryFile)
    throw new Failure({
      exit: 'usage',
      what: '--recovery-file is required',
      ...refusalAdvice.recoveryFileNeeded(),
    });
  const source = parseSnapshotArgument(from, []);
  if (source.kind !== 'bucket')
    throw new Failure({
      exit: 'usage',
      what: `invalid --from ${from}: expected s3:NAME or s3:latest`,
      next: 'to rebuild from a snapshot file, follow docs/guides/lost-cluster.md#rebuild-in-stages',
    });
  if (until !== undefined) pinUntilOption(until);
  const isUnattended = flags.yes && !flags.dryRun && confirm !== undefined;
  return {
    ...flags,
    recoveryFile,
    snapshot: source.name,
    settings: { options: checkedSshOptions(flags.sshOptions), configFile: flags.sshConfig, user: flags.user },
    packages: await readAgentPackages(flags.packages),
    resume: `${rerunCommandWithoutDryRun()}${isUnattended ? ` --yes --confirm ${shellQuote(confirm)}` : ''}`,
  };
}

async function rebuildView(
  stateDir: string,
  { resume }: RebuildRequest,
  outcome: StagedOutcome<RebuildPlan>,
  restored: RebuildRestoreResult | undefined,
): Promise<CommandView> {
  const { plan } = outcome;
  const { cluster, point } = plan;
  const warnings = [...new Set([...plan.warnings, ...(restored?.warnings ?? [])])];
  const document = {
    kind: 'Rebuild',
    cluster,
    ...stagesDocument(outcome),
    recoveryPoint: point ?? null,
    warnings,
    restore: null,
  };
  if (outcome.kind === 'failed') return { document, ...failedStageView(outcome, resume) };
  if (outcome.done < plan.stages.length)
    return {
      document,
      table: planText(plan, stateDir),
      notes: [...warnings, ...outcome.notes, nextStep(resume)],
    };
  const status = nextStep(`${coordinator()} status`);
  if (restored === undefined) {
    const { members } = await (await openMaintenanceContext(stateDir)).observe();
    const record = await readClusterRecord(await StateDir.open(stateDir));
    const paused = record?.edited?.pausedPatroni ?? [];
    const healthy = members.filter((member) => member.healthy);
    return {
      document,
      table: `Cluster ${cluster} is already rebuilt: ${healthy.length} of ${members.length} members healthy`,
      exit: healthExitCode(members),
      notes: [
        ...outcome.notes,
        ...(paused.length === 0
          ? []
          : ['if you have not resumed Patroni since the rebuild, the following still applies']),
        ...patroniResumeNotes(paused, record?.edited?.keptPatroniConfig),
        status,
      ],
    };
  }
  const view = operationResultView(await openCluster(stateDir), restored.result);
  return {
    ...view,
    document: { ...document, restore: view.document },
    table: `${view.table}\n\nCluster ${cluster} is rebuilt${point === undefined ? '' : ` from ${pointText(point)}`}.`,
    notes: [...warnings, ...(view.notes ?? []), status],
  };
}

function planText({ cluster, point, stages }: RebuildPlan, stateDir: string): string {
  const lines = [`Rebuild of ${cluster} (state directory ${stateDir}):`, ...stageLines(stages)];
  if (point !== undefined)
    lines.push(
      `Recovery point: ${pointText(point)}`,
      `  from ${point.snapshot}${point.replaysLog ? ' and the archived log' : ', which no archived log continues'}; any later writes are lost`,
    );
  return lines.join('\n');
}

function pointText({ revision, at }: RecoveryPoint): string {
  if (at === null) return `revision ${revision}`;
  return `revision ${revision}, the state at ${localTimeText(at)} (${ageText(Math.max(0, Date.now() - Date.parse(at)))} ago)`;
}
