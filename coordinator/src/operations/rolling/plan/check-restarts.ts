/** Preconditions shared by all commands that restart members. */

import { laggingMembers } from '@etcd-agent/etcd';
import type { PendingRestart } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure, type Remedy } from '../../../base/failure.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import type { ClusterState, MemberState } from '../../../cluster/members/plan/member-states.js';
import { isMinorVersionChange } from '../../../cluster/specs/plan/pending-restart.js';
import { disruptionBlockers, withoutNodes } from './next-member.js';
import { refuseInsufficientQuota } from './quota-rules.js';

export interface RestartFacts {
  readonly state: ClusterState;
  /** Information from each agent that responded, keyed by node name. */
  readonly agents: ReadonlyMap<string, AgentRestartFacts>;
  readonly unreachable: readonly FailedAgent[];
}

export interface AgentRestartFacts {
  readonly runs: boolean;
  /**
   * Whether the agent reports that its member is not serving. The coordinator's own health check cannot establish this,
   * because a network problem would also make that check fail.
   */
  readonly isDown: boolean;
  readonly hasData: boolean;
  readonly isRolledBack: boolean;
  readonly hasHiddenFiles?: boolean;
  /** Whether the member may still serve a revoked certificate on an open connection. */
  readonly hasRevokedConnections?: boolean;
  /** The changes that are waiting for a restart. Undefined if etcd is not running or the agent cannot determine them. */
  readonly pending: PendingRestart | undefined;
  /**
   * The installed etcd version, which takes effect at the next restart. Set only if it might differ from the running
   * version.
   */
  readonly installed: string | undefined;
}

interface Restarts {
  readonly nodes: readonly string[];
  /**
   * The nodes that can be restarted even if they are down, because their configuration is changing or because the
   * operator has named them.
   */
  readonly changed?: readonly string[];
  readonly quotaBytes: number;
  /** The first line of the error message. */
  readonly what: string;
}

/**
 * Throws Failure if the restarts are unsafe. Otherwise, returns the members that are down and must be restarted first.
 * The cluster health check is skipped if only such members are being restarted, so that it never blocks a repair.
 */
export function checkRestartSafety(
  { state, agents, unreachable }: RestartFacts,
  { nodes, changed = [], quotaBytes, what }: Restarts,
): string[] {
  const refuse = (where: readonly string[], advice: Remedy) => {
    if (where.length > 0) throw new Failure({ exit: 'refused', what, where, ...advice });
  };
  const members = state.members.filter(({ node }) => nodes.includes(node));
  refuseInsufficientQuota(members, quotaBytes, what);
  const isJoining = ({ memberId }: MemberState) =>
    state.listed.length > 0 &&
    !state.listed.some(({ id, role, started }) => id === memberId && role === 'voter' && started);
  const repairs = members
    .filter((each) => changed.includes(each.node) && agents.get(each.node)?.isDown && !isJoining(each))
    .map(({ node }) => node);
  if (repairs.length < nodes.length) {
    const others = withoutNodes(state, repairs);
    refuse(disruptionBlockers(others), refusalAdvice.onlyWhenHealthy());
    const missing = unreachable.find(({ nodeAddress }) =>
      others.members.some(({ node }) => node === nodeAddress.name),
    );
    if (missing !== undefined) throw missing.failure;
  }
  refuseHiddenFiles(
    nodes.filter((node) => agents.get(node)?.hasHiddenFiles),
    what,
  );
  const wiped = nodes.filter((node) => agents.get(node)?.hasData === false);
  refuse(
    wiped.map((node) => `${node}: the member's data is missing or unreadable`),
    missingDataAdvice(state, wiped),
  );
  // Refuse the restart if the installed minor version differs from the running one, because restarting would upgrade
  // etcd without any safety checks.
  refuse(
    members.flatMap(({ node, version }) => {
      const etcd = agents.get(node)?.installed;
      return isMinorVersionChange({ etcd }, version)
        ? [`${node} runs etcd ${version} but would restart with ${etcd}`]
        : [];
    }),
    { next: `${coordinator()} upgrade` },
  );
  return repairs;
}

/** Throws Failure if any node is listed. Each agent also refuses, but only after the members before it have restarted. */
export function refuseHiddenFiles(nodes: readonly string[], what: string): void {
  if (nodes.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what,
    where: nodes.map((node) => `${node}: etcd is writing to files that are no longer in its data directory`),
    next: `${coordinator()} status   # shows how to keep those writes`,
  });
}

/** A replacement copies the data from the other members, so they need a quorum. */
function missingDataAdvice({ members }: ClusterState, wiped: readonly string[]): Remedy {
  const others = members.filter(({ node, healthy }) => healthy && !wiped.includes(node));
  if (others.length <= members.length / 2) return refusalAdvice.onlyWhenHealthy();
  const commands = wiped.map(
    (node) => `${coordinator()} member replace ${node}   # unless its volume only needs to be mounted`,
  );
  return { next: commands.join('\n') };
}

/**
 * Whether the observed state is consistent. Inconsistencies can occur if a member starts, catches up or becomes leader
 * while the state is being collected.
 */
export function isObservationConsistent({
  state: { members },
  agents,
}: Pick<RestartFacts, 'state' | 'agents'>): boolean {
  if (members.some(({ node, healthy }) => !healthy && agents.get(node)?.isDown === false)) return false;
  const serving = members.filter(({ healthy }) => healthy);
  if (serving.length === 0) return true;
  return (
    serving.every(({ responds }) => responds) &&
    serving.some(({ isLeader }) => isLeader) &&
    laggingMembers(serving).length === 0
  );
}

/** Returns a downtime warning for the confirmation prompt, or an empty string if restarts cause no downtime. */
export function downtimeWarning(members: { readonly length: number }): string {
  if (members.length >= 3) return '';
  return `The cluster has only ${members.length === 1 ? 'one member' : 'two members'}, so each restart causes a few seconds of downtime. `;
}
