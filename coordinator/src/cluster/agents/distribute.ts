/** Gets a snapshot onto every node. Hosts copy it from each other; the coordinator sends it only if they cannot. */

import { type BoltOverlay, withOverlay } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { showNotice } from '../../base/notices.js';
import type { PhaseReporter } from '../../base/progress.js';
import { throttleByPercent } from '../../base/progress.js';
import { runOnAllAgents } from '../link/connect.js';
import type { NodeLink } from '../link/dial-node.js';
import type { LocalFile } from '../link/send-file.js';
import { openLocalFile, sendFile } from '../link/send-file.js';
import { withBusyRetry } from '../link/wait-while-busy.js';
import { callWithProgress } from './data-call.js';
import { runOnAgent } from './query-agents.js';

/** The bytes to distribute. A file's overlay is applied while it is sent, and `sha256` and `bytes` describe the result. */
export type SnapshotCopy = { readonly sha256: string; readonly bytes: number } & (
  | { readonly kind: 'host'; readonly link: NodeLink }
  | { readonly kind: 'file'; readonly path: string; readonly overlay?: BoltOverlay }
);

const percentStep = 10;
/** Covers the time in which a peer hashes its partial copy of a large file. */
const grantIdleMs = 5 * 60_000;
const relayReadMsMax = 3 * 60_000;

/** Each node checks its disk space first, and the hash afterward. */
export async function distributeSnapshot(
  copy: SnapshotCopy,
  source: NodeLink,
  links: readonly NodeLink[],
  report: PhaseReporter,
): Promise<void> {
  const targets = links.filter(({ nodeAddress }) => nodeAddress.name !== source.nodeAddress.name);
  await runOnAllAgents(targets, async (target) => {
    const blocker = await pull(copy, source, target, report);
    if (blocker === undefined) return;
    showNotice(
      `${target.nodeAddress.name} cannot copy from ${source.nodeAddress.name} (${blocker}); sending through this host`,
    );
    await send(copy, target, report);
  });
}

export async function linksWithSnapshot(sha256: string, links: readonly NodeLink[]): Promise<NodeLink[]> {
  const lists = await runOnAllAgents(links, (link) => link.call('snapshot.available', {}));
  return links.filter((_, at) => lists[at]?.snapshots.some((each) => each.sha256 === sha256));
}

/** Returns a host that has the snapshot. For a file, prefers one that has it already. */
export async function storeOnOneHost(
  copy: SnapshotCopy,
  links: readonly NodeLink[],
  report: PhaseReporter,
): Promise<NodeLink> {
  if (copy.kind === 'host') return copy.link;
  const [first] = [...(await linksWithSnapshot(copy.sha256, links)), ...links];
  if (first === undefined) throw new RangeError('a restore needs at least one node');
  await runOnAgent(first, () => send(copy, first, report));
  return first;
}

/** Resumes for as long as the copy grows. Returns the reason if the target cannot finish it. */
async function pull(
  { sha256, bytes }: SnapshotCopy,
  source: NodeLink,
  target: NodeLink,
  report: PhaseReporter,
): Promise<string | undefined> {
  const { name, address, agentPort: port } = source.nodeAddress;
  const from = { name, address, port, certificateSha256: source.certificateSha256 };
  const peer = { name: target.nodeAddress.name, certificateSha256: target.certificateSha256 };
  const grant = (idleMs: number) =>
    runOnAgent(source, () => source.call('snapshot.grant', { sha256, peer, idleMs }));
  for (let received = -1; ;) {
    await grant(grantIdleMs);
    const result = await callWithProgress(target, report, 'snapshot.pull', { sha256, bytes, from });
    await grant(0);
    if (result.kind === 'stored') return undefined;
    if (result.received <= received) return result.why;
    received = result.received;
  }
}

async function send(copy: SnapshotCopy, target: NodeLink, report: PhaseReporter): Promise<void> {
  const { sha256, bytes } = copy;
  const showProgress = throttleByPercent(percentStep, (percent) =>
    report.note(`${target.nodeAddress.name}: ${percent}% of ${formatBytes(bytes)}`),
  );
  const file = await openCopy(copy);
  try {
    await sendFile(withBusyRetry(target), 'snapshot', file, (received) => showProgress(received, bytes));
  } finally {
    await file.close();
  }
  await callWithProgress(target, report, 'snapshot.verify', { sha256, trial: false });
}

/** A host's copy is relayed chunk by chunk, which needs no disk space here. */
async function openCopy(copy: SnapshotCopy): Promise<LocalFile> {
  if (copy.kind === 'file') {
    const file = await openLocalFile(copy.path, copy);
    return copy.overlay === undefined ? file : { ...file, read: withOverlay(file.read, copy.overlay) };
  }
  const { link, sha256, bytes } = copy;
  const read = (offset: number) =>
    runOnAgent(link, async () => {
      const { attachment } = await link.call('snapshot.readBinary', { sha256, offset }, relayReadMsMax);
      return Buffer.from(attachment);
    });
  return { path: link.nodeAddress.name, sha256, bytes, read, close: async () => {} };
}
