/**
 * Removes old members after their replacements have joined. When hosts are replaced, `apply` defers these removals and
 * `bootstrap` performs them as its last step.
 */

import type { Warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { withAgents } from '../../../cluster/agents/query-agents.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import type { AuditedOperation } from '../../../store/audit/operation.js';
import { removeNodesFromYaml } from '../../../store/topology/changes/edit.js';
import { type NodeAddress, nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { observeEndpointUsers, recordOpenedEndpoints } from '../../rolling/client-endpoints.js';
import { connectedClientNotes, listConnectedClients } from '../../rolling/connected-clients.js';
import {
  type EndpointUsers,
  guardClosingEndpoints,
  patroniEndpointNotes,
} from '../../rolling/plan/closing-endpoints.js';
import { removeMembers } from '../members/remove-change.js';
import { commitTopology } from './execute-apply.js';
import { recordCertificatesBeforeRemoval, scheduleRestartAfterRemoval } from './revoke-removed-nodes.js';

/**
 * Removes the members marked as `leaving`. Returns their names, along with notes about the affected clients. Throws
 * Failure if an application knows only these members.
 */
export async function removeLeavingMembers(
  context: CommandContext,
  operation: Pick<AuditedOperation, 'step'>,
  disconnectClients = false,
): Promise<{ readonly left: readonly string[]; readonly notes: readonly string[] }> {
  const {
    cluster,
    observe,
    record: { leaving: left = [] },
  } = await openMaintenanceContext(context.stateDir);
  await recordOpenedEndpoints(cluster.state);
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
    const staying = nodeAddressesOf(topology);
    const allClients = await listConnectedClients(connections.links, nodeAddresses);
    const users = await observeEndpointUsers(cluster, allClients, (await observe()).members);
    const warnings = guardRemoval(users, left, staying, disconnectClients);
    await recordCertificatesBeforeRemoval(cluster, left, connections);
    // An interrupted run may already have removed a node from the topology.
    const listed = left.filter((node) => nodeAddresses.some(({ name }) => name === node));
    await scheduleRestartAfterRemoval(cluster, listed);
    await removeMembers(context, listed, connections, operation);
    await operation.step('update the agents', () =>
      commitTopology(context, { topology, sources }, { joining: [], leaving: [] }, connections),
    );
    const clients = allClients.filter(({ node }) => left.includes(node));
    const notes = [
      ...warnings,
      ...connectedClientNotes(clients, staying),
      ...patroniEndpointNotes(users, staying),
    ];
    return { left, notes };
  });
}

/** The new members have joined, so a refusal here leaves the command half done. */
function guardRemoval(
  users: EndpointUsers,
  leaving: readonly string[],
  staying: readonly NodeAddress[],
  disconnectClients: boolean,
): Warning[] {
  try {
    return guardClosingEndpoints(users, staying, disconnectClients);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const what = `the new nodes have joined, but removing ${leaving.join(', ')} would close every endpoint that an application is known to have`;
    throw new Failure({ ...error.parts, exit: 'degraded', what }, { cause: error });
  }
}
