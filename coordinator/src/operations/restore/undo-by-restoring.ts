/**
 * Taking a restore back by another restore: of the data that there was before, with its revision raised above all that clients have seen
 * since. Until the members are stopped nothing of the cluster has changed; from then on it is a restore like any other.
 */
import { type EtcdVersion, featuresOf } from '@etcd-agent/etcd';
import { Failure } from '../../base/failure.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { fetchSnapshot } from '../../cluster/link/fetch-file.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { observeForRestore } from './observe.js';
import { combineRefusals, planRestore, type RestorePlan } from './plan/plan-restore.js';
import { type Revisions, revisionsAfter } from './plan/revisions.js';
import { type RestorableFile, readRestorable } from './restorable-file.js';
import { restoreCluster } from './restore-cluster.js';
import { type OperationContext, type OperationResult, restoreCommand } from './run-operation.js';
import { sendAndTest } from './send-and-test.js';

/** Copying 8 GiB on a slow disk, and reading its log. */
const snapshotMsMax = 30 * 60_000;

export interface UndoRequest {
  readonly id: string;
  /** The restore that is taken back. */
  readonly of: string;
  /** The node whose former data it is. */
  readonly source: string;
  readonly without: readonly string[];
  readonly record: ClusterRecord;
  readonly revisions: Revisions;
  readonly etcd: EtcdVersion;
}

export async function undoByRestoring(
  context: OperationContext,
  undoing: UndoRequest,
): Promise<OperationResult> {
  const { cluster, reached, progress, audited } = context;
  const { id, of, source, record, revisions, etcd } = undoing;
  const link = reached.links.find(({ nodeAddress }) => nodeAddress.name === source)!;
  const path = cluster.state.file(`undo-${id}.snapshot.db`);
  // What runs that were cut short have left: each file is as large as the database.
  for (const name of await cluster.state.names())
    if (/^\.?undo-.+\.snapshot\.db/.test(name)) await cluster.state.remove(name);
  try {
    const file = await audited.step(`a snapshot of what ${source} had`, () =>
      progress.phase(`Make a snapshot of what ${source} had before the restore`, () =>
        snapshotOf(link, of, path),
      ),
    );
    const first = await planned(context, undoing, file, undefined);
    const links = reached.links.filter(({ nodeAddress }) => first.nodes.includes(nodeAddress.name));
    const content = await audited.step('try it on every node', () =>
      progress.phase(`Send it to ${first.nodes.join(', ')} and try it there`, (report) =>
        sendAndTest(file, links, report),
      ),
    );
    const { nodes, bumpRevision } = await planned(context, undoing, file, content);
    return await restoreCluster(context, {
      before: record,
      etcdVersion: etcd.text,
      revisions: revisionsAfter(revisions, content.revision, bumpRevision),
      undoes: of,
      operation: {
        kind: 'restore',
        id,
        command: restoreCommand,
        nodes: [...nodes],
        snapshot: { sha256: file.sha256, bytes: file.bytes, bumpRevision },
      },
    });
  } finally {
    // The nodes have it by now, or it is made again.
    await cluster.state.remove(`undo-${id}.snapshot.db`);
  }
}

async function snapshotOf(link: NodeLink, operation: string, path: string): Promise<RestorableFile> {
  try {
    const { sha256 } = await link.call('snapshot.ofOperation', { operation }, snapshotMsMax);
    await fetchSnapshot(link, sha256, path);
  } catch (error) {
    throw error instanceof Failure ? error : nodeFailure(link.nodeAddress, error);
  }
  return readRestorable(path);
}

/** What any restore is refused for. Throws Failure while nothing was changed. */
async function planned(
  { cluster, reached }: OperationContext,
  { record, without, revisions, etcd }: UndoRequest,
  { bytes, seal, isKubernetes }: RestorableFile,
  content: { readonly revision: string; readonly keys: number } | undefined,
): Promise<RestorePlan> {
  const plan = planRestore({
    nodes: await observeForRestore(cluster, record, reached),
    without,
    leaveOut: '--without',
    unwanted: record.unwanted,
    snapshot: { bytes, seal, isKubernetes, content },
    allowNoChecksum: false,
    bumpRevision: undefined,
    revisions,
    canBump: featuresOf(etcd).bumpRevision,
  });
  if (plan.kind === 'restore') return plan;
  throw new Failure({
    exit: 'refused',
    what: 'this restore cannot be taken back now; nothing was changed',
    ...combineRefusals(plan.refusals),
  });
}
