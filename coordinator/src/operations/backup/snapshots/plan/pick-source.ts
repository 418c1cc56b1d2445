/** Selects the member to take a snapshot from. Avoids the leader, because reading the whole database is expensive. */
import type { EndpointView } from '../../../../cluster/members/probe-members.js';

export interface SnapshotSourceMember {
  readonly name: string;
  readonly endpoint: string;
  /** `out of touch` means that the member cannot serve linearizable reads, but the operator chose it anyway. */
  readonly role: 'follower' | 'leader' | 'alone' | 'out of touch';
  /** The member's lag when it was queried, measured in unapplied raft entries. */
  readonly behind: number;
  readonly version: string;
}

/** Display names for the roles. The role values themselves appear in JSON output and must not change. */
export const sourceRoleLabels: Readonly<Record<SnapshotSourceMember['role'], string>> = {
  follower: 'follower',
  leader: 'leader',
  alone: 'only member',
  'out of touch': 'isolated',
};

/**
 * Maximum follower lag, in raft entries. A follower that is further behind is still catching up and is missing
 * acknowledged writes.
 */
const lagMax = 1_000;

/**
 * Picks the follower with the least lag, using response time to break ties. Falls back to the leader. Skips members
 * that fail a linearizable read, because they may be partitioned. Returns undefined if no member is eligible.
 */
export function pickSnapshotSourceMember(
  endpoints: readonly EndpointView[],
): SnapshotSourceMember | undefined {
  const healthy = endpoints.flatMap(({ name, endpoint, health, status }) =>
    health.kind === 'healthy' && status !== undefined && !status.isLearner
      ? [{ name, endpoint, status, tookMs: health.tookMs }]
      : [],
  );
  const newest = healthy.reduce((most, { status }) => Math.max(most, Number(status.raftIndex)), 0);
  const sources = healthy.map(({ name, endpoint, status, tookMs }) => ({
    name,
    endpoint,
    tookMs,
    version: status.version,
    role: roleOf(status, endpoints.length),
    behind: Math.max(0, newest - appliedBy(status)),
  }));
  const followers = sources.filter(({ role, behind }) => role === 'follower' && behind <= lagMax);
  // Sort by lag, ignoring differences of fewer than ten entries, which are just timing noise.
  followers.sort((a, b) => Math.trunc((a.behind - b.behind) / 10) || a.tookMs - b.tookMs);
  const best = followers[0] ?? sources.find(({ role }) => role !== 'follower');
  if (best === undefined) return undefined;
  const { tookMs: _, ...source } = best;
  return source;
}

type Status = NonNullable<EndpointView['status']>;

function roleOf({ leader, memberId }: Status, members: number): SnapshotSourceMember['role'] {
  if (members === 1) return 'alone';
  return leader === memberId ? 'leader' : 'follower';
}

/** Returns the member's applied index. Falls back to the raft index for etcd versions before 3.4. */
function appliedBy({ raftAppliedIndex, raftIndex }: Status): number {
  return Number(raftAppliedIndex === '0' ? raftIndex : raftAppliedIndex);
}
