/** Reads the data that a restore moved aside, so that the plan of `restore undo` can show its effect on locks. */
import type { EtcdVersion } from '@etcd-agent/etcd';
import type { SnapshotContent } from '@etcd-agent/protocol';
import { Failure } from '../../../base/failure.js';
import type { Progress } from '../../../base/progress.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { type LockReport, noLockChanges } from '../locks/plan/lock-report.js';
import { reviewLocks } from '../locks/review-locks.js';
import { linksForNodes, observeForRestore } from './observe.js';
import { type RestoreFacts, requireRestorable } from './plan/plan-restore.js';
import { type RestoreUndoFacts, requireUndoable, undoRefusedMessage } from './plan/plan-undo.js';
import { withQuarantineSnapshot } from './quarantine-snapshot.js';
import { type RestorableSnapshot, withSnapshotEdits } from './restorable-snapshot.js';
import { uploadAndTestSnapshot } from './upload-and-test.js';

export interface RestoreUndoTarget {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  readonly connections: AgentConnections;
  /** The ID of the restore to undo. */
  readonly of: string;
  readonly etcd: EtcdVersion;
  readonly facts: RestoreUndoFacts;
}

export interface PreRestoreData {
  readonly locks: LockReport;
  /** The snapshot that the nodes have tested. Undefined if each node moves its own data back. */
  readonly snapshot?: RestorableSnapshot & { readonly content: SnapshotContent };
}

export async function preparePreRestoreData(
  target: RestoreUndoTarget,
  exact: boolean,
  progress: Progress,
): Promise<PreRestoreData> {
  const { cluster, connections, of, facts } = target;
  const needsSnapshot = requireUndoable(facts).source !== undefined;
  const { source, goesBack } = requireUndoable({ ...facts, editsData: true });
  if (source === undefined) {
    if (!goesBack) return { locks: noLockChanges };
    return reviewLocks(cluster, { unreadable: 'the previous data cannot be opened in advance' }, exact);
  }
  let isOptional = !needsSnapshot;
  try {
    return await progress.phase(`Take a snapshot of the pre-restore data on ${source}`, (report) =>
      withQuarantineSnapshot(
        cluster.state,
        linksForNodes(connections, [source])[0]!,
        of,
        report,
        async (original) => {
          isOptional = false;
          const { locks, edited } = await reviewLocks(cluster, original, exact);
          if (!needsSnapshot && edited === undefined) return { locks };
          const file = withSnapshotEdits(original, edited);
          const { nodes } = await planUndoFromSnapshot(target, { ...file, content: undefined });
          const content = await uploadAndTestSnapshot(file, linksForNodes(connections, nodes), report);
          return { locks, snapshot: { ...file, content } };
        },
      ),
    );
  } catch (error) {
    // Moving the data back needs no disk space, so it must remain possible if the snapshot fails.
    if (!isOptional || !(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
    return reviewLocks(cluster, { unreadable: error.parts.what }, exact);
  }
}

/** Plans the restore of the previous data's snapshot. */
export async function planUndoFromSnapshot(
  { cluster, record, connections, etcd, facts: { without } }: RestoreUndoTarget,
  snapshot: RestoreFacts['snapshot'],
) {
  const facts = { ...(await observeForRestore(cluster, record, connections, etcd)), without, snapshot };
  return { ...requireRestorable(facts, undoRefusedMessage), revisions: facts.revisions };
}
