/** Takes snapshots of quarantined member data, including any uncommitted entries at the end of the raft log. */

import { compareRaftPositions } from '@etcd-agent/etcd';
import { rpcLimits } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { localDisk } from '../../../base/local-disk.js';
import type { PhaseReporter } from '../../../base/progress.js';
import { runOnAllAgents } from '../../../cluster/link/connect.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { checksumMismatchFailure, snapshotChunks } from '../../../cluster/link/fetch-file.js';
import { followTaskProgress } from '../../../cluster/link/follow-task.js';
import { withBusyRetry } from '../../../cluster/link/wait-while-busy.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { RestorableSnapshot } from './restorable-snapshot.js';
import { readRestorableSnapshot } from './restorable-snapshot.js';
import { uploadAndTestSnapshot } from './upload-and-test.js';

/** Downloads a snapshot of a node's quarantined data, passes it to `use`, and then deletes the downloaded file. */
export async function withQuarantineSnapshot<T>(
  state: StateDir,
  link: NodeLink,
  operation: string,
  report: PhaseReporter,
  use: (file: RestorableSnapshot) => Promise<T>,
): Promise<T> {
  // Interrupted runs of earlier releases left files as large as the database.
  for (const name of await state.names())
    if (/^\.?undo-.+\.snapshot\.db/.test(name)) await state.remove(name);
  const file = await localDisk.createUnnamedFile(state.path);
  try {
    const pendingSnapshot = withBusyRetry(link).call(
      'snapshot.ofOperation',
      { operation },
      rpcLimits.dataRequestMsMax,
    );
    const { sha256 } = await followTaskProgress(link, report, pendingSnapshot);
    for await (const chunk of snapshotChunks(link, sha256)) await file.append(chunk);
    const downloaded = await readRestorableSnapshot(file.path);
    if (downloaded.sha256 !== sha256) throw checksumMismatchFailure(link, sha256);
    return await use(downloaded);
  } catch (error) {
    throw error instanceof Failure ? error : toNodeFailure(link.nodeAddress, error);
  } finally {
    await file.close();
  }
}

/**
 * Takes a snapshot of the member with the most up-to-date raft log and sends it to every node. If that fails, tries
 * the next most up-to-date member, provided that the members not yet tried still form a quorum. This is safe because
 * the most up-to-date log in any quorum contains all acknowledged writes.
 */
export async function distributeLatestSnapshot(
  state: StateDir,
  { bootstrapId: operation, readdressing }: Pick<ClusterRecord, 'bootstrapId' | 'readdressing'>,
  links: readonly NodeLink[],
  report: PhaseReporter,
): Promise<RestorableSnapshot> {
  const { sources, quorum } = readdressing!;
  const voters = links.filter(({ nodeAddress }) => sources.includes(nodeAddress.name));
  const views = await runOnAllAgents(voters, (link) => link.call('operation.look', { operation }));
  const logs = views
    .flatMap(({ quarantine }, at) =>
      quarantine?.log === undefined ? [] : [{ link: voters[at]!, log: quarantine.log }],
    )
    .sort((a, b) => compareRaftPositions(b.log, a.log));
  const where = [
    `the WAL is readable on ${logs.length} of ${sources.length} members; at least ${quorum} are required`,
  ];
  for (const { link } of logs.filter((_, skipped) => logs.length - skipped >= quorum)) {
    report.note(`from ${link.nodeAddress.name}`);
    try {
      return await withQuarantineSnapshot(state, link, operation, report, async (file) => {
        await uploadAndTestSnapshot(file, links, report);
        return file;
      });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      where.push(error.parts.what);
    }
  }
  throw new Failure({
    exit: 'failed',
    what: 'cannot take a snapshot that contains every acknowledged write',
    where,
    cause: 'the data was moved aside, not deleted; it is next to the data directory on each host',
    next: `correct the errors above; or, if the data is damaged: ${coordinator()} restore FILE`,
  });
}
