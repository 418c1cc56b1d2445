/** `coordinator status`: shows the verdict, the problems and the members. */
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { diagnose } from '../../../cluster/status/diagnose.js';
import { gatherStatus } from '../../../cluster/status/gather.js';
import { refuseDestroyedCluster } from '../../../store/state/destruction.js';
import type { CliOptions } from '../../definitions/index.js';
import { statusPage } from '../../output/status.js';
import { statusDocument } from '../../status/status-document.js';

export async function statusHandler(
  { stateDir }: CommandContext,
  { verbose }: Pick<CliOptions<'status'>, 'verbose'>,
): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  await refuseDestroyedCluster(cluster.state);
  const diagnosis = diagnose(await gatherStatus(cluster));
  return { document: statusDocument(diagnosis), table: statusPage(diagnosis, verbose), exit: diagnosis.exit };
}
