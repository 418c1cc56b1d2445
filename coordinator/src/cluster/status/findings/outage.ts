/** Decides what the failed members mean for clients, and whether only a recovery can restore the quorum. */

import { quorum } from '@etcd-agent/etcd';
import {
  type Action,
  commandAction,
  conditional,
  type MemberFinding,
  type Severity,
} from '@etcd-agent/protocol';
import { suggestedInstallCommand } from '../../../base/advice/apply-commands.js';
import { type ClusterSummary, namesOf } from '../cluster-summary.js';
import type { NodeState } from '../node-states.js';
import { coordinatorAction } from './actions.js';
import { releasableMembers } from './rolled-back.js';

export interface Outage {
  /** Of a problem that stops a member. */
  readonly severity: Severity;
  readonly consequence: string;
  /** The number of voters in a quorum. */
  readonly needed: number;
  /** Set if the members that have lost their data cannot be repaired from the others. */
  readonly recovery: Action | undefined;
  /** See `ClusterContext.releasable`. Set only without a quorum. */
  readonly releasable?: readonly string[];
  /** The step if the hosts that are down do not return. Empty if every command would refuse. */
  readonly ifHostsAreLost: readonly Action[];
  /** Whether that step is a replacement. */
  readonly isReplaceable?: boolean;
}

/** Offers `recover` under its own preconditions: no quorum, too few voters with data, and every missing host named. */
export function assessOutage(summary: ClusterSummary, faults: readonly MemberFinding[]): Outage {
  const { nodes, hasQuorum, facts, availability } = summary;
  const needed = quorum(summary.quorum.voters);
  const hasData = (node: NodeState) =>
    !isReinstalled(node) &&
    !faults.some(({ group, member }) => group === 'data' && member.node === node.name);
  const intact = nodes.filter((node) => node.isVoter && hasData(node));
  // An agent that is too old needs an upgrade, after which its member can take part in a recovery.
  const missing = nodes.filter(({ failure }) => failure !== undefined && failure.kind !== 'tooOld');
  const impact = { severity: outageSeverity(summary), consequence: outageConsequence(summary), needed };
  if (facts.operation !== undefined) return { ...impact, recovery: undefined, ifHostsAreLost: [] };
  if (hasQuorum) {
    const ifHostsAreLost = replacement(summary);
    const recovery = smallClusterRepair(summary, faults);
    return { ...impact, recovery, ifHostsAreLost, isReplaceable: ifHostsAreLost.length > 0 };
  }
  if (availability !== 'noQuorum') return { ...impact, recovery: undefined, ifHostsAreLost: [] };
  const without = missing.length === 0 ? '' : ` --without ${namesOf(missing).join(' ')}`;
  const recover = coordinatorAction(
    [...(facts.stale === undefined ? [] : ['state refresh']), `recover${without}`],
    'shows which writes would be lost, and asks first',
  );
  const reachable = intact.filter((node) => !missing.includes(node));
  const canRecover = reachable.length < needed && missing.length < nodes.length;
  return {
    ...impact,
    recovery: intact.length < needed ? recover : undefined,
    releasable: releasableMembers(nodes, faults, needed - reachable.length),
    ifHostsAreLost: canRecover ? [conditional(ifLost(missing), recover)] : [],
  };
}

export function outageSeverity({ hasQuorum }: ClusterSummary): Severity {
  return hasQuorum ? 'warning' : 'critical';
}

export function outageConsequence({
  hasQuorum,
  availability,
  quorum: { tolerates },
}: ClusterSummary): string {
  if (!hasQuorum)
    return availability === 'noQuorum' ? 'Clients cannot read or write' : 'Clients may be affected too';
  return `The other members serve${tolerates === 0 ? ', but cannot survive another failure' : ''}`;
}

function replacement({ nodes, record, quorum: { voters, healthy } }: ClusterSummary): Action[] {
  // A member that other hosts still reach is not lost.
  const lost = nodes.filter((node) => isHostDown(node) && node.reachedBy.length === 0);
  if (lost.length === 0 || healthy < quorum(voters) || record?.adoption !== undefined) return [];
  return [
    conditional(
      `${ifLost(lost)} or ${lost.length === 1 ? 'has a new address' : 'have new addresses'}`,
      commandAction(suggestedInstallCommand(), 'after reinstalling it, or correcting the file'),
    ),
  ];
}

function ifLost(nodes: readonly NodeState[]): string {
  return nodes.length === 1 ? 'if the host is lost' : 'if the hosts are lost';
}

/** A member can be replaced only if there are three voters. A running etcd still has the data that was deleted under it. */
function smallClusterRepair(
  { facts, nodes, quorum: { voters } }: ClusterSummary,
  faults: readonly MemberFinding[],
): Action | undefined {
  if (voters >= 3 || nodes.some(({ isVoter }) => !isVoter) || faults.some(({ id }) => id === 'memberJoining'))
    return undefined;
  const servesItsData = (id: string) => id === 'dataMissing' || id === 'filesHidden';
  const source = nodes.find(
    ({ name, serves }) =>
      serves && faults.every(({ id, member }) => member.node !== name || servesItsData(id)),
  );
  if (source === undefined && facts.cluster.topology.snapshots?.continuous)
    return coordinatorAction(
      'restore --until end',
      'discards any writes that are not archived, and asks first',
    );
  if (source === undefined)
    return coordinatorAction('restore latest', 'discards the writes since that snapshot, and asks first');
  return coordinatorAction(
    [`snapshot save rescued.db --from ${source.name}`, 'restore rescued.db'],
    'stop the clients first: later writes are lost',
  );
}

/** Neither the agent nor etcd responds to the coordinator. */
export function isHostDown({ failure, endpoint }: NodeState): boolean {
  const isAgentSilent =
    failure?.kind === 'refused' || failure?.kind === 'noRoute' || failure?.kind === 'timeout';
  return isAgentSilent && !isResponding(endpoint) && !isAgentPortBlocked({ failure, endpoint });
}

/** Only a running host refuses a connection. If its agent were merely stopped, it would refuse that one too. */
export function isAgentPortBlocked({ failure, endpoint }: Pick<NodeState, 'failure' | 'endpoint'>): boolean {
  const isRefused = endpoint?.health.kind === 'unhealthy' && endpoint.health.why.includes('ECONNREFUSED');
  return isRefused && (failure?.kind === 'timeout' || failure?.kind === 'noRoute');
}

export function isReinstalled({ failure, endpoint }: NodeState): boolean {
  return failure?.kind === 'notEnrolled' && !isResponding(endpoint);
}

function isResponding(endpoint: NodeState['endpoint']): boolean {
  return (
    endpoint?.health.kind === 'healthy' || endpoint?.status !== undefined || endpoint?.tlsError !== undefined
  );
}
