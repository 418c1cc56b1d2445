/** Keeps a choice between two states from discarding the keys of the CAs that the cluster uses. */
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { diagnose } from '../../../cluster/status/diagnose.js';
import { gatherClusterFacts } from '../../../cluster/status/gather.js';

export async function lacksRunningCas(cluster: Cluster): Promise<boolean> {
  return diagnose(await gatherClusterFacts(cluster)).trust.stateOutdated;
}
