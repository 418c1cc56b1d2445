/**
 * Taking a restore back by another restore: of the data that there was before, with its revision raised above all that clients have seen
 * since. Until the members are stopped nothing of the cluster has changed; from then on it is a restore like any other.
 */
import type { EtcdVersion } from '@etcd-agent/etcd';
import type { KnownAuth } from '../../cluster/core/plan/authentication.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { linksOf, observeForRestore } from './observe.js';
import type { RestoreFacts } from './plan/plan-restore.js';
import { requireRestorable } from './plan/plan-restore.js';
import { revisionsAfter } from './plan/revisions.js';
import { withQuarantineSnapshot } from './quarantine-snapshot.js';
import { recordAuth, restoreCluster } from './restore-cluster.js';
import { type OperationContext, type OperationResult, restoreCommand } from './run-operation.js';
import { sendAndTest } from './send-and-test.js';

export interface UndoRequest {
  readonly id: string;
  /** The restore that is taken back. */
  readonly of: string;
  /** The node whose former data it is. */
  readonly source: string;
  readonly without: readonly string[];
  readonly record: ClusterRecord;
  readonly etcd: EtcdVersion;
  readonly auth?: KnownAuth | undefined;
}

export const undoRefused = 'this restore cannot be taken back now';

export async function undoByRestoring(
  context: OperationContext,
  { id, of, source, without, record, etcd, auth }: UndoRequest,
): Promise<OperationResult> {
  const { cluster, reached, progress } = context;
  const plan = async (snapshot: RestoreFacts['snapshot']) => {
    const facts = { ...(await observeForRestore(cluster, record, reached, etcd)), without, snapshot };
    return { ...requireRestorable(facts, undoRefused), revisions: facts.revisions };
  };
  const tested = await progress.phase(`Make a snapshot of what ${source} had before the restore`, (report) =>
    withQuarantineSnapshot(cluster.state, linksOf(reached, [source])[0]!, of, async (file) => {
      const { nodes } = await plan({ ...file, content: undefined });
      return { ...file, content: await sendAndTest(file, linksOf(reached, nodes), report) };
    }),
  );
  const { nodes, bumpRevision, revisions } = await plan(tested);
  const snapshot = { sha256: tested.sha256, bytes: tested.bytes, bumpRevision };
  await recordAuth(cluster, auth, context.audited);
  return restoreCluster(context, {
    before: record,
    etcdVersion: etcd.text,
    revisions: revisionsAfter(revisions, tested.content.revision, bumpRevision),
    undoes: of,
    operation: { kind: 'restore', id, command: restoreCommand, nodes: [...nodes], snapshot },
  });
}
