/** Safety checks for defragmentation, in addition to the general checks for taking a member out of service. */

import {
  defragBytesNeeded,
  defragDefect,
  isDefragPauseNoticeable,
  onlineDefragRisks,
  quorum,
  restartDuringAlarmRisk,
} from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning, warning } from '../../../../base/advice/warning.js';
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
function memberStopBlocker(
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

/** Returns the method if the member is known to need online defragmentation. Otherwise, its agent decides. */
export function requiredOnlineMethod(
  state: ClusterState,
  member: MemberState,
  agents: readonly string[],
): DefragMethod | undefined {
  const hasAgent = agents.includes(member.node);
  if (!isDefragPauseNoticeable(member)) return { kind: 'online', why: undefined, hasAgent };
  const why = memberStopBlocker(state, member, agents);
  return why === undefined ? undefined : { kind: 'online', why, hasAgent };
}

export interface DefragConsent {
  readonly force: boolean;
  readonly allowDowntime: boolean;
  /** NOSPACE already blocks all writes, so a refusal would only prolong the outage. */
  readonly endsOutage: boolean;
}

/** Throws Failure if the method would pause clients or skip the agent's precautions without consent. */
export function guardDefragMethod(
  { node, version = '' }: MemberState,
  method: DefragMethod,
  { force, allowDowntime, endsOutage }: DefragConsent,
): Warning[] {
  if (method.kind === 'offline' || (method.why === undefined && method.hasAgent)) return [];
  const pause = `clients of ${node} pause during its defragmentation, and short leases can expire, because it cannot be stopped: ${method.why}`;
  const risks = [
    ...(method.why === undefined ? [] : [pause]),
    ...(method.hasAgent ? [] : [uncheckedDatabaseWarning(node)]),
    ...onlineDefragRisks(version, method.hasAgent).map((risk) => `${node}: ${risk}`),
  ];
  if (endsOutage) return risks.map((risk) => warning('emergency', risk));
  refuseHarm(
    {
      what: `${node} can only be defragmented online`,
      where: risks,
      next: `remove the cause (see docs/reference/defragmentation.md), then: ${rerunCommand()}`,
    },
    method.hasAgent
      ? { flag: '--allow-downtime', isGiven: allowDowntime || force, effect: 'accepts the pause' }
      : { flag: '--force', isGiven: force, effect: 'accepts these risks' },
  );
  return risks.map((risk) => warning('requested', risk));
}

function uncheckedDatabaseWarning(node: string): string {
  return `the database of ${node} is not checked for damage, because its agent is down; defragmentation can hide damage`;
}
