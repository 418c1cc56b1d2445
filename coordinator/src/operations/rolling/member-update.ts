/**
 * Applies new settings and addresses during a rollout. Each member keeps its old spec until the rollout reaches it, so
 * a member that crashes earlier restarts with its last working configuration. Progress is saved before any agent is
 * updated, so that the rollout can be resumed and other commands do not revert it.
 */

import { askAgents } from '../../cluster/agents/ask-agents.js';
import type { Reached } from '../../cluster/link/connect.js';
import type { MemberState } from '../../cluster/members/plan/member-states.js';
import { saveClusterRecord } from '../../cluster/record/cluster-record.js';
import type { Maintenance } from '../../cluster/record/open-maintenance.js';
import { openMaintenance } from '../../cluster/record/open-maintenance.js';
import { withoutPendingMoves, withPeerURLs } from '../../cluster/record/plan/record-nodes.js';
import { sameTuning } from '../../cluster/specs/plan/tuning.js';
import { publish, publishToAll } from '../../cluster/specs/publish-specs.js';
import { movesOf, withNodeAddress } from '../../store/topology/changes/moves.js';
import { nodeAddressesOf } from '../../store/topology/node-addresses.js';
import type { Topology } from '../../store/topology/read.js';
import { tuningOf } from '../../store/topology/schema/etcd-settings.js';

/** The state saved before a member is updated, used for rollback. */
export interface RolloutCheckpoint extends Pick<Maintenance, 'cluster' | 'record'> {
  readonly text: string;
}

export async function readRolloutCheckpoint({ cluster, record }: Maintenance): Promise<RolloutCheckpoint> {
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
  reached: Reached,
): Promise<void> {
  const { cluster } = before;
  const moves = movesOf(cluster.nodeAddresses, nodeAddressesOf(target));
  let { record, text } = before;
  for (const { node, endpoint } of members) {
    const others = (record.rollout ?? []).filter((each) => each.node !== node);
    record = { ...record, rollout: [...others, { node, settings: tuningOf(target) }] };
    const move = moves.find(({ after }) => after.name === node);
    if (move === undefined) continue;
    const moving = [...(withoutPendingMoves(record, [node]).moving ?? []), { node, clientURL: endpoint }];
    record = { ...withPeerURLs(record, [move.after]), moving };
    text = withNodeAddress(text, cluster.topology, target, node);
  }
  // Write the cluster record first, so that the old address is saved before it is removed from the topology.
  await saveClusterRecord(cluster.state, record, 'next');
  if (text !== before.text) await cluster.state.write(text, 'cluster.yaml');
  const now = await openMaintenance(cluster.state.path);
  await publishToAll(now.cluster, now.record, { links: reached.links, failures: [] });
}

/** Records that the members are serving at their new addresses. */
export async function completeMemberUpdate(
  { cluster, record }: Maintenance,
  nodes: readonly string[],
): Promise<void> {
  if (record.moving !== undefined)
    await saveClusterRecord(cluster.state, { ...record, ...withoutPendingMoves(record, nodes) }, 'next');
}

/** Reverts the state directory and the agents' configuration after a change has failed on a member. */
export async function rollBackMemberUpdate(
  { cluster, record: { members, moving, rollout }, text }: RolloutCheckpoint,
  reached: Reached,
): Promise<void> {
  const current = await openMaintenance(cluster.state.path);
  // Until its agent has received the rollback, a member may still start at the new address, so keep probing it there.
  const attempted = movesOf(cluster.nodeAddresses, current.cluster.nodeAddresses)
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
  const published = await publish(cluster, record, reached);
  if (attempted.length > 0 && attempted.every(({ node }) => published.updated.includes(node)))
    await saveClusterRecord(cluster.state, { ...published.record, moving }, 'next');
}

/**
 * Returns the nodes for which `beginMemberUpdate` was interrupted between saving the settings and sending them. Their
 * agents report no pending restart, although etcd still runs with the old settings.
 */
export async function undeliveredRollout(
  { rollout = [] }: Maintenance['record'],
  { links }: Reached,
): Promise<string[]> {
  const { answered } = await askAgents({ links, failures: [] }, async (link) => {
    const recorded = rollout.find(({ node }) => node === link.nodeAddress.name);
    if (recorded === undefined) return false;
    const { spec } = await link.call('spec.get', {});
    return spec !== null && !sameTuning(tuningOf(spec), recorded.settings);
  });
  return answered.filter(({ value }) => value).map(({ nodeAddress }) => nodeAddress.name);
}
