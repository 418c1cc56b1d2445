/** The preconditions that all maintenance rules share. */
import type { WaitReason } from '@etcd-agent/protocol';
import { hasCorruptAlarm } from '../conditions.js';
import type { KnownClusterFacts } from '../guards/guards.js';
import type { MaintenanceFacts, MemberDbSize } from '../maintenance-facts.js';
import type { ObservedState } from '../observed-state.js';
import type { HealDecision } from '../step.js';

export interface MaintenanceScope {
  readonly observed: ObservedState;
  readonly facts: MaintenanceFacts;
  readonly cluster: KnownClusterFacts;
  /** The member to maintain. It is the local one, except in `unreachableAgentScopes`. */
  readonly own: MemberDbSize;
  /** True if a NOSPACE alarm is active. */
  readonly isAlarmed: boolean;
}

/**
 * Returns undefined unless maintenance is configured, the local member is a healthy voter that needs no repair, and
 * nothing suggests that the members' data differs. Compaction would destroy the history that a comparison needs.
 */
export function maintenanceScope(observed: ObservedState): MaintenanceScope | undefined {
  const { maintenance: facts, cluster, localNode, own: etcd, journal, order, hashes, data } = observed;
  if (facts === undefined || cluster.kind === 'unknown') return undefined;
  if (journal !== undefined || order !== undefined || localNode.removedBy !== undefined) return undefined;
  if (etcd.kind !== 'answers' || !etcd.healthy || etcd.isLearner || data.wal.kind !== 'present')
    return undefined;
  if (hasCorruptAlarm(cluster) || hashes.kind === 'differ' || hashes.kind === 'disputed') return undefined;
  if (observed.divergence?.revisions !== undefined) return undefined;
  const own = facts.members.find(({ node }) => node === localNode.node);
  const isAlarmed = cluster.alarms.some(({ type }) => type === 'NOSPACE');
  return own && { observed, facts, cluster, own, isAlarmed };
}

/** During a NOSPACE alarm, returns a scope for each healthy member whose agent is unreachable. */
export function unreachableAgentScopes(scope: MaintenanceScope): MaintenanceScope[] {
  const { observed, facts, cluster, isAlarmed } = scope;
  const isUnattended = ({ id, node }: MemberDbSize) =>
    cluster.healthy.includes(id) &&
    observed.peers.some((peer) => peer.node === node && peer.kind === 'silent');
  return (isAlarmed ? facts.members.filter(isUnattended) : []).map((own) => ({
    ...scope,
    own,
    facts: { ...facts, lastDefrag: facts.lastPeerDefrags[own.node] },
  }));
}

/** Returns true if the plan shows that the local member is next in line for defragmentation, or soon will be. */
export function isQueuedForDefrag(plan: {
  readonly decision: HealDecision | undefined;
  readonly waiting: readonly WaitReason[];
}): boolean {
  const isMaintenanceRule = (rule: string | undefined) => rule === 'compactHistory' || rule === 'defragment';
  return (
    isMaintenanceRule(plan.decision?.rule) ||
    plan.waiting.some(
      ({ rule, cause }) =>
        isMaintenanceRule(rule) && (cause === undefined || cause === 'turn' || cause === 'members'),
    )
  );
}

/** Returns true if this agent or a peer is defragmenting its member, which explains why the member is blocked. */
export function isAnyDefragmenting({
  maintenance,
  peers,
}: Pick<ObservedState, 'maintenance' | 'peers'>): boolean {
  return (
    maintenance?.running === 'defragment' ||
    peers.some((peer) => peer.kind === 'up' && peer.view.maintenance === 'defragmenting')
  );
}
