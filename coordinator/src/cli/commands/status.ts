/** `coordinator status`: shows a one-page summary of the cluster, quorum, members, agents and certificates. */
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { openCluster } from '../../cluster/core/open-cluster.js';
import { clusterStatus } from '../../cluster/status/cluster-status.js';
import { gatherStatus } from '../../cluster/status/gather.js';
import { keyPermissionWarnings } from '../../store/ca/authority.js';
import { statusDocument, statusNotes, statusPage } from '../output/status.js';

export async function status({ stateDir }: CommandContext): Promise<View> {
  const cluster = await openCluster(stateDir);
  const facts = await gatherStatus(cluster);
  const found = clusterStatus(facts);
  return {
    document: statusDocument(found),
    table: statusPage(found),
    exit: found.verdict,
    notes: [...(await keyPermissionWarnings(cluster.state)), ...statusNotes(found, facts.agents.notes)],
  };
}
