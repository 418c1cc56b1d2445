/** Decides whether leadership can be transferred, and to which node. */

import { laggingMembers, type Member, type MemberId, type MemberStatus, quorum } from '@etcd-agent/etcd';
import { formatSlowness, highDelayMs, type NodeLatency, sortSlowMembersLast } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure, type Remedy } from '../../../../base/failure.js';

/** A member's state. Only `readMs` depends on the leader. */
export type MemberLeadershipView = { readonly node: string; readonly endpoint: string } & (
  | { readonly kind: 'silent'; readonly why: string }
  | {
      readonly kind: 'answers';
      readonly status: MemberStatus;
      readonly listed: readonly Member[];
      readonly isCorrupt: boolean;
      /** The duration of a linearizable read. Infinite if it failed or was not attempted. */
      readonly readMs: number;
    }
);
type RespondingView = Extract<MemberLeadershipView, { kind: 'answers' }>;

/** The gap between these limits keeps a slow leader, which delays all reads, from disqualifying one follower. */
const readLimits = { promptMs: 1_000, stalledMs: 3_000 };
/** A target gets a warning if its delay is high, and this many times that of the leader. */
const slowerFactor = 3;

/** If `from` and `to` are the same node, there is nothing to do. */
export interface MoveLeaderPlan {
  readonly from: { readonly node: string; readonly endpoint: string };
  readonly to: { readonly node: string; readonly memberId: MemberId };
  readonly warnings: readonly Warning[];
}

/** Returns the voters that report the same leader and term, if they are a quorum. Otherwise, the list is empty. */
export function agreeingVoters(views: readonly MemberLeadershipView[]): RespondingView[] {
  const responding = views.filter((view) => view.kind === 'answers');
  for (const { status, listed } of responding.filter((each) => each.status.leader !== 'none')) {
    const voters = listed.filter(({ role }) => role === 'voter').map(({ id }) => id);
    const agreeing = responding.filter(
      ({ status: { memberId, leader, raftTerm } }) =>
        voters.includes(memberId) && leader === status.leader && raftTerm === status.raftTerm,
    );
    if (voters.length > 0 && agreeing.length >= quorum(voters.length)) return agreeing;
  }
  return [];
}

/**
 * Throws Failure unless a quorum agrees on the leader, and the target is one of those voters and has caught up. A
 * transfer stops no member, so other members may be down and linearizable reads may time out, unless
 * they stall on the target while another member serves them promptly.
 * @param node the target, or undefined for any follower, preferably one that is not slow
 */
export function planMoveLeader(
  node: string | undefined,
  views: readonly MemberLeadershipView[],
  latencies: readonly NodeLatency[],
): MoveLeaderPlan {
  const subject = node === undefined ? 'cannot transfer leadership' : `${node} cannot become the leader`;
  const refusal = (why: string, advice: Remedy = refusalAdvice.onlyWhenHealthy()) =>
    new Failure({ exit: 'refused', what: `${subject}: ${why}`, ...advice });
  const statusAdvice = { next: `${coordinator()} status` };
  const agreeing = agreeingVoters(views);
  const leaderId = agreeing[0]?.status.leader;
  // The leader drops all proposals while it waits for the target to catch up.
  const lagOf = (view: RespondingView) => laggingMembers([applied(view)], agreeing.map(applied))[0];
  const followers = agreeing.filter((view) => view.status.memberId !== leaderId && lagOf(view) === undefined);
  const serving = agreeing.find(({ readMs }) => readMs <= readLimits.promptMs);
  const isStalled = ({ readMs }: RespondingView) => serving !== undefined && readMs > readLimits.stalledMs;
  const ranked = sortSlowMembersLast(followers, latencies);
  const to =
    node === undefined
      ? (ranked.find((view) => !isStalled(view)) ?? ranked[0])
      : views.find((view) => view.node === node);
  if (to === undefined)
    throw node === undefined
      ? refusal('no other voter has caught up with the leader', statusAdvice)
      : refusal('it was removed from the cluster', statusAdvice);
  const unhealthy = refusalAdvice.memberUnhealthy({ node: to.node });
  if (to.kind === 'silent') throw refusal(`it is not healthy (${to.why})`, unhealthy);
  if (to.status.isLearner) throw refusal('it is still joining as a learner');
  const from = agreeing.find(({ status }) => status.memberId === leaderId);
  if (from === undefined) throw refusal('the current leader is not reachable');
  if (!agreeing.includes(to)) throw refusal(`it does not follow the current leader, ${from.node}`, unhealthy);
  const move = { from, to: { node: to.node, memberId: to.status.memberId } };
  if (from === to) return { ...move, warnings: [] };
  if (agreeing.some(({ isCorrupt }) => isCorrupt)) throw refusal('a CORRUPT alarm is active', statusAdvice);
  const lag = lagOf(to);
  if (lag !== undefined) throw refusal(lag);
  if (isStalled(to))
    throw refusal(`reads time out on ${to.node}, but ${serving?.node} serves them`, unhealthy);
  return { ...move, warnings: slowTargetWarnings(from.node, to.node, latencies) };
}

function slowTargetWarnings(from: string, to: string, latencies: readonly NodeLatency[]): Warning[] {
  const latencyOf = (node: string) => latencies.find((each) => each.node === node)?.latency;
  const slow = latencyOf(to)?.slow;
  if (slow) return [warning('harmless', formatSlowness(to, slow))];
  const delayMs = highDelayMs(to, latencies);
  return delayMs > slowerFactor * (latencyOf(from)?.delayMs ?? 0)
    ? [
        warning(
          'harmless',
          `${to} adds a delay of ${Math.round(delayMs)} ms, so writes may be slower than with ${from}`,
        ),
      ]
    : [];
}

function applied({ node, status }: RespondingView) {
  return { node, appliedIndex: status.raftAppliedIndex };
}
