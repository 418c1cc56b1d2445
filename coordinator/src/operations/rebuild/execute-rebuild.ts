/** Runs one stage of `rebuild --recovery-file` by calling the operation that the corresponding command uses. */

import type { CommandContext } from '../../base/context.js';
import { openCluster } from '../../cluster/record/open-cluster.js';
import { loggedActions } from '../../store/audit/logged-actions.js';
import { StateDir } from '../../store/state/state-dir.js';
import { withPointInTimeSnapshot } from '../backup/history/point-in-time.js';
import { withSnapshotArgument } from '../backup/snapshots/sources/resolve-snapshot.js';
import { createStateFromFiles } from '../backup/state/transfer-state.js';
import { applyTopology, bootstrapNodes, installAgents } from '../converge/execute-stage.js';
import { storeEtcdFile } from '../install-etcd/etcd-file.js';
import type { RestorePlan } from '../recovery/from-snapshot/plan/plan-restore.js';
import { readRestorableSnapshot } from '../recovery/from-snapshot/restorable-snapshot.js';
import { RestoreChange, type RestoreObservation } from '../recovery/from-snapshot/restore-change.js';
import { resumeRestoreChange } from '../recovery/from-snapshot/resume-change.js';
import type { ClusterOperationResult } from '../recovery/from-snapshot/run-operation.js';
import { formatLockReport, noLockChanges } from '../recovery/locks/plan/lock-report.js';
import { rebuildChange } from '../recovery/lost-hosts/rebuild-change.js';
import { resultOfChange, runChange } from '../runner/run-change.js';
import { type StageGuard, stageRunOptions } from '../runner/run-stages.js';
import { recreateLostFile } from './lost-files.js';
import { describeForgetHostsEffect, type RebuildStage, type RecoveryPoint } from './plan/plan-rebuild.js';
import { bucketRestoreRequest, refuseChangedRecoveryPoint } from './recovery-point.js';
import { rebuildAuditAliases } from './refuse-other-recovery-point.js';
import type { RebuildRequest } from './request.js';

export interface RebuildRestoreResult {
  readonly result: ClusterOperationResult;
  /** The warnings that depend on the restored data or on the hosts' etcd, so the rebuild's plan could not show them. */
  readonly warnings: readonly string[];
}

/** Returns undefined unless the stage completed the restore. */
export async function executeRebuildStage(
  context: CommandContext,
  request: RebuildRequest,
  stage: RebuildStage,
  guard: StageGuard,
): Promise<RebuildRestoreResult | undefined> {
  switch (stage.name) {
    case 'import-state':
      guard.onStep();
      await createStateFromFiles(context.stateDir, stage.backup.files, stage.backup.name);
      return;
    case 'forget-hosts':
      await runChange(
        context,
        rebuildChange(context),
        stageRunOptions(guard, ({ clusterId }) => [describeForgetHostsEffect(clusterId)]),
      );
      return;
    case 'apply':
      await applyTopology(context, stage.apply, request.resume, guard);
      return;
    case 'copy-files': {
      const state = await StateDir.open(context.stateDir);
      await state.whileLocked('coordinator rebuild', async () => {
        guard.onStep();
        for (const file of stage.files) await recreateLostFile(file);
        if (stage.etcdFile !== undefined) await storeEtcdFile(state, stage.etcdFile);
      });
      return;
    }
    case 'install':
      await installAgents(context, { ...request, targets: stage.targets }, stage.nodes, guard);
      return;
    case 'bootstrap':
      await bootstrapNodes(context, guard);
      return;
    case 'restore':
      await refuseChangedRecoveryPoint(stage.preview, request, stage.point);
      return withRecoveredFile(context, request, stage.point, (path) =>
        restore(context, request, path, guard),
      );
    case 'resume-restore': {
      const change = resumeRestoreChange(context, loggedActions.restore, request.timeoutMs);
      const result = resultOfChange(
        await runChange(
          context,
          change,
          stageRunOptions(guard, () => []),
        ),
      );
      return 'operation' in result ? { result, warnings: [] } : undefined;
    }
  }
}

async function withRecoveredFile<T>(
  context: CommandContext,
  request: RebuildRequest,
  { snapshot, replaysLog }: RecoveryPoint,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const cluster = await openCluster(context.stateDir);
  const query = bucketRestoreRequest(request, snapshot);
  return replaysLog
    ? withPointInTimeSnapshot(context, cluster, query, ({ path }) => use(path))
    : withSnapshotArgument(context, cluster, query, ({ withFile }) => withFile(use));
}

async function restore(
  context: CommandContext,
  rebuild: RebuildRequest,
  path: string,
  guard: StageGuard,
): Promise<RebuildRestoreResult> {
  const file = await context.progress.phase('Read the snapshot', () => readRestorableSnapshot(path));
  const { exact, timeoutMs } = rebuild;
  const request = {
    ...rebuildAuditAliases(rebuild),
    file,
    exact,
    timeoutMs,
    without: [],
    bumpRevision: undefined,
    skipHashCheck: false,
  };
  const outcome = await runChange(
    context,
    new RestoreChange(context, request),
    stageRunOptions(guard, restoreEffects),
  );
  // The result reports the paused clusters itself.
  const unpaused = outcome.observed.tested.locks.patroni.filter(({ mode }) => mode !== 'pause');
  return {
    result: resultOfChange(outcome),
    warnings: [
      ...outcome.plan.warnings.map((line) => `warning: ${line}`),
      ...formatLockReport({ ...noLockChanges, patroni: unpaused }),
    ],
  };
}

/** No rebuild plan has this effect, so the stage stops if another command has restored the cluster in the meantime. */
function restoreEffects(_plan: RestorePlan, { record }: RestoreObservation): string[] {
  return record.completedAt === undefined ? [] : ['replace the data of a running cluster'];
}
