/** Produces the result of `status`. The live views use the same function, so they cannot disagree with it. */
import type { OutputNote } from '../../base/advice/next-step.js';
import type { CommandView } from '../../base/view.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { type ClusterStatus, clusterStatus } from '../../cluster/status/cluster-status.js';
import { type ClusterStatusInputs, gatherStateDirFacts, gatherStatus } from '../../cluster/status/gather.js';
import { statusDocument, statusNotes } from '../output/status.js';

export interface StatusReport {
  readonly facts: ClusterStatusInputs;
  readonly found: ClusterStatus;
  readonly document: NonNullable<CommandView['document']>;
  readonly notes: readonly OutputNote[];
}

export async function statusReport(cluster: Cluster): Promise<StatusReport> {
  const facts = { ...(await gatherStatus(cluster)), stateDir: await gatherStateDirFacts(cluster) };
  const found = clusterStatus(facts);
  return { facts, found, document: statusDocument(found), notes: statusNotes(found) };
}
