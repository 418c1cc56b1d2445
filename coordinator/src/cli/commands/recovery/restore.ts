/** `coordinator restore` replaces the cluster's data with a snapshot, and `restore undo` moves the previous data back. */

import { nextStep } from '../../../base/advice/next-step.js';
import {
  coordinator,
  pinRerunArgument,
  rerunCommandWithFlag,
  rerunCommandWithoutDryRun,
} from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import type { SnapshotCopy } from '../../../cluster/agents/distribute.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import type { UnfinishedOperation } from '../../../cluster/record/unfinished-restore.js';
import { describeUnfinishedOperation } from '../../../cluster/record/unfinished-restore.js';
import type { PointInTimeRequest } from '../../../operations/backup/history/failures.js';
import {
  pointInTimeAuditAliases,
  type ResolvedPointInTime,
  withPointInTimeSource,
} from '../../../operations/backup/history/point-in-time.js';
import {
  findWritesAfterSnapshot,
  type WritesAfterSnapshot,
} from '../../../operations/backup/history/writes-after-snapshot.js';
import { refuseDamagedDatabase } from '../../../operations/backup/snapshots/snapshot-defects.js';
import {
  isLatestAlias,
  type SnapshotRequest,
} from '../../../operations/backup/snapshots/sources/plan/snapshot-argument.js';
import {
  isLocalFile,
  withSnapshotArgument,
} from '../../../operations/backup/snapshots/sources/resolve-snapshot.js';
import type { OpenSnapshot } from '../../../operations/recovery/from-snapshot/pipeline/open-snapshot.js';
import { withOpenSnapshot } from '../../../operations/recovery/from-snapshot/pipeline/open-snapshot.js';
import {
  readBootstrappedRecord,
  readOriginalRestoreOptions,
} from '../../../operations/recovery/from-snapshot/pipeline/record.js';
import type { ClusterOperationResult } from '../../../operations/recovery/from-snapshot/pipeline/run-operation.js';
import type { RestorePlan } from '../../../operations/recovery/from-snapshot/plan/plan-restore.js';
import {
  decideRestoreStart,
  type InterruptedRestore,
  type OriginalRestoreOptions,
  requireSameExactFlag,
  requireSameUsersFlag,
} from '../../../operations/recovery/from-snapshot/plan/rerun.js';
import { reviewDocument } from '../../../operations/recovery/from-snapshot/plan/review-findings.js';
import {
  RestoreChange,
  type RestoreObservation,
  readRecordForRestore,
} from '../../../operations/recovery/from-snapshot/restore-change.js';
import { resumeRestoreChange } from '../../../operations/recovery/from-snapshot/resume-change.js';
import { undoRestoreChange } from '../../../operations/recovery/from-snapshot/undo-change.js';
import { fetchSurvivorSnapshots } from '../../../operations/recovery/lost-quorum/fetch-survivors.js';
import { declinedFailure, runChange } from '../../../operations/runner/run-change.js';
import { runRestore } from '../../../operations/runner/run-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { unfinishedMigration } from '../../../store/state/migration-record.js';
import { readRecoveryGrade } from '../../../store/state/recovery-files.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { CliOptions } from '../../definitions/index.js';
import { withSurvivorSnapshots } from './recover-view.js';
import { withQuotaCheck } from './restore-quota.js';
import { nothingToResumeView, restoredClusterView, restorePlanText, undoPlanText } from './restore-view.js';
import { gradedResultView } from './salvage-view.js';

export function restoreHandler(context: CommandContext, flags: CliOptions<'restore'>): Promise<CommandView> {
  return runRestore(context, loggedActions.restore, flags, (restoring) => restore(restoring, flags));
}

async function restore(context: CommandContext, given: CliOptions<'restore'>): Promise<CommandView> {
  if (given.resume) return resumeRestore(context, given.timeoutMs);
  if (given.until !== undefined) {
    // The snapshot is optional here, so a trailing word is one only if it cannot be a node name.
    const { file, without } = given.without.at(-1)?.includes(':')
      ? splitFileAndNodeArgs(given.snapshot, given.without)
      : { file: given.snapshot, without: given.without };
    const request = { ...given, until: given.until, argument: file, isRepeatable: given.dryRun };
    return restoreUntil(context, request, { ...given, without });
  }
  const { file, without } = splitFileAndNodeArgs(given.snapshot, given.without);
  if (file === undefined) throw missingSnapshotArgument();
  const { recoveryFile, credentialsFile } = given;
  return restoreSnapshot(context, { argument: file, recoveryFile, credentialsFile }, { ...given, without });
}

/**
 * Separates the snapshot file name from the node names, because `--without NODE...` consumes all remaining arguments,
 * including a trailing file name.
 */
