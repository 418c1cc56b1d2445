/** `coordinator snapshot upload`: makes one agent take, verify and upload a snapshot now. */

import { formatBytes } from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { withAgent } from '../../../cluster/agents/query-agents.js';
import { requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { findSnapshotSourceMember } from '../../../operations/backup/snapshots/find-source.js';
import type { CliOptions } from '../../definitions/index.js';

/** The agent enforces its own limits, which depend on the size of the snapshot. */
const uploadMsMax = 24 * 3_600_000;

export async function snapshotUploadHandler(
  { stateDir, progress }: CommandContext,
  { from }: CliOptions<'snapshot upload'>,
): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  await requireBootstrappedRecord(cluster);
  const settings = cluster.topology.snapshots?.s3;
  if (settings === undefined)
    throw new Failure({
      exit: 'refused',
      what: 'the topology has no S3 destination',
      next: `add snapshots.s3 to the topology, then run ${suggestedApplyCommand()}`,
    });
  const node = from ?? (await findSnapshotSourceMember(cluster, undefined)).name;
  const nodeAddress = nodeAddressOf(cluster, node, 'snapshot upload --from');
  const snapshot = await progress.phase(`Take, verify and upload a snapshot on ${node}`, async () => {
    const result = await withAgent(cluster, nodeAddress, (link) => link.call('s3.upload', {}, uploadMsMax));
    if (result.kind === 'uploaded') return result.snapshot;
    throw new Failure({
      exit: 'failed',
      what: `${node} cannot upload the snapshot and will keep retrying: ${result.problem.message}`,
      cause: result.problem.likelyCause,
      ...(result.problem.kind === 'wrongCredentials'
        ? refusalAdvice.correctCredentials({ file: settings.credentialsFile })
        : refusalAdvice.uploadNow()),
    });
  });
  return {
    document: { kind: 'SnapshotUpload', node, ...snapshot },
    table: `uploaded s3:${snapshot.name}: revision ${snapshot.revision}, ${formatBytes(snapshot.bytes)}`,
  };
}
