/**
 * etcd's strict-reconfig-check, with its differences between versions. The member that receives a request evaluates it
 * against its own connections. The checks that all members make while applying an entry are in etcd-apply.ts.
 */
import { featuresOf, isAtLeast, type MemberId, parseEtcdVersion } from '@etcd-agent/etcd';
import { type EtcdRefusal, refusedResult } from './etcd-apply.js';
import type { MemberRow } from './etcd-disk.js';

/** Behavior that differs between etcd versions. */
export interface VersionRules {
  readonly version: string;
  /** For example, 4 for 3.4.23. */
  readonly minor: number;
  readonly learners: boolean;
  readonly preVote: boolean;
  /** A member that learns of its removal before it serves clients sometimes exits with a startup failure. */
  readonly removedStartMayFail: boolean;
  /** The voters that must have been connected for {@link healthMs} before a member can be added. */
  readonly addNeeds: 'allVoters' | 'quorumOfTheEnlarged';
  /** A pending read fails with "leader changed" if the leader changes. */
  readonly reportsLeaderChange: boolean;
}

export function rulesForVersion(text: string): VersionRules {
  const version = parseEtcdVersion(text);
  if (version === undefined) throw new RangeError(`not a version of etcd: ${text}`);
  const { learners } = featuresOf(version);
  const relaxed = isAtLeast(version, '3.6.0') ? isAtLeast(version, '3.6.11') : isAtLeast(version, '3.5.30');
  return {
    version: text,
    minor: version.minor,
    learners,
    preVote: learners,
    removedStartMayFail: isAtLeast(version, '3.5.0'),
    addNeeds: relaxed ? 'quorumOfTheEnlarged' : 'allVoters',
    reportsLeaderChange: learners,
  };
}

/** How long a connection must have been up to count. */
const healthMs = 5_000;

/** The cluster as seen by the member that received the request. */
export interface MemberView {
  readonly self: MemberId;
  readonly members: readonly MemberRow[];
  readonly nowMs: number;
  /** Since when it has been continuously connected to another member. */
  connectedSinceMs(id: MemberId): number | undefined;
}

export function checkMemberAdd(
  memberView: MemberView,
  role: MemberRow['role'],
  rules: VersionRules,
): EtcdRefusal | undefined {
  const voters = votersOf(memberView);
  const started = voters.filter(isStarted).length;
  const growsFromOne = started === 1 && voters.length === 1;
  if (role === 'voter' && !growsFromOne && started < majority(voters.length + 1)) return notEnoughStarted;
  const connected = connectedCount(memberView, voters);
  const enough =
    rules.addNeeds === 'allVoters'
      ? connected === voters.length
      : voters.length === 1 || connected >= majority(voters.length + 1);
  return enough ? undefined : unhealthy;
}

export function checkMemberRemove(memberView: MemberView, id: MemberId): EtcdRefusal | undefined {
  if (memberView.members.find((row) => row.id === id)?.role === 'learner') return undefined;
  const voters = votersOf(memberView);
  const others = voters.filter((row) => row.id !== id);
  if (others.filter(isStarted).length < majority(others.length)) return notEnoughStarted;
  // A disconnected member is not part of the active quorum.
  if (id !== memberView.self && memberView.connectedSinceMs(id) === undefined) return undefined;
  return connectedCount(memberView, voters) - 1 < majority(voters.length - 1) ? unhealthy : undefined;
}

/** Evaluated by the leader. `matchOf` returns a member's match index. */
export function checkMemberPromote(
  memberView: MemberView,
  id: MemberId,
  matchOf: (id: MemberId) => number | undefined,
): EtcdRefusal | undefined {
  const match = matchOf(id);
  if (match === undefined) return refusedResult('notFound', 'member not found').refusal;
  if (match < (matchOf(memberView.self) ?? 0) * readyShare) {
    return refusedResult('notReady', 'can only promote a learner member which is in sync with leader')
      .refusal;
  }
  const voters = votersOf(memberView);
  return 1 + voters.filter(isStarted).length < majority(voters.length + 1) ? notEnoughStarted : undefined;
}

/** The fraction of the leader's log that a learner needs for promotion. */
const readyShare = 0.9;

function votersOf({ members }: MemberView): readonly MemberRow[] {
  return members.filter(({ role }) => role === 'voter');
}

function isStarted({ name }: MemberRow): boolean {
  return name !== '';
}

/** Counts the voters that have been connected for long enough, including this member. */
function connectedCount(memberView: MemberView, voters: readonly MemberRow[]): number {
  return voters.filter(({ id }) => {
    if (id === memberView.self) return true;
    const since = memberView.connectedSinceMs(id);
    return since !== undefined && since < memberView.nowMs - healthMs;
  }).length;
}

function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

const unhealthy = refusedResult('unhealthyCluster', 'unhealthy cluster').refusal;
const notEnoughStarted = refusedResult(
  'unhealthyCluster',
  're-configuration failed due to not enough started members',
).refusal;
