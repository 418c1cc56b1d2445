/**
 * Executes a validated and confirmed restore. Every participating node restores the same snapshot, forming a cluster
 * with new IDs. The caller must upload the snapshot to those nodes first, so that the transfer causes no downtime.
 */
import type { ClusterOperation } from '@etcd-agent/protocol';
import { recordAuthBeforeRestore } from '../../../cluster/auth/auth-drift.js';
import type { KnownAuthSettings } from '../../../cluster/auth/plan/authentication.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { RevisionHistory } from './plan/revisions.js';
import { buildRestoreRecord, buildUndoRecord, readRecordBeforeOperation } from './record.js';
import {
  type ClusterOperationContext,
  type ClusterOperationResult,
  recordOperationStart,
  runClusterOperation,
} from './run-operation.js';

export interface RestoreRequest extends Pick<ClusterRecord, 'switchTo' | 'readdressing' | 'edited'> {
  /** The current cluster record. */
  readonly before: ClusterRecord;
  /** The restore to run. `id` is its ID in the audit log, and `nodes` are the initial members of the new cluster. */
  readonly operation: Extract<ClusterOperation, { kind: 'restore' }>;
  /** The oldest etcd version that any participating node will run. */
  readonly etcdVersion: string;
  /** The revision history to store in the new cluster record. */
  readonly revisions: RevisionHistory;
  /** The ID of the earlier restore that this restore undoes. */
  readonly undoes?: string;
}

/**
 * Writes the new cluster record and runs the restore.
 * If a step fails, throws a Failure that tells the operator how to resume.
 */
export async function restoreCluster(
  context: ClusterOperationContext,
  order: RestoreRequest,
): Promise<ClusterOperationResult> {
  const { before, operation, ...more } = order;
  const { topology, nodeAddresses } = context.cluster;
  const next = buildRestoreRecord(before, nodeAddresses, topology.name, operation, withStoredRevisions(more));
  const record = await context.audited.step('record the new cluster configuration', () =>
    recordOperationStart(context.cluster, before, next, context.connections),
  );
  return runClusterOperation(context, record);
}

/**
 * Undoes the restore identified by `operation.of` by moving the quarantined data back. This also works for an
 * unfinished restore.
 */
export async function undoRestore(
  context: ClusterOperationContext,
  before: ClusterRecord,
  operation: Extract<ClusterOperation, { kind: 'undo' }>,
  more: Pick<RestoreRequest, 'etcdVersion' | 'revisions' | 'switchTo'>,
): Promise<ClusterOperationResult> {
  const previous = await readRecordBeforeOperation(context.cluster.state, operation.of);
  const record = await context.audited.step('revert to the previous cluster configuration', () =>
    recordOperationStart(
      context.cluster,
      before,
      buildUndoRecord(before, previous, operation, withStoredRevisions(more)),
      context.connections,
    ),
  );
  return runClusterOperation(context, record);
}

/**
 * Saves the authentication settings before a restore is run or undone, so that a change to those settings can still be
 * reported if the command is interrupted.
 */
export async function recordAuthSettings(
  { state }: ClusterOperationContext['cluster'],
  auth: KnownAuthSettings | undefined,
  audited: ClusterOperationContext['audited'],
): Promise<void> {
  if (auth !== undefined)
    await audited.step('record the authentication settings', () => recordAuthBeforeRestore(state, auth));
}

/** Keeps only the `revisions` fields that are stored in the cluster record. */
function withStoredRevisions<T extends Pick<RestoreRequest, 'revisions'>>(more: T) {
  const { highest, raises, repeated = false } = more.revisions;
  return { ...more, revisions: { highest, raises: [...raises], repeated } };
}
