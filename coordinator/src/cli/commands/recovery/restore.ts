/** `coordinator restore` replaces the cluster's data with a snapshot, and `restore undo` moves the previous data back. */

import { existsSync } from 'node:fs';
import { coordinator, pinArgument, storedCommand, withoutDryRun } from '../../../base/advice/coordinator.js';
import { nextStep } from '../../../base/advice/next-step.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure, type Remedy } from '../../../base/failure.js';
import type { View } from '../../../base/view.js';
import { isOnNewHosts } from '../../../cluster/record/cluster-record.js';
import { isUndoing } from '../../../cluster/record/finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { type AfterSnapshot, archivedAfter } from '../../../operations/backup/history/after-snapshot.js';
import type { UntilRequest } from '../../../operations/backup/history/failures.js';
import {
  type ResolvedUntil,
  untilAliases,
  withPointInTime,
} from '../../../operations/backup/history/point-in-time.js';
import type { SnapshotRequest } from '../../../operations/backup/snapshots/sources/plan/snapshot-argument.js';
import { withSnapshotArgument } from '../../../operations/backup/snapshots/sources/resolve-snapshot.js';
import type { RestorePlan } from '../../../operations/recovery/from-snapshot/plan/plan-restore.js';
import {
  isSamePoint,
  requireSameExact,
  type StartedWith,
} from '../../../operations/recovery/from-snapshot/plan/rerun.js';
import { bootstrappedRecord, readStartedWith } from '../../../operations/recovery/from-snapshot/record.js';
import {
  type RestorableFile,
  readRestorable,
} from '../../../operations/recovery/from-snapshot/restorable-file.js';
import {
  type ObservedRestore,
  RestoreChange,
  restorableRecord,
} from '../../../operations/recovery/from-snapshot/restore-change.js';
import { resumeChange } from '../../../operations/recovery/from-snapshot/resume-change.js';
import {
  type OperationResult,
  restoreCommand,
} from '../../../operations/recovery/from-snapshot/run-operation.js';
import { undoChange } from '../../../operations/recovery/from-snapshot/undo-change.js';
import { declined, runChange } from '../../../operations/runner/run-change.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { unfinishedMigration } from '../../../store/state/migration-record.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { Options } from '../../definitions/index.js';
import { withQuotaCheck } from './restore-quota.js';
import { nothingToResumeView, restoredView, restorePlanText, undoPlanText } from './restore-view.js';

export async function restore(context: CommandContext, given: Options<'restore'>): Promise<View> {
  if (given.resume) return resumeRestore(context, given.timeoutMs);
  if (given.until !== undefined) {
    // The snapshot is optional here, so a trailing word is one only if it cannot be a node name.
    const { file, without } = given.without.at(-1)?.includes(':')
      ? fileAndNodes(given.snapshot, given.without)
      : { file: given.snapshot, without: given.without };
    const request = { ...given, until: given.until, argument: file, isRepeatable: given.dryRun };
    return restoreUntil(context, request, { ...given, without });
  }
  const { file, without } = fileAndNodes(given.snapshot, given.without);
  if (file === undefined) throw missingSnapshotArgument();
  const { recoveryFile, credentialsFile } = given;
  return restoreSnapshot(context, { argument: file, recoveryFile, credentialsFile }, { ...given, without });
}

/**
 * Separates the snapshot file name from the node names, because `--without NODE...` consumes all remaining arguments,
 * including a trailing file name.
 */
export function fileAndNodes(file: string | undefined, without: readonly string[]) {
  return file === undefined && without.length > 1
    ? { file: without.at(-1), without: without.slice(0, -1) }
    : { file, without };
}

