/** Safety checks for defragmentation, in addition to the general checks for taking a member out of service. */
import {
  defragBytesNeeded,
  defragDefect,
  onlineDefragRisks,
  quorum,
  restartDuringAlarmRisk,
} from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import type { ClusterState, MemberState } from '../../../../cluster/members/plan/member-states.js';

/** Blocks defragmentation on etcd versions with a known defect, unless `force` is set. */
export function defragVersionBlockers(members: readonly MemberState[], force: boolean): string[] {
  if (force) return [];
  return members.flatMap(({ node, version }) => {
    const defect = version === undefined ? undefined : defragDefect(node, version);
    return defect === undefined ? [] : [`${defect}; use --force to continue anyway`];
  });
}

/** Returns a message if there is not enough disk space to copy the in-use part of the database. */
export function freeSpaceBlocker(member: MemberState, freeBytes: number): string | undefined {
  const needed = defragBytesNeeded(member);
  if (freeBytes >= needed) return undefined;
  return `${member.node} has ${formatBytes(freeBytes)} of free disk space, but defragmentation needs up to ${formatBytes(needed)} for a copy of the database`;
}

/**
 * Returns why the cluster cannot do without `member`, or undefined if it can. The member's agent makes the final decision.
 * @param state includes the members that are down
 * @param agents the nodes whose agents respond
 */
export function memberStopBlocker(
  { members, listed, skipsPermissions }: ClusterState,
  member: MemberState,
  agents: readonly string[],
): string | undefined {
  if (skipsPermissions) return restartDuringAlarmRisk;
  const voters = listed.filter(({ role }) => role === 'voter');
  const healthy = members.filter((each) => each.healthy && voters.some(({ id }) => id === each.memberId));
  if (healthy.filter(({ node }) => node !== member.node).length < quorum(voters.length))
    return 'the other members do not form a quorum';
  const unreachable = [member, ...healthy].find(({ node }) => !agents.includes(node));
  return unreachable && `the agent on ${unreachable.node} is not responding`;
}

export type DefragMethod =
  | { readonly kind: 'offline' }
  | {
      readonly kind: 'online';
      /** Why the member cannot be stopped. Undefined if the database is too small for a noticeable pause. */
      readonly why: string | undefined;
      /** True if the member's agent takes the precautions against etcd's defects. */
      readonly hasAgent: boolean;
    };

export function defragWarnings({ node, version = '' }: MemberState, method: DefragMethod): string[] {
  if (method.kind === 'offline' || (method.why === undefined && method.hasAgent)) return [];
  const pause = `clients of ${node} pause during its defragmentation, and short leases can expire, because it cannot be stopped: ${method.why}`;
  return [
    ...(method.why === undefined ? [] : [pause]),
    ...(method.hasAgent ? [] : [uncheckedDatabaseWarning(node)]),
    ...onlineDefragRisks(version, method.hasAgent).map((risk) => `${node}: ${risk}`),
  ];
}

function uncheckedDatabaseWarning(node: string): string {
  return `the database of ${node} is not checked for damage, because its agent is down or too old; defragmentation can hide damage`;
}
