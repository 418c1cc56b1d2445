/**
 * Decides whether a rolling restart or defragmentation can take a member out of service, and which member is next. The
 * leader goes last, after a leadership transfer. Performs no I/O.
 */
import { laggingMembers } from '@etcd-agent/etcd';
import { type NodeLatency, sortSlowMembersLast } from '@etcd-agent/protocol';
import type { ClusterState, MemberState } from '../../../cluster/members/plan/member-states.js';

/** Returns the reasons it is unsafe to take a member out of service now, or an empty list if it is safe. */
export function disruptionBlockers({ members, listed, alarms }: ClusterState): string[] {
  const unknown = listed.filter(
    ({ id, started }) => started && !members.some(({ memberId }) => memberId === id),
  );
  return [
    ...members.filter(({ healthy }) => !healthy).map(({ node, why }) => `${node} is not healthy: ${why}`),
    ...listed
      .filter(({ started }) => !started)
      .map(({ id, peerURLs }) => `member ${id} (${peerURLs.join(', ')}) has not started`),
    ...listed
      .filter(({ role }) => role === 'learner')
      .map(({ id, name }) => `${name || id} is still joining as a learner`),
    ...unknown.map(({ id, name }) => `member ${id} (${name}) is in the member list but not in the topology`),
    ...(alarms.some(({ type }) => type === 'CORRUPT')
      ? ['a CORRUPT alarm is active: members may hold different data']
      : []),
    ...(members.some(({ isLeader }) => isLeader === true) ? [] : ['the cluster has no leader']),
    ...laggingMembers(members),
  ];
}

/**
 * Returns the cluster state without the given nodes, so that the rest of the cluster can be checked while those nodes
 * are down. Also omits their member list entries, even for members that never started.
 */
export function withoutNodes(
  { members, listed, ...rest }: ClusterState,
  nodes: readonly string[],
): ClusterState {
  const gone = members.filter(({ node }) => nodes.includes(node)).map(({ memberId }) => memberId);
  return {
    members: members.filter(({ node }) => !nodes.includes(node)),
    listed: listed.filter(({ id }) => !gone.includes(id)),
    ...rest,
  };
}

/** Like `withoutNodes`, but keeps the members that are healthy. */
export function withoutDownNodes(state: ClusterState, nodes: readonly string[]): ClusterState {
  const isDown = (name: string) => state.members.some(({ node, healthy }) => node === name && !healthy);
  return withoutNodes(state, nodes.filter(isDown));
}

export interface NextMember {
  readonly member: MemberState;
  /** The member that takes over leadership. Undefined if `member` is not the leader or there is no candidate. */
  readonly transferee: MemberState | undefined;
}

/**
 * Picks the next member from `remaining`, or returns undefined if none is left. If leadership must be transferred,
 * prefers a member that is not slow as the new leader, and then a node in `done`.
 */
export function nextMember(
  { members, listed }: Pick<ClusterState, 'members' | 'listed'>,
  remaining: readonly string[],
  done: readonly string[],
  latencies: readonly NodeLatency[] = [],
): NextMember | undefined {
  const waiting = members.filter(({ node }) => remaining.includes(node));
  const member = waiting.find(({ isLeader }) => isLeader !== true) ?? waiting[0];
  if (member === undefined) return undefined;
  if (member.isLeader !== true) return { member, transferee: undefined };
  const isVoter = ({ memberId }: MemberState) =>
    listed.some(({ id, role }) => id === memberId && role === 'voter');
  const transferees = members.filter((each) => each !== member && each.healthy && isVoter(each));
  transferees.sort((a, b) => Number(done.includes(b.node)) - Number(done.includes(a.node)));
  return { member, transferee: sortSlowMembersLast(transferees, latencies)[0] };
}

/**
 * Returns the members on `nodes`, with the current leader last. If the leader changes later, so may the actual order.
 */
export function sortLeaderLast(members: readonly MemberState[], nodes: readonly string[]): MemberState[] {
  return members
    .filter(({ node }) => nodes.includes(node))
    .sort((a, b) => Number(a.isLeader === true) - Number(b.isLeader === true));
}
