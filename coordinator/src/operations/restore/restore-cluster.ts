/**
 * The restore itself, once everything was looked at and a person has agreed: the same snapshot on every node that takes part, as
 * a cluster with ids of its own. The snapshot is on all of them already, so that nothing is stopped before it has arrived.
 */
import type { ClusterOperation } from '@etcd-agent/protocol';
import { recordAuthBeforeRestore } from '../../cluster/core/auth-drift.js';
import type { KnownAuth } from '../../cluster/core/plan/authentication.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { Revisions } from './plan/revisions.js';
import { recordBefore, recordOfRestore, recordOfUndo } from './record.js';
import { beginRecord, type OperationContext, type OperationResult, runOperation } from './run-operation.js';

export interface RestoreRequest extends Pick<ClusterRecord, 'switchTo' | 'readdressing'> {
  /** The record of the cluster as it is now. */
  readonly before: ClusterRecord;
  /** The operation, by the id that it is audited under; `nodes` are the members that the cluster begins with. */
  readonly operation: Extract<ClusterOperation, { kind: 'restore' }>;
  /** Of the etcd that is installed on them. */
  readonly etcdVersion: string;
  /** What is to be remembered of revisions. */
  readonly revisions: Revisions;
  /** The restore that is taken back by this one. */
  readonly undoes?: string;
}

/** Throws Failure with the command that goes on, where a step fails: `restore --resume`, after any interruption. */
export async function restoreCluster(
  context: OperationContext,
  order: RestoreRequest,
): Promise<OperationResult> {
  const { before, operation, ...more } = order;
  const { topology, nodeAddresses } = context.cluster;
  const next = recordOfRestore(before, nodeAddresses, topology.name, operation, noted(more));
  const record = await context.audited.step('write the new cluster down', () =>
    beginRecord(context.cluster, before, next, context.reached),
  );
  return runOperation(context, record);
}

/** Puts back what the restore `operation.of` has moved aside. `before` may be the record of that restore while it is under way. */
export async function undoRestore(
  context: OperationContext,
  before: ClusterRecord,
  operation: Extract<ClusterOperation, { kind: 'undo' }>,
  more: Pick<RestoreRequest, 'etcdVersion' | 'revisions' | 'switchTo'>,
): Promise<OperationResult> {
  const former = await recordBefore(context.cluster.state, operation.of);
  const record = await context.audited.step('write the former cluster down', () =>
    beginRecord(
      context.cluster,
      before,
      recordOfUndo(before, former, operation, noted(more)),
      context.reached,
    ),
  );
  return runOperation(context, record);
}

/** Precedes a restore or undo, so that a resumed one also reports how authentication changed. */
export async function recordAuth(
  { state }: OperationContext['cluster'],
  auth: KnownAuth | undefined,
  audited: OperationContext['audited'],
): Promise<void> {
  if (auth !== undefined)
    await audited.step('record the authentication settings', () => recordAuthBeforeRestore(state, auth));
}

/** Of the revisions only what the record keeps. */
function noted<T extends Pick<RestoreRequest, 'revisions'>>(more: T) {
  const { highest, raises, repeated = false } = more.revisions;
  return { ...more, revisions: { highest, raises: [...raises], repeated } };
}
