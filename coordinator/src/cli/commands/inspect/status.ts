/** `coordinator status`: shows a one-page summary of the cluster, quorum, members, agents and certificates. */
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { statusPage } from '../../output/status.js';
import { statusReport } from '../../status/report.js';

export async function statusHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const { found, document, notes } = await statusReport(await openCluster(stateDir));
  return {
    document,
    table: statusPage(found),
    exit: found.verdict,
    notes,
  };
}
