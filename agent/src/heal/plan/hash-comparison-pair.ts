/**
 * Schedules routine data consistency checks and selects the two members whose hashes are compared. These checks run
 * only when no alarm is active.
 */
import type { MemberId, MemberStatus } from '@etcd-agent/etcd';
import { hashCheckDbBytesMax } from '@etcd-agent/protocol';
import type { ObservedState } from './observed-state.js';

const hourMs = 60 * 60_000;
/** Comparing a large database transfers all of the peer's keys, so it runs less often. */
const largeIntervalMs = 6 * hourMs;
/**
 * Base delay before comparing hashes with a newly started member. The delay is multiplied by the agent's position in
 * the sorted node list, so that the agents do not all query the member at once.
 */
const settledMs = 10_000;

export type HashComparisonInput = Pick<
  ObservedState,
  'access' | 'cluster' | 'own' | 'service' | 'peers' | 'localNode' | 'journal'
>;

/**
 * If a hash comparison is due, returns the two members to compare: the local member and the most recently started peer.
 * A comparison is due at intervals and after a member starts. `sinceMs` is the time since the last comparison.
 */
export function hashComparisonPair(
  { access, cluster, own, service, peers, localNode, journal }: HashComparisonInput,
  statuses: readonly Pick<MemberStatus, 'memberId' | 'dbSizeBytes'>[],
  sinceMs: number,
): readonly [MemberId, MemberId] | undefined {
  if (cluster.kind === 'unknown' || journal !== undefined || service.kind !== 'active') return undefined;
  if (access.kind === 'refused' || localNode.underOperation !== undefined) return undefined;
  if (own.kind !== 'answers' || !own.healthy || own.isLearner) return undefined;
  const [newest] = peers
    .flatMap((peer) => {
      const member = cluster.members.find(({ node, role }) => node === peer.node && role === 'voter');
      const isWell = peer.kind === 'up' && peer.view.etcd === 'healthy' && peer.view.intent === 'none';
      return isWell && member !== undefined && cluster.healthy.includes(member.id)
        ? [{ id: member.id, forMs: peer.view.etcdForMs }]
        : [];
    })
    .sort((a, b) => a.forMs - b.forMs);
  if (newest === undefined) return undefined;
  const runsMs = Math.min(newest.forMs, service.upMs);
  const position = 1 + peers.filter(({ node }) => node < localNode.node).length;
  const isLarge = statuses.some(({ dbSizeBytes }) => dbSizeBytes > hashCheckDbBytesMax);
  const intervalMs = isLarge ? largeIntervalMs : hourMs;
  // One agent's comparison is enough after a start, and several large ones would overlap.
  const startedAgoMs = isLarge ? service.upMs : runsMs;
  if (runsMs < settledMs * position || (startedAgoMs >= sinceMs && sinceMs < intervalMs)) return undefined;
  const both = statuses.filter(({ memberId }) => memberId === own.memberId || memberId === newest.id);
  return both.length === 2 ? [own.memberId, newest.id] : undefined;
}
