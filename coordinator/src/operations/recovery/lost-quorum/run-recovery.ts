/**
 * Runs a recovery after the operator confirms it. First saves and verifies snapshots, then performs a regular restore.
 * The plan is revalidated before the snapshots are saved and again before any data is moved.
 */
import type { EtcdVersion } from '@etcd-agent/etcd';
import type { Progress } from '../../../base/progress.js';
import type { Reached } from '../../../cluster/link/connect.js';
import { wantedNodes } from '../../../cluster/record/finished-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { tryUpdateSnapshotIndex } from '../../../store/state/saved-snapshots.js';
import type { SavedSnapshot } from '../../backup/snapshots/save-snapshot.js';
import type { Steps } from '../../runner/change.js';
import { observeForRestore } from '../from-snapshot/observe.js';
import type { RestoreFacts } from '../from-snapshot/plan/plan-restore.js';
import { requireRestorable } from '../from-snapshot/plan/plan-restore.js';
import { revisionsAfter } from '../from-snapshot/plan/revisions.js';
import { type RestorableFile, readRestorable } from '../from-snapshot/restorable-file.js';
import { restoreCluster } from '../from-snapshot/restore-cluster.js';
import { type OperationResult, recoverCommand } from '../from-snapshot/run-operation.js';
import { sendAndTest } from '../from-snapshot/send-and-test.js';
import { observeForRecovery } from './observe.js';
import type { RecoveryInputs } from './plan/inputs.js';
import type { Recovery } from './plan/plan-recover.js';
import { requireUnchanged } from './plan/refuse-recovery.js';
import { saveSurvivor, UnappliedLog } from './save-survivors.js';

export interface RecoveryContext {
  readonly cluster: Cluster;
  readonly progress: Progress;
  readonly record: ClusterRecord;
  readonly etcd: EtcdVersion;
  /** Connections to all reachable agents. */
  readonly reached: Reached;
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
  reached,
  options,
}: RecoveryContext): Promise<RecoveryInputs> {
  const seen = await progress.phase('Inspect the data on every node', () =>
    observeForRecovery(cluster, record, wantedNodes(cluster.nodeAddresses, record), reached),
  );
  return { ...seen, givenUp: options.giveUp, from: options.from };
}

/**
 * Saves a snapshot of each surviving member whose log can be applied. In the result, `file` is the snapshot to restore.
 */
export async function saveSurvivors(
  work: RecoveryContext,
  plan: Recovery,
  audited: Steps,
): Promise<{ readonly saved: readonly SavedSnapshot[]; readonly file: RestorableFile }> {
  const { cluster, progress, record, reached } = work;
  const now = requireUnchanged(plan, await observeDisks(work));
  await cluster.state.makeDirectory('survivors');
  await cluster.state.makeDirectory('survivors', audited.id);
  const directory = cluster.state.file('survivors', audited.id);
  const saved: SavedSnapshot[] = [];
  let chosen: SavedSnapshot | undefined;
  for (const { survivor } of now.candidates) {
    const { node } = survivor;
    const isChosen = node === plan.chosen.survivor.node;
    const link = reached.links.find(({ nodeAddress }) => nodeAddress.name === node)!;
    let each: SavedSnapshot;
    try {
      each = await audited.step(`save ${node}`, () =>
        progress.phase(`Save a snapshot of ${node}`, (report) =>
          saveSurvivor(survivor, {
            state: cluster.state,
            bootstrapId: record.bootstrapId,
            link,
            directory,
            report,
          }),
        ),
      );
    } catch (error) {
      if (error instanceof UnappliedLog && !isChosen) continue;
      throw error;
    }
    saved.push(each);
    await tryUpdateSnapshotIndex(cluster.state, 'coordinator recover', (notes) => [
      ...notes,
      { ...each, verified: null },
    ]);
    if (isChosen) chosen = each;
  }
  return { saved, file: await readRestorable(chosen!.file) };
}

export async function restoreFrom(
  work: RecoveryContext,
  plan: Recovery,
  audited: Steps,
  file: RestorableFile,
): Promise<OperationResult> {
  const { cluster, progress, record, reached, options } = work;
  const links = reached.links.filter(({ nodeAddress }) => plan.takePart.includes(nodeAddress.name));
  const content = await audited.step('test the snapshot on every node', () =>
    progress.phase(`Send the snapshot to ${plan.takePart.join(', ')} and test it`, (report) =>
      sendAndTest(file, links, report),
    ),
  );
  const { nodes, bumpRevision, revisions } = planRecoveryRestore(plan, {
    ...(await observeForRestore(cluster, record, reached, work.etcd)),
    snapshot: { ...file, content },
  });
  // Check once more whether a host has come back and restored quorum. This is the last chance to avoid data loss.
  requireUnchanged(plan, await observeDisks(work));
  return restoreCluster(
    { cluster, reached, progress, audited, timeoutMs: options.timeoutMs },
    {
      before: record,
      etcdVersion: work.etcd.text,
      revisions: revisionsAfter(revisions, content.revision, bumpRevision),
      operation: {
        kind: 'restore',
        id: audited.id,
        command: recoverCommand,
        nodes: [...nodes],
        snapshot: { sha256: file.sha256, bytes: file.bytes, bumpRevision },
      },
    },
  );
}

/** Plans the restore that completes the recovery. Throws Failure if a precondition is not met. */
export function planRecoveryRestore({ givenUp }: Recovery, facts: RestoreFacts) {
  const plan = requireRestorable(
    { ...facts, without: givenUp, leaveOut: '--without' },
    'cannot start the recovery',
  );
  return { ...plan, revisions: facts.revisions };
}
