/**
 * Rules for operations that replace the whole cluster: bootstrap, restore and recovery. The old and new clusters must
 * never serve at the same time, and healing is suspended during the operation.
 */
import { hasPreviousClusterData, isStopped, previousClusterReason } from './conditions.js';
import type { ObservedState } from './observed-state.js';
import { block, type HealOutcome, nothing, step } from './step.js';

/**
 * Fences this node if a peer reports a newer spec generation with a different cluster ID: etcd is stopped, but its data
 * is kept. The fence is persisted even if etcd is already stopped, because that peer may become unreachable.
 */
export function fence(observed: ObservedState): HealOutcome {
  const { peers, me, fencedBy } = observed;
  const newer = peers.find(
    (peer) =>
      peer.kind === 'up' &&
      peer.view.generation > me.generation &&
      peer.view.clusterId !== null &&
      peer.view.clusterId !== me.clusterId,
  );
  if (newer?.kind !== 'up') {
    if (fencedBy === undefined || fencedBy <= me.generation) return nothing;
    const seen = `a peer reported a newer configuration (generation ${fencedBy}) with a different cluster ID`;
    return isStopped(observed)
      ? block('fence', `${seen}: waiting for the coordinator`)
      : step('fence', { kind: 'stopEtcd' }, seen, { generation: fencedBy });
  }
  const { generation, clusterId } = newer.view;
  const why = `${newer.node} has a newer configuration for cluster ${clusterId} (generation ${generation}), but this node is still configured for cluster ${me.clusterId} (generation ${me.generation})`;
  return isStopped(observed) && fencedBy === generation
    ? block('fence', `${why}: waiting for the coordinator`)
    : step('fence', { kind: 'stopEtcd' }, why, { generation });
}

/** Suspends healing while an operator replaces the cluster's data, since apparent faults are expected during that time. */
export function operation({ me: { underOperation } }: ObservedState): HealOutcome {
  if (underOperation === undefined) return nothing;
  return block(
    'operation',
    `healing is suspended until operation ${underOperation.operation} finishes; if it was interrupted, run: ${underOperation.command}`,
  );
}

/** Stops etcd if it is running on data from a cluster that has been replaced. The data is kept. */
export function stopFormer(observed: ObservedState): HealOutcome {
  if (!hasPreviousClusterData(observed) || isStopped(observed)) return nothing;
  return step('stopFormer', { kind: 'stopEtcd' }, previousClusterReason(observed));
}
