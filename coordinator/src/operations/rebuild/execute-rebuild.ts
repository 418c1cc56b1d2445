/** Runs one stage of `rebuild --recovery-file` by calling the operation that the corresponding command uses. */

import type { CommandContext } from '../../base/context.js';
import { openCluster } from '../../cluster/record/open-cluster.js';
import { loggedActions } from '../../store/audit/logged-actions.js';
import { StateDir } from '../../store/state/state-dir.js';
import { withPointInTimeSource } from '../backup/history/point-in-time.js';
import { withSnapshotArgument } from '../backup/snapshots/sources/resolve-snapshot.js';
import type { SnapshotSource } from '../backup/snapshots/sources/snapshot-source.js';
import { createStateFromFiles } from '../backup/state/transfer-state.js';
import { applyTopology, bootstrapNodes, installAgents } from '../converge/execute-stage.js';
import { storeEtcdFile } from '../install-etcd/etcd-file.js';
import type { OpenSnapshot } from '../recovery/from-snapshot/pipeline/open-snapshot.js';
import { withOpenSnapshot } from '../recovery/from-snapshot/pipeline/open-snapshot.js';
import type { ClusterOperationResult } from '../recovery/from-snapshot/pipeline/run-operation.js';
import type { RestorePlan } from '../recovery/from-snapshot/plan/plan-restore.js';
import { formatReview } from '../recovery/from-snapshot/plan/review-findings.js';
import { RestoreChange, type RestoreObservation } from '../recovery/from-snapshot/restore-change.js';
import { resumeRestoreChange } from '../recovery/from-snapshot/resume-change.js';
import { noLockChanges } from '../recovery/locks/plan/lock-report.js';
import { rebuildChange } from '../recovery/lost-hosts/rebuild-change.js';
import { resultOfChange, runChange } from '../runner/run-change.js';
import { type StageGuard, stageRunOptions } from '../runner/run-stages.js';
import { recreateLostFile } from './lost-files.js';
import { describeForgetHostsEffect, type RebuildStage, type RecoveryPoint } from './plan/plan-rebuild.js';
import { bucketRestoreRequest, refuseChangedRecoveryPoint, refuseDamagedLatest } from './recovery-point.js';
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
      await bootstrapNodes(context, guard, request);
      return;
    case 'restore':
      await refuseChangedRecoveryPoint(stage.preview, request, stage.point);
      return withRecoveredSource(context, request, stage.point, (source) =>
        withOpenSnapshot(context.progress, source, (snapshot) => restore(context, request, snapshot, guard)),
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

async function withRecoveredSource<T>(
  context: CommandContext,
  request: RebuildRequest,
  { snapshot, replaysLog }: RecoveryPoint,
  use: (source: SnapshotSource) => Promise<T>,
): Promise<T> {
  const cluster = await openCluster(context.stateDir);
  const query = bucketRestoreRequest(request, snapshot);
  return replaysLog
    ? withPointInTimeSource(context, cluster, query, use)
    : withSnapshotArgument(context, cluster, query, use);
}

async function restore(
  context: CommandContext,
  rebuild: RebuildRequest,
  snapshot: OpenSnapshot,
  guard: StageGuard,
): Promise<RebuildRestoreResult> {
  refuseDamagedLatest(rebuild, snapshot);
  const { exact, timeoutMs } = rebuild;
  const request = {
    ...rebuildAuditAliases(rebuild),
    snapshot,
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
  const { findings } = outcome.observed.tested.reviewed;
  // The result reports the paused clusters itself.
  const unpaused = findings.locks.patroni.filter(({ mode }) => mode !== 'pause');
  return {
    result: resultOfChange(outcome),
    warnings: [
      ...outcome.plan.warnings,
      ...formatReview({
        ...findings,
        locks: { ...findings.locks, leasedKeys: noLockChanges.leasedKeys, patroni: unpaused },
      }),
    ],
  };
}

/** No rebuild plan has this effect, so the stage stops if another command has restored the cluster in the meantime. */
function restoreEffects(_plan: RestorePlan, { record }: RestoreObservation): string[] {
  return record.completedAt === undefined ? [] : ['replace the data of a running cluster'];
}
