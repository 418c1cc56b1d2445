/** Determines the order in which to remove members, and checks in advance that each removal preserves quorum. */
import { quorum } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { findMemberEntry } from '../../../../cluster/members/plan/member-states.js';
import { refuseApparentQuorumLoss } from '../../../../cluster/members/plan/tls-failure.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import type { LiveApplyPlan, LiveClusterFacts } from './apply-facts.js';

export function planRemovals(
  dropped: readonly NodeAddress[],
  { unwanted }: ClusterRecord,
  { state, agents, unreachable }: LiveClusterFacts,
  isJoining: boolean,
): Pick<LiveApplyPlan, 'removeFirst' | 'removeLast' | 'leaving'> {
  // If a removal was interrupted, the node may be marked as removed in the cluster record but still be in etcd's member
  // list.
  const members = dropped.filter(
    (node) =>
      !unwanted.includes(node.name) ||
      state.listed.length === 0 ||
      findMemberEntry(node, state.listed) !== undefined,
  );
  if (members.length === 0) return { removeFirst: [], removeLast: [], leaving: [] };
  const healthy = state.members.filter((member) => member.healthy);
  const serves = ({ name }: NodeAddress) => healthy.some(({ node }) => node === name);
  const down = members.filter((node) => !serves(node));
  const serving = members.filter(serves);
  const now = isJoining ? down : [...down, ...serving];
  const unhealthy = state.members
    .filter((member) => !member.healthy)
    .map(({ node, why }) => `${node} is not healthy: ${why}`);
  if (healthy.length === 0) {
    refuseApparentQuorumLoss(state.members);
    throw new Failure({
      exit: 'noQuorum',
      what: 'no member can be removed without a quorum',
      where: unhealthy,
      next: `${coordinator()} status`,
    });
  }

  let voters = state.listed.filter(({ role }) => role === 'voter');
  for (const node of now) {
    const others = voters.filter((voter) => voter !== findMemberEntry(node, voters));
    if (others.length === voters.length) continue;
    const available = others.filter(({ id }) => healthy.some(({ memberId }) => memberId === id)).length;
    // A removal normally requires a quorum of healthy voters, not counting the departing member. A two-voter cluster
    // cannot meet that requirement, so it relies on the departing member's vote and needs only one other healthy voter.
    const needed = voters.length === 2 ? 1 : quorum(voters.length);
    if (available < needed)
      throw new Failure({
        exit: 'refused',
        what: `removing ${node.name} needs ${needed} other healthy voters, but only ${available} would be available`,
        where: unhealthy,
        ...refusalAdvice.onlyWhenHealthy(),
      });
    voters = others;
  }
  const remaining = healthy.filter(({ node }) => !now.some(({ name }) => name === node));
  const missing = unreachable.find(({ nodeAddress }) =>
    remaining.some(({ node }) => node === nodeAddress.name),
  );
  if (missing !== undefined && !remaining.some(({ node }) => agents.has(node))) throw missing.failure;
  const names = (nodes: readonly NodeAddress[]) => nodes.map(({ name }) => name);
  return {
    removeFirst: names(down),
    removeLast: isJoining ? [] : names(serving),
    leaving: isJoining ? names(serving) : [],
  };
}
