/** Schedules the routine key comparisons that run when no alarm is active, and selects the members to compare. */
import type { MemberId, MemberStatus } from '@etcd-agent/etcd';
import { comparedBytesMax } from '@etcd-agent/protocol';
import type { ObservedState } from './observed-state.js';

const hourMs = 60 * 60_000;
/**
 * Delay before comparing keys with a newly started member. It is multiplied by this node's position in name order, so
 * that the agents do not all query that member at once.
 */
const settledMs = 10_000;

export type ComparedMembers = Pick<
  ObservedState,
  'access' | 'cluster' | 'own' | 'service' | 'peers' | 'me' | 'journal'
>;

/**
 * If a key comparison is due, returns the pair to compare: the local member and the most recently started peer. A
 * comparison is due every hour, and also if either member has started since the last one (`sinceMs` ago). Both members
 * must run the same etcd version, because even patch releases can hash the same keys differently.
 */
export function pairToCompare(
  { access, cluster, own, service, peers, me, journal }: ComparedMembers,
  statuses: readonly Pick<MemberStatus, 'memberId' | 'version' | 'dbSizeBytes'>[],
  sinceMs: number,
): readonly [MemberId, MemberId] | undefined {
  if (cluster.kind === 'unknown' || journal !== undefined || service.kind !== 'active') return undefined;
  if (access.kind === 'refused' || me.underOperation !== undefined) return undefined;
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
  const place = 1 + peers.filter(({ node }) => node < me.node).length;
  if (runsMs < settledMs * place || (runsMs >= sinceMs && sinceMs < hourMs)) return undefined;
  const both = statuses.filter(({ memberId }) => memberId === own.memberId || memberId === newest.id);
  const isCheap = both.every(({ dbSizeBytes }) => dbSizeBytes <= comparedBytesMax);
  const isAlike = both.length === 2 && both[0]!.version === both[1]!.version;
  return isCheap && isAlike ? [own.memberId, newest.id] : undefined;
}
