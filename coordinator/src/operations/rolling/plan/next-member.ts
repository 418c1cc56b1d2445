/**
 * Taking members out of service one at a time, to defragment or restart them: whether the cluster can do without one now, and
 * whose turn it is. The leader comes last, and hands its leadership over before. Pure.
 */
import type { ClusterState, MemberState } from '../../../cluster/core/plan/member-states.js';

/** Entries that a member may be behind the others: more, and it is still catching up. */
const lagMax = 5_000n;

/** Why nobody may be taken out of service now, a reason each; none: one may be. */
export function blockers({ members, listed, alarms }: ClusterState): string[] {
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
      .map(({ id, name }) => `${name || id} is joining: it is a learner`),
    ...unknown.map(
      ({ id, name }) => `member ${id} (${name}) is in the list, and no node of the topology has it`,
    ),
    ...(alarms.some(({ type }) => type === 'CORRUPT')
      ? ['a CORRUPT alarm is active: members may hold different data']
      : []),
    ...(members.some(({ isLeader }) => isLeader === true) ? [] : ['no member leads']),
    ...lagging(members),
  ];
}

/**
 * What is seen of the others, these nodes left out with their entries, one that is still to join included: what the cluster is while
 * they are down.
 */
export function withoutNodes(
  { members, listed, alarms }: ClusterState,
  nodes: readonly string[],
): ClusterState {
  const gone = members.filter(({ node }) => nodes.includes(node)).map(({ memberId }) => memberId);
  return {
    members: members.filter(({ node }) => !nodes.includes(node)),
    listed: listed.filter(({ id }) => !gone.includes(id)),
    alarms,
  };
}

export interface NextMember {
  readonly member: MemberState;
  /** Who leads from then on; undefined: it does not lead, or there is nobody else. */
  readonly transferee: MemberState | undefined;
}

/** Whose turn it is among the nodes that remain; undefined: nobody remains. `done` are rather given the leadership. */
export function nextMember(
  { members, listed }: Pick<ClusterState, 'members' | 'listed'>,
  remaining: readonly string[],
  done: readonly string[],
): NextMember | undefined {
  const waiting = members.filter(({ node }) => remaining.includes(node));
  const member = waiting.find(({ isLeader }) => isLeader !== true) ?? waiting[0];
  if (member === undefined) return undefined;
  if (member.isLeader !== true) return { member, transferee: undefined };
  const isVoter = ({ memberId }: MemberState) =>
    listed.some(({ id, role }) => id === memberId && role === 'voter');
  const transferees = members.filter((each) => each !== member && each.healthy && isVoter(each));
  return { member, transferee: transferees.find(({ node }) => done.includes(node)) ?? transferees[0] };
}

/** These members in the order in which they will have their turns, as far as it is known before. */
export function leaderLast(members: readonly MemberState[], nodes: readonly string[]): MemberState[] {
  return members
    .filter(({ node }) => nodes.includes(node))
    .sort((a, b) => Number(a.isLeader === true) - Number(b.isLeader === true));
}

/** Servers older than 3.4 do not tell how far they are. */
export function lagging(members: readonly MemberState[]): string[] {
  const placed = members.flatMap(({ node, appliedIndex = '0' }) =>
    appliedIndex === '0' ? [] : [{ node, applied: BigInt(appliedIndex) }],
  );
  let newest = 0n;
  for (const { applied } of placed) if (applied > newest) newest = applied;
  return placed
    .filter(({ applied }) => newest - applied > lagMax)
    .map(({ node, applied }) => `${node} is ${newest - applied} entries behind the others`);
}
