/** Revokes a node's certificates when the node is removed from the topology. */

import type { OutputNote } from '../../../base/advice/next-step.js';
import { failedAgentNotes, withAvailableAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { isNodeInLedger, recordInstalledCertificates } from '../../../cluster/revocation/node-ledger.js';
import { scheduleRevocationRestart } from '../../../cluster/revocation/open-connections.js';
import { enforceRevocations, syncRevocations } from '../../../cluster/revocation/revocation.js';
import { readLedger } from '../../../store/ca/ledger/ledger.js';
import type { StateDir } from '../../../store/state/state-dir.js';

/**
 * Records the certificates installed on the nodes being removed, so that they can be revoked afterward. Also queries
 * the remaining nodes, to avoid revoking a certificate that is still in use.
 */
export async function recordCertificatesBeforeRemoval(
  cluster: Cluster,
  dropped: readonly string[],
  { links, failures }: AgentConnections,
): Promise<void> {
  const { state, nodeAddresses } = cluster;
  await recordInstalledCertificates(state, links);
  // A node that is leaving the topology may have had its etcd member removed earlier. `apply` has not connected to such
  // nodes, so connect to them now.
  const dialled = [...links, ...failures].map(({ nodeAddress }) => nodeAddress.name);
  const ledger = await readLedger(state);
  const others = nodeAddresses.filter(
    ({ name }) => dropped.includes(name) && !dialled.includes(name) && !isNodeInLedger(ledger, name),
  );
  await withAvailableAgents(cluster, others, (connections) =>
    recordInstalledCertificates(state, connections.links),
  );
}

/**
 * Revokes the certificates of the removed nodes, and reports the agents that missed that. Call this after saving the
 * topology. `links` must be the agent connections for the remaining nodes.
 */
export async function revokeRemovedNodes(
  state: StateDir,
  dropped: readonly string[],
  { links, failures }: AgentConnections,
): Promise<OutputNote[]> {
  const enrolled = [...(await enrolledNodes(state, dropped)).keys()];
  if (enrolled.length === 0) {
    // Even with nothing new to revoke, sync the CRLs to the agents. The previous run may have been interrupted before
    // sending them.
    await syncRevocations(state, links);
    return [];
  }
  const missed = [...failures, ...(await enforceRevocations(state, links))];
  // A restart also delivers the lists.
  await scheduleRevocationRestart(
    state,
    missed.map(({ nodeAddress }) => nodeAddress.name),
  );
  return failedAgentNotes(missed, `still accepts the certificates of ${enrolled.join(', ')}`);
}

/**
 * Schedules the restart that closes the connections of nodes whose members are about to be removed. Pass only members
 * that are serving: a lost host has no connections, and its replacement must not wait.
 */
export function scheduleRestartAfterRemoval(
  { state, nodeAddresses }: Cluster,
  serving: readonly string[],
): Promise<void> {
  const staying = nodeAddresses.map(({ name }) => name).filter((name) => !serving.includes(name));
  return scheduleRevocationRestart(state, serving.length === 0 ? [] : staying);
}
