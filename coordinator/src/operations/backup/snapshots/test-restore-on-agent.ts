/**
 * Runs a test restore on an agent, because etcd may not be installed on the coordinator's host. The file is uploaded,
 * tested and then removed from the agent.
 */

import { fallBackTo, ignoreErrors } from '@etcd-agent/platform';
import {
  Fault,
  formatBytes,
  LinkError,
  rpcLimits,
  type SnapshotContent,
  type StoredSnapshot,
} from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { debugLog } from '../../../base/debug-log.js';
import { Failure } from '../../../base/failure.js';
import { type Progress, throttleByPercent } from '../../../base/progress.js';
import { installedEtcdVersions } from '../../../cluster/agents/etcd-versions.js';
import { newestVersion } from '../../../cluster/agents/plan/versions.js';
import { withAgent, withAgents } from '../../../cluster/agents/query-agents.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { followTaskProgress } from '../../../cluster/link/follow-task.js';
import { openLocalFile, sendFile } from '../../../cluster/link/send-file.js';
import { withBusyRetry } from '../../../cluster/link/wait-while-busy.js';
import { type Cluster, nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import { tryUpdateSnapshotIndex } from '../../../store/state/saved-snapshots.js';
import { findSnapshotSourceMember } from './find-source.js';
import { checkDatabaseInFile, checkDatabaseOnHost, requireNoDefect } from './snapshot-defects.js';
import {
  checkSnapshotFile,
  isSnapshotTooNewFor,
  refuseNewerSnapshot,
  type SnapshotFile,
} from './snapshot-file.js';

const percentStep = 10;

export interface TestedSnapshotFile extends SnapshotFile {
  /** The node that ran the test restore. */
  readonly on: string;
  readonly content: SnapshotContent;
  readonly warnings: readonly string[];
}

export interface TestRestoreTarget {
  /** If set, run the test restore only on this node. */
  readonly on?: string | undefined;
  /** The node to try first, normally a follower. */
  readonly preferred?: string | undefined;
}

/** Checks the file locally, then tries each agent until one completes a test restore. Throws Failure on error. */
export async function testRestoreFromFile(
  cluster: Cluster,
  path: string,
  { on, preferred }: TestRestoreTarget,
  progress: Progress,
): Promise<TestedSnapshotFile> {
  const file = await checkSnapshotFile(path);
  const { defect, warnings } = await checkDatabaseInFile(file.path);
  requireNoDefect(file.path, defect);
  const nodeAddresses =
    on === undefined ? [...cluster.nodeAddresses] : [nodeAddressOf(cluster, on, 'snapshot verify FILE --on')];
  nodeAddresses.sort((a, b) => Number(b.name === preferred) - Number(a.name === preferred));
  return withAgents(cluster, nodeAddresses, async ({ links, failures }) => {
    const refused: Failure[] = failures.map(({ failure }) => failure);
    // During an upgrade, etcd on some hosts may be too old to restore the snapshot.
    const etcds = await installedEtcdVersions({ links });
    const newest = newestVersion([...etcds.values()]);
    if (newest !== undefined) refuseNewerSnapshot(file, newest);
    for (const link of links) {
      const etcd = etcds.get(link.nodeAddress.name);
      if (etcd !== undefined && isSnapshotTooNewFor(file.backend, etcd)) continue;
      try {
        return {
          ...file,
          warnings,
          on: link.nodeAddress.name,
          content: await testRestoreOn(link === links.at(-1) ? withBusyRetry(link) : link, file, progress),
        };
      } catch (error) {
        const failure = toNodeFailure(link.nodeAddress, error);
        // Try the next host only if the error is host-specific (disk full, etcd missing, agent busy). A bad snapshot
        // would fail on every host.
        if (error instanceof Fault && error.kind === 'refused') throw failure;
        refused.push(failure);
      }
    }
    throw new Failure({
      exit: refused.every(({ parts }) => parts.exit === 'unreachable') ? 'unreachable' : 'failed',
      what: 'no agent could run a test restore of the snapshot',
      where: refused.map(({ parts }) => parts.what),
      next: refused.at(-1)?.parts.next ?? `${coordinator()} status`,
    });
  });
}

async function testRestoreOn(
  link: NodeLink,
  file: SnapshotFile,
  progress: Progress,
): Promise<SnapshotContent> {
  const { name } = link.nodeAddress;
  const local = await openLocalFile(file.path, file);
  try {
    await progress.phase(`Send ${formatBytes(file.bytes)} to ${name}`, async (report) => {
      const reportProgress = throttleByPercent(percentStep, (percent) => report.note(`${percent}%`));
      const sending = sendFile(link, 'snapshot', local, (received) => reportProgress(received, file.bytes));
      await followTaskProgress(link, report, sending);
    });
  } finally {
    await local.close();
  }
  try {
    const { verified } = await verifyStored(withBusyRetry(link), file, progress);
    return verified!.content;
  } finally {
    await link.call('snapshot.forget', { sha256: file.sha256 }).catch(ignoreErrors(Fault, LinkError));
  }
}

/** Runs a test restore of a snapshot that is already stored on the node. */
function verifyStored(
  link: NodeLink,
  { sha256 }: Pick<StoredSnapshot, 'sha256'>,
  progress: Progress,
): Promise<StoredSnapshot> {
  return progress.phase(`Test restore on ${link.nodeAddress.name}`, (report) =>
    followTaskProgress(
      link,
      report,
      link.call('snapshot.verify', { sha256, trial: true }, rpcLimits.dataRequestMsMax),
    ),
  );
}

/**
 * Runs a test restore of a local snapshot file and records the result in the state directory. If the result cannot be
 * recorded, the reason is returned in `unlisted`.
 */
export async function verifySnapshotFile(
  cluster: Cluster,
  path: string,
  on: string | undefined,
  progress: Progress,
) {
  // This only picks a preferred node. A test restore needs neither a running etcd nor its credentials.
  const preferred =
    on ??
    (
      await findSnapshotSourceMember(cluster, undefined).catch(
        fallBackTo(undefined, debugLog, 'cannot select a member', Failure),
      )
    )?.name;
  const tested = await testRestoreFromFile(cluster, path, { on, preferred }, progress);
  const verified = { at: new Date().toISOString(), on: tested.on, content: tested.content };
  const unlisted = await tryUpdateSnapshotIndex(cluster.state, 'coordinator snapshot verify', (notes) =>
    notes.map((note) => (note.sha256 === tested.sha256 ? { ...note, verified } : note)),
  );
  return { tried: tested, unlisted };
}

export function verifySnapshotOnNode(cluster: Cluster, node: string, name: string, progress: Progress) {
  return withAgent(cluster, nodeAddressOf(cluster, node, `snapshot verify NODE:${name}`), async (link) => {
    const { snapshots } = await link.call('snapshot.list', {});
    const found = snapshots.find((snapshot) => snapshot.name === name);
    if (found === undefined)
      throw new Failure({
        exit: 'usage',
        what: `${node} has no snapshot ${name}`,
        next: `${coordinator()} snapshot list`,
      });
    const verified = await verifyStored(withBusyRetry(link), found, progress);
    const { warnings } = await checkDatabaseOnHost(link, found);
    return { ...verified, warnings };
  });
}