async function restoreSnapshot(
  context: CommandContext,
  request: SnapshotRequest,
  flags: Options<'restore'>,
): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  const record = flags.dryRun ? await restorableRecord(cluster) : await readClusterRecord(cluster.state);
  const { argument } = request;
  const alias = /^(s3:)?latest$/.test(argument) && !existsSync(argument) ? argument : undefined;
  // By now, the alias may refer to another snapshot, or the node that stores the snapshot may be unreachable.
  if (alias !== undefined && (await isInterrupted(cluster.state, alias))) {
    context.terminal.show(
      `resuming the interrupted restore with the snapshot that was ${alias} when it began`,
    );
    return resumeRerun(context, flags);
  }
  const canUndo = record === undefined || !(await isOnNewHosts(cluster.state, record.bootstrapId));
  return withSnapshotArgument(context, cluster, request, async ({ name, sha256, listing, withFile }) => {
    // The nodes already have the snapshot of an interrupted restore, so resuming needs no download.
    if (sha256 !== undefined && isRerun(record, name, sha256, canUndo)) return resumeRerun(context, flags);
    return withFile(async (path) => {
      const file = await context.progress.phase('Read the snapshot', () => readRestorable(path));
      if (isRerun(record, name, file.sha256, canUndo)) return resumeRerun(context, flags);
      pinArgument(argument, name);
      const revision = Number(file.backend.revision);
      const after = await archivedAfter(cluster, { argument: name, sha256: file.sha256, revision, listing });
      return restoreFrom(context, cluster, name, file, { ...flags, alias }, after);
    });
  });
}

/** The replay finishes before anything is stopped. Its result is not reproducible, so a rerun resumes instead. */
async function restoreUntil(
  context: CommandContext,
  request: UntilRequest,
  flags: Options<'restore'>,
): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  const aliases = untilAliases(request);
  if (!flags.dryRun && (await isInterrupted(cluster.state, aliases.alias))) {
    context.terminal.show('resuming the interrupted restore with the revision that it began with');
    return resumeRerun(context, flags);
  }
  await restorableRecord(cluster);
  return withPointInTime(context, cluster, request, async ({ name, path, until }) => {
    const file = await context.progress.phase('Read the snapshot', () => readRestorable(path));
    const view = await restoreFrom(context, cluster, name, file, { ...flags, ...aliases }, { until });
    return { ...view, document: { ...view.document!, until } };
  });
}

async function isInterrupted(state: StateDir, alias: string): Promise<boolean> {
  const record = await readClusterRecord(state);
  return isSamePoint(await readStartedWith(state, record?.underWay?.id), alias);
}

/** Resumes because the interrupted command was repeated, as opposed to `--resume`. */
async function resumeRerun(
  context: CommandContext,
  { exact, timeoutMs }: Pick<Options<'restore'>, 'exact' | 'timeoutMs'>,
): Promise<View> {
  const state = await StateDir.open(context.stateDir);
  const record = await bootstrappedRecord(state);
  const canUndo = !isUndoing(record) && !(await isOnNewHosts(state, record.bootstrapId));
  requireSameExact(await readStartedWith(state, record.underWay?.id), exact, canUndo);
  return resumeRestore(context, timeoutMs);
}

/** Whether a restore of this snapshot was interrupted. Throws Failure if the interrupted restore used another one. */
function isRerun(record: ClusterRecord | undefined, name: string, sha256: string, canUndo: boolean): boolean {
  if (record?.underWay?.kind !== 'restore') return false;
  const started = record.edited?.originalSha256 ?? record.underWay.snapshot.sha256;
  if (started === sha256) return true;
  // `restorableRecord` handles operations that restore the members' own data.
  if (record.underWay.command !== restoreCommand || (record.readdressing ?? record.undoes) !== undefined)
    return false;
  throw new Failure({
    exit: 'refused',
    what: `a restore has not finished: operation ${record.underWay.id}`,
    where: [`it uses snapshot ${started.slice(0, 12)}, but ${name} is ${sha256.slice(0, 12)}`],
    ...otherSnapshotUnderWayAdvice({ canTakeBack: canUndo }),
  });
}

async function restoreFrom(
  context: CommandContext,
  cluster: Cluster,
  path: string,
  file: RestorableFile,
  flags: Options<'restore'> & Pick<StartedWith, 'alias' | 'pinnedAlias'>,
  { until, omitted, lines = [] }: Partial<AfterSnapshot> & { readonly until?: ResolvedUntil },
): Promise<View> {
  const { sha256, bytes, seal } = file;
  const preview = (plan: RestorePlan, observed: ObservedRestore) =>
    restorePlanText({ ...file, path }, { ...plan, losses: [...plan.losses, ...lines] }, observed, until);
  const outcome = await runChange(context, new RestoreChange(context, { ...flags, file }), {
    ...flags,
    preview,
  });
  const { plan, observed, notes } = outcome;
  if (outcome.kind === 'done') {
    const view = await resultView(observed.cluster, outcome.result);
    return omitted === undefined ? view : { ...view, notes: [...lines, ...(view.notes ?? [])] };
  }
  return {
    document: {
      ...plan,
      ...observed.tested.locks,
      kind: 'RestorePlan',
      cluster: cluster.topology.name,
      etcdVersion: observed.etcd.version.text,
      file: path,
      sha256,
      bytes,
      seal,
      ...(omitted && { omitted }),
    },
    table: preview(plan, observed),
    notes: [
      'a copy of the snapshot remains on these nodes',
      ...notes,
      ...(flags.dryRun ? [nextStep(withoutDryRun())] : []),
    ],
  };
}

