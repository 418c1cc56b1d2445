/**
 * Runs a recovery after the operator confirms it. First saves and verifies snapshots, then performs a regular restore.
 * The plan is revalidated before the snapshots are saved and again before any data is moved.
 */
import type { EtcdVersion } from '@etcd-agent/etcd';
import type { Progress } from '../../../base/progress.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { resumeRecoverCommand } from '../../../cluster/record/unfinished-restore.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { tryUpdateSnapshotIndex } from '../../../store/state/saved-snapshots.js';
import type { SavedSnapshot } from '../../backup/snapshots/save-snapshot.js';
import type { AuditedSteps } from '../../runner/change.js';
import { observeForRestore } from '../from-snapshot/observe.js';
import type { RestoreFacts } from '../from-snapshot/plan/plan-restore.js';
import { requireRestorable } from '../from-snapshot/plan/plan-restore.js';
import { revisionHistoryAfterRestore } from '../from-snapshot/plan/revisions.js';
import { type RestorableSnapshot, readRestorableSnapshot } from '../from-snapshot/restorable-snapshot.js';
import { restoreCluster } from '../from-snapshot/restore-cluster.js';
import type { ClusterOperationResult } from '../from-snapshot/run-operation.js';
import { uploadAndTestSnapshot } from '../from-snapshot/upload-and-test.js';
import { observeForRecovery } from './observe.js';
import type { RecoveryInputs } from './plan/inputs.js';
import type { QuorumRecoveryPlan } from './plan/plan-recover.js';
import { requireRecoveryPlanUnchanged } from './plan/refuse-recovery.js';
import { saveSurvivorSnapshot, UnappliedLogFailure } from './save-survivors.js';

export interface RecoveryContext {
  readonly cluster: Cluster;
  readonly progress: Progress;
  readonly record: ClusterRecord;
  readonly etcd: EtcdVersion;
  /** Connections to all reachable agents. */
  readonly connections: AgentConnections;
  readonly options: {
    readonly giveUp: readonly string[];
    readonly from: string | undefined;
    readonly timeoutMs: number;
  };
}

export async function observeDisks({
  cluster,
  progress,
  record,
  connections,
  options,
}: RecoveryContext): Promise<RecoveryInputs> {
  const observation = await progress.phase('Inspect the data on every node', () =>
    observeForRecovery(cluster, record, desiredNodes(cluster.nodeAddresses, record), connections),
  );
  return { ...observation, givenUp: options.giveUp, from: options.from };
}

/**
 * Saves a snapshot of each surviving member whose log can be applied. In the result, `file` is the snapshot to restore.
 */
export async function saveSurvivorSnapshots(
  context: RecoveryContext,
  plan: QuorumRecoveryPlan,
  audited: AuditedSteps,
): Promise<{ readonly saved: readonly SavedSnapshot[]; readonly file: RestorableSnapshot }> {
  const { cluster, progress, record, connections } = context;
  const now = requireRecoveryPlanUnchanged(plan, await observeDisks(context));
  await cluster.state.makeDirectory('survivors');
  await cluster.state.makeDirectory('survivors', audited.id);
  const directory = cluster.state.file('survivors', audited.id);
  const saved: SavedSnapshot[] = [];
  let chosen: SavedSnapshot | undefined;
  for (const { survivor } of now.candidates) {
    const { node } = survivor;
    const isChosen = node === plan.chosen.survivor.node;
    const link = connections.links.find(({ nodeAddress }) => nodeAddress.name === node)!;
    let each: SavedSnapshot;
    try {
      each = await audited.step(`save ${node}`, () =>
        progress.phase(`Save a snapshot of ${node}`, (report) =>
          saveSurvivorSnapshot(survivor, {
            state: cluster.state,
            incarnationId: record.bootstrapId,
            link,
            directory,
            report,
          }),
        ),
      );
    } catch (error) {
      if (error instanceof UnappliedLogFailure && !isChosen) continue;
      throw error;
    }
    saved.push(each);
    await tryUpdateSnapshotIndex(cluster.state, 'coordinator recover', (notes) => [
      ...notes,
      { ...each, verified: null },
    ]);
    if (isChosen) chosen = each;
  }
  return { saved, file: await readRestorableSnapshot(chosen!.file) };
}

export async function restoreFromSurvivor(
  context: RecoveryContext,
  plan: QuorumRecoveryPlan,
  audited: AuditedSteps,
  file: RestorableSnapshot,
): Promise<ClusterOperationResult> {
  const { cluster, progress, record, connections, options } = context;
  const links = connections.links.filter(({ nodeAddress }) => plan.takePart.includes(nodeAddress.name));
  const content = await audited.step('test the snapshot on every node', () =>
    progress.phase(`Send the snapshot to ${plan.takePart.join(', ')} and test it`, (report) =>
      uploadAndTestSnapshot(file, links, report),
    ),
  );
  const { nodes, bumpRevision, revisions } = planRecoveryRestore(plan, {
    ...(await observeForRestore(cluster, record, connections, context.etcd)),
    snapshot: { ...file, content },
  });
  // Check once more whether a host has come back and restored quorum. This is the last chance to avoid data loss.
  requireRecoveryPlanUnchanged(plan, await observeDisks(context));
  return restoreCluster(
    { cluster, connections, progress, audited, timeoutMs: options.timeoutMs },
    {
      before: record,
      etcdVersion: context.etcd.text,
      revisions: revisionHistoryAfterRestore(revisions, content.revision, bumpRevision),
      operation: {
        kind: 'restore',
        id: audited.id,
        command: resumeRecoverCommand,
        nodes: [...nodes],
        snapshot: { sha256: file.sha256, bytes: file.bytes, bumpRevision },
      },
    },
  );
}

/** Plans the restore that completes the recovery. Throws Failure if a precondition is not met. */
export function planRecoveryRestore({ givenUp }: QuorumRecoveryPlan, facts: RestoreFacts) {
  const plan = requireRestorable(
    { ...facts, without: givenUp, leaveOut: '--without' },
    'cannot start the recovery',
  );
  return { ...plan, revisions: facts.revisions };
}
