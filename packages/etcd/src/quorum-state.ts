/**
 * Distinguishes a slow cluster from one that has lost its quorum. Linearizable reads time out in both, but a slow
 * cluster keeps its leader and its commit index advances. An idle cluster serves reads however slow its disks are.
 * The result is for reporting only: a guard that stops or removes a member must count linearizable reads.
 */
import type { MemberStatus } from './client/admin.js';
import { quorum } from './quorum.js';

/** How long the commit index may stand still. If every sync takes 2 s, it advances only about every 8 s. */
const stallMsMax = 15_000;

/** The responses of one member. */
export interface QuorumProbe {
  readonly servesReads: boolean;
  /** Whether the member accepted a request but did not respond in time. */
  readonly timedOut: boolean;
  readonly status:
    | Pick<MemberStatus, 'memberId' | 'leader' | 'raftTerm' | 'raftIndex' | 'isLearner'>
    | undefined;
}

/**
 * - `serving`: a linearizable read succeeded, which requires a quorum.
 * - `committing`: reads time out, but a quorum follows one leader and the commit index has advanced since.
 * - `undecided`: reads time out and no member disputes the leader, but the commit index has not advanced yet.
 */
export type QuorumState = 'serving' | 'committing' | 'undecided' | 'lost';

export interface QuorumProgress {
  readonly state: QuorumState;
  /** The highest commit index since reads began to fail. */
  readonly index: bigint | undefined;
  readonly hasAdvanced: boolean;
  /** When a read last succeeded or the commit index last advanced. */
  readonly progressMs: number;
}

/** Adds an observation, which has one probe for each node that should run a member. */
export function trackQuorum(
  previous: QuorumProgress | undefined,
  probes: readonly QuorumProbe[],
  nowMs: number,
): QuorumProgress {
  if (probes.some(({ servesReads }) => servesReads))
    return { state: 'serving', index: undefined, hasAdvanced: false, progressMs: nowMs };
  const voters = probes.filter(({ status }) => status?.isLearner !== true);
  const index = voters.reduce(
    (most, { status }) => (status === undefined ? most : higher(BigInt(status.raftIndex), most)),
    previous?.index,
  );
  const advances = previous?.index !== undefined && index !== previous.index;
  const hasAdvanced = advances || previous?.hasAdvanced === true;
  const progressMs = advances ? nowMs : (previous?.progressMs ?? nowMs);
  const leadership = leadershipOf(voters);
  const isPlausible =
    leadership === 'unknown'
      ? previous !== undefined && previous.state !== 'lost'
      : leadership === 'undisputed' || (leadership === 'disputed' && hasAdvanced);
  const isSlow = isPlausible && probes.some(({ timedOut }) => timedOut) && nowMs - progressMs < stallMsMax;
  return {
    state: isSlow ? (hasAdvanced ? 'committing' : 'undecided') : 'lost',
    index,
    hasAdvanced,
    progressMs,
  };
}

/**
 * A slow sync also blocks status requests, so a voter that timed out counts as a follower. If it is frozen instead, the
 * remaining voters lose their leader within two election timeouts.
 */
function leadershipOf(voters: readonly QuorumProbe[]): 'undisputed' | 'disputed' | 'none' | 'unknown' {
  const statuses = voters.flatMap(({ status }) => status ?? []);
  const blocked = voters.filter(({ status, timedOut }) => status === undefined && timedOut).length;
  if (blocked === voters.length) return 'unknown';
  const term = statuses.reduce((most, { raftTerm }) => higher(BigInt(raftTerm), most), 0n);
  const following = statuses.filter(({ leader, raftTerm }) => leader !== 'none' && BigInt(raftTerm) === term);
  const others = statuses.filter((status) => !following.includes(status));
  const isDeposed = others.some(({ memberId }) => memberId === following[0]?.leader);
  if (following.length === 0 || isDeposed || following.length + blocked < quorum(voters.length))
    return 'none';
  return others.length === 0 ? 'undisputed' : 'disputed';
}

function higher(a: bigint, b: bigint | undefined): bigint {
  return b !== undefined && b > a ? b : a;
}