/** Resumes an interrupted restore. `begin` is the command to suggest if there is nothing to resume. */
export async function resumeRestore(
  context: CommandContext,
  timeoutMs: number,
  begin = `${coordinator()} restore FILE`,
): Promise<View> {
  const record = await bootstrappedRecord(await StateDir.open(context.stateDir));
  const outcome = await runChange(
    context,
    resumeChange(context, isUndoing(record) ? loggedActions.restoreUndo : loggedActions.restore, timeoutMs),
  );
  if (outcome.kind !== 'done') throw declined();
  const { observed, result } = outcome;
  const view =
    'operation' in result ? await resultView(observed.cluster, result) : nothingToResumeView(result, begin);
  if ((await unfinishedMigration(observed.cluster.state, result.record)) === undefined) return view;
  return {
    ...view,
    notes: [
      ...(view.notes ?? []),
      nextStep('run the same migrate command again to compare the keys with the source'),
    ],
  };
}

export async function resultView(cluster: Cluster, result: OperationResult): Promise<View> {
  const onNewHosts = await isOnNewHosts(cluster.state, result.operation.id);
  return withQuotaCheck(cluster, result.seen, (seen) =>
    restoredView(cluster, { ...result, seen }, onNewHosts),
  );
}

function missingSnapshotArgument(): Failure {
  return new Failure({
    exit: 'usage',
    what: 'no snapshot file specified',
    next: `${coordinator()} restore FILE (see ${coordinator()} snapshot list), ${coordinator()} restore --until TIME, or ${coordinator()} restore --resume`,
  });
}

function otherSnapshotUnderWayAdvice({ canTakeBack }: { canTakeBack: boolean }): Remedy {
  return {
    cause: 'a restore must finish with the snapshot that it started with',
    next: `${coordinator()} restore --resume   # finishes with the original snapshot${canTakeBack ? `\nto roll back instead: ${coordinator()} restore undo` : ''}`,
  };
}

export async function restoreUndo(context: CommandContext, flags: Options<'restore undo'>): Promise<View> {
  const { unsupported } = flags;
  if (unsupported.length > 0)
    throw new Failure({
      exit: 'usage',
      what: `restore undo does not accept ${unsupported.join(', ')}`,
      cause:
        'an undo uses the data that the restore moved aside, and raises the revision if etcd supports that',
      next: `${coordinator()} restore undo --dry-run`,
    });
  const record = await bootstrappedRecord(await StateDir.open(context.stateDir));
  if (flags.resume && !isUndoing(record)) {
    if (record.underWay === undefined)
      return resumeRestore(context, flags.timeoutMs, `${coordinator()} restore undo`);
    throw new Failure({
      exit: 'refused',
      what: `there is no undo to resume, but operation ${record.underWay.id} has not finished`,
      next: `${storedCommand(record.underWay.command)}   # finishes that operation`,
    });
  }
  if (isUndoing(record) && flags.without.length === 0 && !flags.dryRun)
    return flags.resume ? resumeRestore(context, flags.timeoutMs) : resumeRerun(context, flags);
  const outcome = await runChange(context, undoChange(context, flags), { ...flags, preview: undoPlanText });
  const { plan, observed, notes } = outcome;
  if (outcome.kind === 'done') return restoredView(observed.cluster, outcome.result);
  return {
    document: {
      ...plan,
      ...observed.previous.locks,
      kind: 'RestoreUndoPlan',
      cluster: observed.cluster.topology.name,
      operation: observed.of,
    },
    table: undoPlanText(plan, observed),
    notes: [...notes, ...(flags.dryRun ? [nextStep(withoutDryRun())] : [])],
  };
}