export function splitFileAndNodeArgs(file: string | undefined, without: readonly string[]) {
  return file === undefined && without.length > 1
    ? { file: without.at(-1), without: without.slice(0, -1) }
    : { file, without };
}

async function restoreSnapshot(
  context: CommandContext,
  request: SnapshotRequest,
  flags: CliOptions<'restore'>,
): Promise<CommandView> {
  const cluster = await openCluster(context.stateDir);
  const { dryRun, exact, restoreUsers } = flags;
  if (dryRun) await readRecordForRestore(cluster);
  const interrupted = await readInterruptedRestore(cluster.state);
  const { argument } = request;
  const alias = isLatestAlias(argument) && !(await isLocalFile(argument)) ? argument : undefined;
  // The node that stores the snapshot may be unreachable by now, and the others have a copy. So resume as early as possible.
  if (decideRestoreStart(interrupted, { dryRun, exact, restoreUsers, alias }) === 'resume') {
    context.terminal.show(
      `resuming the interrupted restore with the snapshot that was ${alias} when it began`,
    );
    return resumeRestore(context, flags.timeoutMs);
  }
  return withSnapshotArgument(context, cluster, { ...request, replacesCluster: true }, async (source) => {
    const { name, listing } = source;
    const resumes = (sha256: string): boolean =>
      decideRestoreStart(interrupted, { dryRun, exact, restoreUsers, snapshot: { name, sha256 } }) ===
      'resume';
    if (source.sha256 !== undefined && resumes(source.sha256)) return resumeRestore(context, flags.timeoutMs);
    return withOpenSnapshot(context.progress, source, async (snapshot) => {
      const { sha256 } = snapshot.copy;
      if (resumes(sha256)) return resumeRestore(context, flags.timeoutMs, undefined, snapshot.copy);
      pinRerunArgument(argument, name);
      const revision = Number(snapshot.backend.revision);
      const after = await findWritesAfterSnapshot(cluster, { argument: name, sha256, revision, listing });
      return restoreFrom(context, cluster, snapshot, { ...flags, alias }, after);
    });
  });
}

/** The replay finishes before anything is stopped. Its result is not reproducible, so a rerun resumes instead. */
async function restoreUntil(
  context: CommandContext,
  request: PointInTimeRequest,
  flags: CliOptions<'restore'>,
): Promise<CommandView> {
  const cluster = await openCluster(context.stateDir);
  const aliases = pointInTimeAuditAliases(request);
  const { dryRun, exact, restoreUsers } = flags;
  const attempt = { dryRun, exact, restoreUsers, alias: aliases.alias };
  if (decideRestoreStart(await readInterruptedRestore(cluster.state), attempt) === 'resume') {
    context.terminal.show('resuming the interrupted restore with the revision that it began with');
    return resumeRestore(context, flags.timeoutMs);
  }
  await readRecordForRestore(cluster);
  return withPointInTimeSource(context, cluster, request, async (source, until) => {
    const view = await withOpenSnapshot(context.progress, source, (snapshot) =>
      restoreFrom(context, cluster, snapshot, { ...flags, ...aliases }, { until }),
    );
    return { ...view, document: { ...view.document!, until } };
  });
}

async function readInterruptedRestore(state: StateDir): Promise<InterruptedRestore> {
  const record = await readClusterRecord(state);
  const operation = await describeUnfinishedOperation(state, record);
  return { record, operation, options: await readOriginalRestoreOptions(state, record?.underWay?.id) };
}

async function readUnfinishedOperation({
  stateDir,
}: CommandContext): Promise<UnfinishedOperation | undefined> {
  const state = await StateDir.open(stateDir);
  return describeUnfinishedOperation(state, await readBootstrappedRecord(state));
}

async function restoreFrom(
  context: CommandContext,
  cluster: Cluster,
  snapshot: OpenSnapshot,
  flags: CliOptions<'restore'> & Pick<OriginalRestoreOptions, 'alias' | 'pinnedAlias'>,
  {
    until,
    omitted,
    omission,
    lines = [],
  }: Partial<WritesAfterSnapshot> & { readonly until?: ResolvedPointInTime },
): Promise<CommandView> {
  if (!flags.skipHashCheck) refuseDamagedDatabase(snapshot, rerunCommandWithFlag('--skip-hash-check'));
  const { sha256, bytes } = snapshot.copy;
  const preview = (plan: RestorePlan, observed: RestoreObservation) =>
    restorePlanText(snapshot, { ...plan, losses: [...plan.losses, ...lines] }, observed, until);
  const change = new RestoreChange(context, {
    ...flags,
    snapshot,
    omission,
    consent: { clusterIds: flags.moveAside },
  });
  const outcome = await runChange(context, change, { ...flags, preview });
  const { plan, observed, notes } = outcome;
  if (outcome.kind === 'done') {
    const view = operationResultView(observed.cluster, outcome.result);
    return omitted === undefined ? view : { ...view, notes: [...lines, ...(view.notes ?? [])] };
  }
  return {
    document: {
      ...plan,
      ...reviewDocument(observed.tested.reviewed.findings, plan.warnings),
      kind: 'RestorePlan',
      cluster: cluster.topology.name,
      etcdVersion: observed.etcd.version.text,
      file: snapshot.name,
      sha256,
      bytes,
      seal: snapshot.seal,
      ...(omitted && { omitted }),
    },
    table: preview(plan, observed),
    notes: [...notes, ...(flags.dryRun ? [nextStep(rerunCommandWithoutDryRun())] : [])],
  };
}

