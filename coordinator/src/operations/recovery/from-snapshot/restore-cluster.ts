/**
 * Executes a validated and confirmed restore. Every participating node restores the same snapshot, forming a cluster
 * with new IDs. The caller must upload the snapshot to those nodes first, so that the transfer causes no downtime.
 */
import type { ClusterOperation } from '@etcd-agent/protocol';
import { recordAuthBeforeRestore } from '../../../cluster/auth/auth-drift.js';
import type { KnownAuth } from '../../../cluster/auth/plan/authentication.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Revisions } from './plan/revisions.js';
import { buildRestoreRecord, buildUndoRecord, recordBefore } from './record.js';
import { beginRecord, type OperationContext, type OperationResult, runOperation } from './run-operation.js';

export interface RestoreRequest extends Pick<ClusterRecord, 'switchTo' | 'readdressing' | 'edited'> {
  /** The current cluster record. */
  readonly before: ClusterRecord;
  /** The restore to run. `id` is its ID in the audit log, and `nodes` are the initial members of the new cluster. */
  readonly operation: Extract<ClusterOperation, { kind: 'restore' }>;
  /** The oldest etcd version that any participating node will run. */
  readonly etcdVersion: string;
  /** The revision history to store in the new cluster record. */
  readonly revisions: Revisions;
  /** The ID of the earlier restore that this restore undoes. */
  readonly undoes?: string;
}

/**
 * Writes the new cluster record and runs the restore.
 * If a step fails, throws a Failure that tells the operator how to resume.
 */
export async function restoreCluster(
  context: OperationContext,
  order: RestoreRequest,
): Promise<OperationResult> {
  const { before, operation, ...more } = order;
  const { topology, nodeAddresses } = context.cluster;
  const next = buildRestoreRecord(before, nodeAddresses, topology.name, operation, noted(more));
  const record = await context.audited.step('record the new cluster configuration', () =>
    beginRecord(context.cluster, before, next, context.reached),
  );
  return runOperation(context, record);
}

/**
 * Undoes the restore identified by `operation.of` by moving the quarantined data back. This also works for an
 * unfinished restore.
 */
export async function undoRestore(
  context: OperationContext,
  before: ClusterRecord,
  operation: Extract<ClusterOperation, { kind: 'undo' }>,
  more: Pick<RestoreRequest, 'etcdVersion' | 'revisions' | 'switchTo'>,
): Promise<OperationResult> {
  const former = await recordBefore(context.cluster.state, operation.of);
  const record = await context.audited.step('revert to the previous cluster configuration', () =>
    beginRecord(
      context.cluster,
      before,
      buildUndoRecord(before, former, operation, noted(more)),
      context.reached,
    ),
  );
  return runOperation(context, record);
}

/**
 * Saves the authentication settings before a restore is run or undone, so that a change to those settings can still be
 * reported if the command is interrupted.
 */
export async function recordAuth(
  { state }: OperationContext['cluster'],
  auth: KnownAuth | undefined,
  audited: OperationContext['audited'],
): Promise<void> {
  if (auth !== undefined)
    await audited.step('record the authentication settings', () => recordAuthBeforeRestore(state, auth));
}

/** Keeps only the `revisions` fields that are stored in the cluster record. */
function noted<T extends Pick<RestoreRequest, 'revisions'>>(more: T) {
  const { highest, raises, repeated = false } = more.revisions;
  return { ...more, revisions: { highest, raises: [...raises], repeated } };
}
