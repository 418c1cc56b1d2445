/** Runs one stage of `rebuild --recovery-file` by calling the operation that the corresponding command uses. */

import type { CommandContext } from '../../base/context.js';
import { openCluster } from '../../cluster/record/open-cluster.js';
import { loggedActions } from '../../store/audit/logged-actions.js';
import { StateDir } from '../../store/state/state-dir.js';
import { withPointInTime } from '../backup/history/point-in-time.js';
import { withSnapshotArgument } from '../backup/snapshots/sources/resolve-snapshot.js';
import { createState } from '../backup/state/transfer-state.js';
import { applyTopology, bootstrapNodes, installAgents } from '../converge/execute-stage.js';
import { storeEtcdFile } from '../install-etcd/etcd-file.js';
import type { RestorePlan } from '../recovery/from-snapshot/plan/plan-restore.js';
import { readRestorable } from '../recovery/from-snapshot/restorable-file.js';
import { type ObservedRestore, RestoreChange } from '../recovery/from-snapshot/restore-change.js';
import { resumeChange } from '../recovery/from-snapshot/resume-change.js';
import type { OperationResult } from '../recovery/from-snapshot/run-operation.js';
import { lockLines, noLockChanges } from '../recovery/locks/plan/lock-report.js';
import { rebuildChange } from '../recovery/lost-hosts/rebuild-change.js';
import { resultOfChange, runChange } from '../runner/run-change.js';
import { guarded, type StageGuard } from '../runner/run-stages.js';
import { createLostFile } from './lost-files.js';
import { forgetEffect, type RebuildStage, type RecoveryPoint } from './plan/plan-rebuild.js';
import { bucketRequest, refuseMovedPoint } from './recovery-point.js';
import { rebuildAliases } from './refuse-other-point.js';
import type { RebuildRequest } from './request.js';

export interface Restored {
  readonly result: OperationResult;
  /** The warnings that depend on the restored data or on the hosts' etcd, so the rebuild's plan could not show them. */
  readonly warnings: readonly string[];
}

/** Returns undefined unless the stage completed the restore. */
export async function executeRebuildStage(
  context: CommandContext,
  request: RebuildRequest,
  stage: RebuildStage,
  guard: StageGuard,
): Promise<Restored | undefined> {
  switch (stage.name) {
    case 'import-state':
      guard.onStep();
      await createState(context.stateDir, stage.backup.files, stage.backup.name);
      return;
    case 'forget-hosts':
      await runChange(
        context,
        rebuildChange(context),
        guarded(guard, ({ clusterId }) => [forgetEffect(clusterId)]),
      );
      return;
    case 'apply':
      await applyTopology(context, stage.apply, request.resume, guard);
      return;
    case 'copy-files': {
      const state = await StateDir.open(context.stateDir);
      await state.whileLocked('coordinator rebuild', async () => {
        guard.onStep();
        for (const file of stage.files) await createLostFile(file);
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
      await refuseMovedPoint(stage.preview, request, stage.point);
      return withRecoveredFile(context, request, stage.point, (path) =>
        restore(context, request, path, guard),
      );
    case 'resume-restore': {
      const change = resumeChange(context, loggedActions.restore, request.timeoutMs);
      const result = resultOfChange(
        await runChange(
          context,
          change,
          guarded(guard, () => []),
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
  const query = bucketRequest(request, snapshot);
  return replaysLog
    ? withPointInTime(context, cluster, query, ({ path }) => use(path))
    : withSnapshotArgument(context, cluster, query, ({ withFile }) => withFile(use));
}

async function restore(
  context: CommandContext,
  rebuild: RebuildRequest,
  path: string,
  guard: StageGuard,
): Promise<Restored> {
  const file = await context.progress.phase('Read the snapshot', () => readRestorable(path));
  const { exact, timeoutMs } = rebuild;
  const request = {
    ...rebuildAliases(rebuild),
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
    guarded(guard, restoreEffects),
  );
  // The result reports the paused clusters itself.
  const unpaused = outcome.observed.tested.locks.patroni.filter(({ mode }) => mode !== 'pause');
  return {
    result: resultOfChange(outcome),
    warnings: [
      ...outcome.plan.warnings.map((line) => `warning: ${line}`),
      ...lockLines({ ...noLockChanges, patroni: unpaused }),
    ],
  };
}

/** No rebuild plan has this effect, so the stage stops if another command has restored the cluster in the meantime. */
function restoreEffects(_plan: RestorePlan, { record }: ObservedRestore): string[] {
  return record.completedAt === undefined ? [] : ['replace the data of a running cluster'];
}
