/** Gives the agents a new backup key at once. Otherwise, they would encrypt further snapshots to a lost or exposed one. */
import { Failure } from '../../../base/failure.js';
import { queryAgents, withAvailableAgents } from '../../../cluster/agents/query-agents.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { s3UploadSecret } from '../../../cluster/secrets/configure-uploads.js';

/** @returns a sentence for each agent that keeps its previous key */
export async function sendBackupKey(cluster: Cluster): Promise<string[]> {
  const { state, topology, nodeAddresses } = cluster;
  const settings = s3UploadSecret.settingsOf(topology);
  const record = await readClusterRecord(state);
  if (settings === undefined || record?.completedAt === undefined) return [];
  const consequence = 'the new recovery file does not open the snapshots of';
  try {
    const config = await s3UploadSecret.read(state, settings);
    const { unreachable } = await withAvailableAgents(
      cluster,
      desiredNodes(nodeAddresses, record),
      (connections) => queryAgents(connections, (link) => s3UploadSecret.send(link, config)),
    );
    return unreachable.map(
      ({ nodeAddress, failure }) => `${consequence} ${nodeAddress.name}: ${failure.parts.what}`,
    );
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return [`${consequence} any agent: ${error.parts.what}`];
  }
}
