/** `coordinator status`: shows a one-page summary of the cluster, quorum, members, agents and certificates. */
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { readLostCluster } from '../../cluster/core/lost-cluster.js';
import { openCluster } from '../../cluster/core/open-cluster.js';
import { clusterStatus } from '../../cluster/status/cluster-status.js';
import { gatherStatus } from '../../cluster/status/gather.js';
import { stateBackupLine, stateBackupNotes, stateBackupStatus } from '../../cluster/status/state-backup.js';
import { keyPermissionWarnings } from '../../store/ca/authority.js';
import { statusDocument, statusNotes, statusPage } from '../output/status.js';

export async function status({ stateDir }: CommandContext): Promise<View> {
  const cluster = await openCluster(stateDir);
  const facts = await gatherStatus(cluster);
  const found = clusterStatus(facts);
  const backup = await stateBackupStatus(cluster);
  const isLost = (await readLostCluster(cluster.state)) !== undefined;
  const isRebuilding = isLost && facts.record !== undefined;
  const restore = refusals.restoreRebuilt({ hasS3: backup !== undefined });
  return {
    document: { ...statusDocument(found), stateBackup: backup ?? null },
    table: [statusPage(found), ...(backup === undefined ? [] : [stateBackupLine(backup)])].join('\n'),
    exit: found.verdict,
    notes: [
      ...(await keyPermissionWarnings(cluster.state)),
      ...(isLost && !isRebuilding ? [`the cluster is being rebuilt; ${refusals.undoRebuild().next}`] : []),
      ...(isRebuilding
        ? [`the cluster is being rebuilt; next: ${restore.next}`]
        : statusNotes(found, facts.agents.notes)),
      ...(backup === undefined ? [] : stateBackupNotes(backup)),
    ],
  };
}