/** Resumes an interrupted restore. `begin` is the command to suggest if there is nothing to resume. */
export async function resumeRestore(
  context: CommandContext,
  timeoutMs: number,
  begin = `${coordinator()} restore FILE`,
  original?: SnapshotCopy,
): Promise<CommandView> {
  const operation = await readUnfinishedOperation(context);
  const outcome = await runChange(
    context,
    resumeRestoreChange(
      context,
      operation?.kind === 'undo' ? loggedActions.restoreUndo : loggedActions.restore,
      timeoutMs,
      original,
    ),
  );
  if (outcome.kind !== 'done') throw declinedFailure();
  const { observed, result } = outcome;
  const { cluster } = observed;
  const copies = await fetchSurvivorSnapshots(context, cluster, result.record);
  const view =
    'operation' in result
      ? gradedResultView(
          operationResultView(cluster, result),
          await readRecoveryGrade(cluster.state, result.operation.id),
        )
      : nothingToResumeView(result, copies.length === 0 ? begin : undefined);
  const notes = [...(view.notes ?? [])];
  if ((await unfinishedMigration(cluster.state, result.record)) !== undefined)
    notes.push(nextStep('run the same migrate command again to compare the keys with the source'));
  return withSurvivorSnapshots({ ...view, notes }, copies);
}

export function operationResultView(cluster: Cluster, result: ClusterOperationResult): CommandView {
  return withQuotaCheck(cluster, result.observation, (observation) =>
    restoredClusterView(cluster, { ...result, observation }),
  );
}

function missingSnapshotArgument(): Failure {
  return new Failure({
    exit: 'usage',
    what: 'no snapshot file specified',
    next: `${coordinator()} restore FILE (see ${coordinator()} snapshot list), ${coordinator()} restore --until TIME, or ${coordinator()} restore --resume`,
  });
}

export function restoreUndoHandler(
  context: CommandContext,
  flags: CliOptions<'restore undo'>,
): Promise<CommandView> {
  return runRestore(context, loggedActions.restoreUndo, flags, (restoring) => undoRestore(restoring, flags));
}

async function undoRestore(context: CommandContext, flags: CliOptions<'restore undo'>): Promise<CommandView> {
  const { unsupported } = flags;
  if (unsupported.length > 0)
    throw new Failure({
      exit: 'usage',
      what: `restore undo does not accept ${unsupported.join(', ')}`,
      cause:
        'an undo uses the data that the restore moved aside, and raises the revision if etcd supports that',
      next: `${coordinator()} restore undo --dry-run`,
    });
  const operation = await readUnfinishedOperation(context);
  if (flags.resume && operation?.kind !== 'undo') {
    if (operation === undefined)
      return resumeRestore(context, flags.timeoutMs, `${coordinator()} restore undo`);
    throw new Failure({
      exit: 'refused',
      what: `there is no undo to resume, but operation ${operation.id} has not finished`,
      next: `${operation.resume}   # finishes that operation`,
    });
  }
  if (operation?.kind === 'undo' && flags.without.length === 0 && !flags.dryRun) {
    const started = await readOriginalRestoreOptions(await StateDir.open(context.stateDir), operation.id);
    if (!flags.resume) {
      requireSameExactFlag(started, flags.exact, operation);
      requireSameUsersFlag(started, flags.restoreUsers, operation);
    }
    return resumeRestore(context, flags.timeoutMs);
  }
  const outcome = await runChange(context, undoRestoreChange(context, flags), {
    ...flags,
    preview: undoPlanText,
  });
  const { plan, observed, notes } = outcome;
  if (outcome.kind === 'done') return restoredClusterView(observed.cluster, outcome.result);
  return {
    document: {
      ...plan,
      ...reviewDocument(observed.previous.reviewed.findings, plan.warnings),
      remaining: observed.space.remaining,
      kind: 'RestoreUndoPlan',
      cluster: observed.cluster.topology.name,
      operation: observed.of,
    },
    table: undoPlanText(plan, observed),
    notes: [...notes, ...(flags.dryRun ? [nextStep(rerunCommandWithoutDryRun())] : [])],
  };
}
