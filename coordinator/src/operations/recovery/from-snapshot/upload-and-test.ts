/**
 * Sends a snapshot to every participating node. Each node verifies the snapshot and runs a test restore with a
 * temporary etcd instance.
 */
import { withOverlay } from '@etcd-agent/etcd';
import type { SnapshotContent } from '@etcd-agent/protocol';
import { formatBytes, rpcLimits } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { type PhaseReporter, type Progress, throttleByPercent } from '../../../base/progress.js';
import { runOnAllAgents } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { followTaskProgress } from '../../../cluster/link/follow-task.js';
import { openLocalFile, sendFile } from '../../../cluster/link/send-file.js';
import { withBusyRetry } from '../../../cluster/link/wait-while-busy.js';
import type { RestorableSnapshot } from './restorable-snapshot.js';

/** Progress is reported each time the upload advances by this many percentage points. */
const percentStep = 10;

type SentFile = Pick<RestorableSnapshot, 'path' | 'sha256' | 'bytes' | 'overlay'>;

/**
 * Uploads the snapshot to each node and runs a test restore there. Returns a summary of the snapshot's contents. Throws
 * Failure if any test fails or the results differ between nodes.
 */
export async function uploadAndTestSnapshot(
  { path, sha256, bytes, overlay }: SentFile,
  links: readonly NodeLink[],
  report: PhaseReporter,
  /**
   * SHA-256 of the etcd archive or binary to use for the test restore. The file must already be on the hosts. Defaults
   * to the installed etcd.
   */
  binary?: string,
): Promise<SnapshotContent> {
  const original = await openLocalFile(path, { sha256, bytes });
  const file = overlay === undefined ? original : { ...original, read: withOverlay(original.read, overlay) };
  try {
    const tested = await runOnAllAgents(links.map(withBusyRetry), async (link) => {
      const { name } = link.nodeAddress;
      const reportProgress = throttleByPercent(percentStep, (percent) =>
        report.note(`${name}: ${percent}% of ${formatBytes(bytes)}`),
      );
      await sendFile(link, 'snapshot', file, (received) => reportProgress(received, bytes));
      report.note(`${name}: running a test restore`);
      const test =
        binary === undefined
          ? link.call('snapshot.verify', { sha256, trial: true }, rpcLimits.dataRequestMsMax)
          : link.call('snapshot.verifyWith', { sha256, program: binary }, rpcLimits.dataRequestMsMax);
      return followTaskProgress(link, report, test);
    });
    const contents = tested.flatMap(({ verified }) => verified?.content ?? []);
    const [first] = contents;
    const reported = new Set(contents.map(({ revision, keys }) => `${keys} keys at revision ${revision}`));
    if (first !== undefined && reported.size === 1 && contents.length === links.length) return first;
    throw new Failure({
      exit: 'failed',
      what: 'the test restore produced different results on different nodes',
      where: [...reported],
      next: `${coordinator()} check   # compares etcd versions across nodes`,
    });
  } finally {
    await file.close();
  }
}

/**
 * Uploads the snapshot again to any node that no longer has it. `snapshot prune` or `snapshot verify` may have deleted
 * the file while we were waiting for confirmation.
 */
export async function reuploadSnapshotIfMissing(
  file: SentFile,
  links: readonly NodeLink[],
  progress: Progress,
): Promise<void> {
  const lacking = await linksMissingSnapshot(file, links);
  if (lacking.length === 0) return;
  const names = lacking.map(({ nodeAddress }) => nodeAddress.name).join(', ');
  await progress.phase(`Resend the missing snapshot to ${names}`, (report) =>
    uploadAndTestSnapshot(file, lacking, report),
  );
}

/** Returns the links to the nodes that do not store the snapshot. */
export async function linksMissingSnapshot(file: SentFile, links: readonly NodeLink[]): Promise<NodeLink[]> {
  const kept = await runOnAllAgents(links, (link) => link.call('snapshot.list', {}));
  return links.filter((_, at) => !kept[at]!.snapshots.some(({ sha256 }) => sha256 === file.sha256));
}
