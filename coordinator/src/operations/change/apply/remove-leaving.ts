/**
 * Removes old members after their replacements have joined. When hosts are replaced, `apply` defers these removals and
 * `bootstrap` performs them as its last step.
 */
import type { CommandContext } from '../../../base/context.js';
import { withAgents } from '../../../cluster/agents/query-agents.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import type { AuditedOperation } from '../../../store/audit/operation.js';
import { removeNodesFromYaml } from '../../../store/topology/changes/edit.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { connectedClientNotes, listConnectedClients } from '../../rolling/connected-clients.js';
import { removeMembers } from '../members/remove-change.js';
import { commitTopology } from './execute-apply.js';
import { recordCertificatesBeforeRemoval } from './revoke-removed-nodes.js';

/** Removes the members marked as `leaving`. Returns their names, along with notes about the affected clients. */
export async function removeLeavingMembers(
  context: CommandContext,
  operation: Pick<AuditedOperation, 'step'>,
): Promise<{ readonly left: readonly string[]; readonly notes: readonly string[] }> {
  const {
    cluster,
    record: { leaving: left = [] },
  } = await openMaintenanceContext(context.stateDir);
  if (left.length === 0) return { left, notes: [] };
  const { state, nodeAddresses } = cluster;
  const topology = {
    ...cluster.topology,
    nodes: cluster.topology.nodes.filter(({ name }) => !left.includes(name)),
  };
  const sources = new Map([
    ['cluster.yaml', removeNodesFromYaml(cluster.topology, left, (await state.text('cluster.yaml'))!)],
  ]);
  return withAgents(cluster, nodeAddresses, async (connections) => {
    const clients = await listConnectedClients(connections.links, nodeAddresses, left);
    await recordCertificatesBeforeRemoval(cluster, left, connections);
    // An interrupted run may already have removed a node from the topology.
    const listed = left.filter((node) => nodeAddresses.some(({ name }) => name === node));
    await removeMembers(context, listed, connections, operation);
    await operation.step('update the agents', () =>
      commitTopology(context, { topology, sources }, { joining: [], leaving: [] }, connections),
    );
    return { left, notes: connectedClientNotes(clients, nodeAddressesOf(topology)) };
  });
}
