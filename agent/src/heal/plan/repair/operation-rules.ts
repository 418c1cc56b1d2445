/**
 * Healing rules that apply when bootstrap, restore or recovery replaces the whole cluster. They suspend healing during
 * the operation and ensure that the old and new clusters never serve clients at the same time.
 */
import { hasPreviousClusterData, isStopped, previousClusterReason } from '../conditions.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, noAction, stepOutcome } from '../step.js';

/**
 * Fences this node if its cluster has been replaced, that is, if a peer reports a newer spec generation with a
 * different cluster ID. Fencing stops etcd but keeps its data. The fenced state is saved even if etcd is already
 * stopped, because the peer may become unreachable later.
 */
export function fenceRule(observed: ObservedState): HealOutcome {
  const { peers, localNode, fencedBy } = observed;
  const newer = peers.find(
    (peer) =>
      peer.kind === 'up' &&
      peer.view.generation > localNode.generation &&
      peer.view.clusterId !== null &&
      peer.view.clusterId !== localNode.clusterId,
  );
  if (newer?.kind !== 'up') {
    if (fencedBy === undefined || fencedBy <= localNode.generation)
      return isLeftOutOfOperation(observed) ? stopPreviousClusterRule(observed) : noAction;
    const reason = `a peer reported a newer configuration (generation ${fencedBy}) with a different cluster ID`;
    return isStopped(observed)
      ? blockOutcome('fence', `${reason}: waiting for the coordinator`)
      : stepOutcome('fence', { kind: 'stopEtcd' }, reason, { generation: fencedBy });
  }
  const { generation, clusterId } = newer.view;
  const why = `${newer.node} has a newer configuration for cluster ${clusterId} (generation ${generation}), but this node is still configured for cluster ${localNode.clusterId} (generation ${localNode.generation})`;
  return isStopped(observed) && fencedBy === generation
    ? blockOutcome('fence', `${why}: waiting for the coordinator`)
    : stepOutcome('fence', { kind: 'stopEtcd' }, why, { generation });
}

/** Whether an operation has continued without this node, which the coordinator lost after sending it the new spec. */
function isLeftOutOfOperation({ localNode, peers }: ObservedState): boolean {
  return (
    localNode.underOperation !== undefined &&
    peers.some((peer) => peer.kind === 'up' && peer.view.generation > localNode.generation)
  );
}

/**
 * Suspends healing while an operator replaces the cluster's data, because members are expected to look unhealthy during
 * that time.
 */
export function operationInProgressRule({ localNode: { underOperation } }: ObservedState): HealOutcome {
  if (underOperation === undefined) return noAction;
  return blockOutcome(
    'operation',
    `healing is suspended until operation ${underOperation.operation} finishes; if it was interrupted, run: ${underOperation.command}`,
  );
}

/** Stops etcd if it is running on data from a cluster that has been replaced. The data is kept. */
export function stopPreviousClusterRule(observed: ObservedState): HealOutcome {
  if (!hasPreviousClusterData(observed) || isStopped(observed) || observed.data.isHidden) return noAction;
  return stepOutcome('stopFormer', { kind: 'stopEtcd' }, previousClusterReason(observed));
}
