/**
 * Applies new settings and addresses during a rollout. Each member keeps its old spec until the rollout reaches it, so
 * a member that crashes earlier restarts with its last working configuration. Progress is saved before any agent is
 * updated, so that the rollout can be resumed and other commands do not revert it.
 */

import { EtcdError } from '@etcd-agent/etcd';
import { requireAnswers } from '../../cluster/agents/optional-query.js';
import type { AgentConnections } from '../../cluster/link/connect.js';
import type { MemberState } from '../../cluster/members/plan/member-states.js';
import { queryStatuses } from '../../cluster/members/probe-members.js';
import { saveClusterRecord } from '../../cluster/record/cluster-record.js';
import { openCluster } from '../../cluster/record/open-cluster.js';
import type { MaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { recordWithPeerURLs, withoutPendingAddressChanges } from '../../cluster/record/plan/record-nodes.js';
import { isSameEtcdTuning } from '../../cluster/specs/plan/tuning.js';
import { publishSpecs, publishSpecsToAll } from '../../cluster/specs/publish-specs.js';
import { addressMovesOf, withNodeAddress } from '../../store/topology/changes/address-moves.js';
import { nodeAddressesOf } from '../../store/topology/node-addresses.js';
import type { Topology } from '../../store/topology/read.js';
import { etcdTuningOf } from '../../store/topology/schema/etcd-settings.js';

const statusMsMax = 5_000;

/** The state saved before a member is updated, used for rollback. */
export interface RolloutCheckpoint extends Pick<MaintenanceContext, 'cluster' | 'record'> {
  readonly text: string;
}

export async function readRolloutCheckpoint({
  cluster,
  record,
}: MaintenanceContext): Promise<RolloutCheckpoint> {
  return { cluster, record, text: (await cluster.state.text('cluster.yaml'))! };
}

/**
 * Records the members' new settings and addresses and sends them to the agents. Throws Failure if a connected agent
 * does not accept the update.
 */
export async function beginMemberUpdate(
  before: RolloutCheckpoint,
  members: readonly MemberState[],
  target: Topology,
  connections: AgentConnections,
): Promise<void> {
  const { cluster } = before;
  const moves = addressMovesOf(cluster.nodeAddresses, nodeAddressesOf(target));
  let { record, text } = before;
  for (const { node, endpoint } of members) {
    const others = (record.rollout ?? []).filter((each) => each.node !== node);
    record = { ...record, rollout: [...others, { node, settings: etcdTuningOf(target) }] };
    const move = moves.find(({ after }) => after.name === node);
    if (move === undefined) continue;
    const moving = [
      ...(withoutPendingAddressChanges(record, [node]).moving ?? []),
      { node, clientURL: endpoint },
    ];
    record = { ...recordWithPeerURLs(record, [move.after]), moving };
    text = withNodeAddress(text, cluster.topology, target, node);
  }
  // Write the cluster record first, so that the old address is saved before it is removed from the topology.
  await saveClusterRecord(cluster.state, record, 'next');
  if (text !== before.text) await cluster.state.write(text, 'cluster.yaml');
  const now = await openMaintenanceContext(cluster.state.path);
  await publishSpecsToAll(now.cluster, now.record, { links: connections.links, failures: [] });
}

/** Records that the members are serving at their new addresses. */
export async function completeMemberUpdate(
  { cluster, record }: MaintenanceContext,
  nodes: readonly string[],
): Promise<void> {
  if (record.moving !== undefined)
    await saveClusterRecord(
      cluster.state,
      { ...record, ...withoutPendingAddressChanges(record, nodes) },
      'next',
    );
}

/** Reverts the state directory and the agents' configuration after a change has failed on a member. */
export async function rollBackMemberUpdate(
  { cluster, record: { members, moving, rollout }, text }: RolloutCheckpoint,
  connections: AgentConnections,
): Promise<void> {
  const current = await openMaintenanceContext(cluster.state.path);
  // A member may have started at the new address, and can still do so until its agent has received the rollback. Keep
  // probing it there until it then responds at the old one.
  const attempted = addressMovesOf(cluster.nodeAddresses, current.cluster.nodeAddresses)
    .filter(({ before, after }) => before.clientURL !== after.clientURL)
    .map(({ after }) => ({ node: after.name, clientURL: after.clientURL }));
  await cluster.state.write(text, 'cluster.yaml');
  const record = {
    ...current.record,
    members,
    rollout,
    moving: attempted.length === 0 ? moving : [...(moving ?? []), ...attempted],
  };
  await saveClusterRecord(cluster.state, record, 'next');
  // The agents must probe both addresses too, or they count the member as down and postpone every repair.
  const published = await publishSpecs(await openCluster(cluster.state.path), record, connections);
  if (attempted.length === 0 || !attempted.every(({ node }) => published.updated.includes(node))) return;
  const oldEndpoints = cluster.nodeAddresses
    .filter(({ name }) => attempted.some(({ node }) => node === name))
    .map(({ name, clientURL }) => ({ name, clientURL }));
  const statuses = await queryStatuses(oldEndpoints, current.credentials, statusMsMax);
  if (statuses.some(({ response }) => response instanceof EtcdError)) return;
  const settled = { ...published.record, moving };
  await saveClusterRecord(cluster.state, settled, 'next');
  await publishSpecs(cluster, settled, connections);
}

/**
 * Returns the nodes for which `beginMemberUpdate` was interrupted between saving the settings and sending them. Their
 * agents report no pending restart, although etcd still runs with the old settings.
 */
export async function nodesWithUndeliveredUpdate(
  { rollout = [] }: MaintenanceContext['record'],
  { links }: AgentConnections,
): Promise<string[]> {
  const responded = await requireAnswers(links, 'the member configuration', async (link) => {
    const recorded = rollout.find(({ node }) => node === link.nodeAddress.name);
    if (recorded === undefined) return false;
    const { spec } = await link.call('spec.get', {});
    return spec !== null && !isSameEtcdTuning(etcdTuningOf(spec), recorded.settings);
  });
  return responded.filter(({ value }) => value).map(({ nodeAddress }) => nodeAddress.name);
}
