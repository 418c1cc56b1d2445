/** Takes snapshots of quarantined member data, including any uncommitted entries at the end of the raft log. */

import { compareRaftPositions } from '@etcd-agent/etcd';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { PhaseReporter } from '../../../../base/progress.js';
import { callWithProgress } from '../../../../cluster/agents/data-call.js';
import type { SnapshotCopy } from '../../../../cluster/agents/distribute.js';
import { runOnAgent } from '../../../../cluster/agents/query-agents.js';
import { runOnAllAgents } from '../../../../cluster/link/connect.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import type { StateDir } from '../../../../store/state/state-dir.js';
import { removeOldFormatDownloads } from '../../../backup/old-formats.js';
import { refuseDamagedMember } from '../../../backup/snapshots/snapshot-defects.js';

/** The snapshot stays on the node. */
export async function snapshotQuarantine(
  state: StateDir,
  link: NodeLink,
  operation: string,
  report: PhaseReporter,
): Promise<StoredSnapshot> {
  await removeOldFormatDownloads(state, 'undo');
  const snapshot = await runOnAgent(link, () =>
    callWithProgress(link, report, 'snapshot.ofOperation', { operation }),
  );
  await refuseDamagedMember(link, snapshot);
  return snapshot;
}

/**
 * Takes a snapshot of the member with the most up-to-date raft log and passes it to `deliver`. If that fails, tries
 * the next most up-to-date member, provided that the members not yet tried still form a quorum. This is safe because
 * the most up-to-date log in any quorum contains all acknowledged writes.
 */
export async function distributeLatestSnapshot(
  state: StateDir,
  { bootstrapId: operation, readdressing }: Pick<ClusterRecord, 'bootstrapId' | 'readdressing'>,
  links: readonly NodeLink[],
  report: PhaseReporter,
  deliver: (copy: SnapshotCopy) => Promise<unknown>,
): Promise<SnapshotCopy> {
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
      const { sha256, bytes } = await snapshotQuarantine(state, link, operation, report);
      const copy = { kind: 'host', link, sha256, bytes } as const;
      await deliver(copy);
      return copy;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      where.push(error.parts.what);
    }
  }
  throw new Failure({
    exit: 'failed',
    what: 'cannot take a snapshot that contains every acknowledged write',
    where,
    cause: 'the data was moved aside, not deleted; it is beside or inside the data directory on each host',
    next: `correct the errors above; or, if the data is damaged: ${coordinator()} restore FILE`,
  });
}
