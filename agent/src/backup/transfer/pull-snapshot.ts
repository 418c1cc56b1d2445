/** Copies a snapshot from another agent. It shares its partial file with uploads, so either can resume the other. */

import { SnapshotDigest } from '@etcd-agent/etcd';
import { DialError, PartialFile, readChunks } from '@etcd-agent/platform';
import type { AgentMethods, RpcClient, RpcParams, RpcResult } from '@etcd-agent/protocol';
import { Fault, fileChunkBytesMax, LinkError } from '@etcd-agent/protocol';
import { partialUploadPath } from '../../host/file-upload.js';
import type { Snapshots } from '../snapshots/snapshots.js';

type PullRequest = RpcParams<AgentMethods, 'snapshot.pull'>;
type PullResult = RpcResult<AgentMethods, 'snapshot.pull'>;

export interface PeerConnection extends RpcClient<AgentMethods> {
  close(): void;
}

/** Hides the round trip, and fills half of the peer's send queue. */
const readsAhead = 4;
const readMsMax = 60_000;

export async function pullSnapshot(
  snapshots: Snapshots,
  request: PullRequest,
  connect: () => Promise<PeerConnection>,
): Promise<PullResult> {
  const { sha256, from } = request;
  return snapshots.task.run(`copying a snapshot from ${from.name}`, async () => {
    const known = await snapshots.finder.find(sha256);
    if (await known?.store.isIntact(known.snapshot)) return { kind: 'stored' };
    const { store, received: resumedAt } = await snapshots.receiver.begin(request);
    const part = partialUploadPath(store.uploadDir, sha256);
    const digest = new SnapshotDigest();
    let received = resumedAt;
    if (received > 0) await readChunks(part, (chunk) => digest.update(chunk));
    const file = await PartialFile.resume(part, received, (block) => {
      digest.update(block);
      received += block.length;
    });
    try {
      const why = await appendAll(file, readFromPeer(connect, request, received));
      await file.sync();
      await file.close();
      if (why !== undefined) return { kind: 'interrupted', received, why };
    } catch (error) {
      // If the disk is full, etcd needs the space back.
      await file.discard();
      throw error;
    }
    await snapshots.receiver.accept(store, sha256, digest.sum());
    return { kind: 'stored' };
  });
}

/** Returns the reason if the peer stops delivering. */
async function appendAll(file: PartialFile, chunks: AsyncIterable<Uint8Array>): Promise<string | undefined> {
  try {
    for await (const chunk of chunks) await file.append(chunk);
    return undefined;
  } catch (error) {
    if (error instanceof DialError || error instanceof LinkError || error instanceof Fault)
      return error.message;
    throw error;
  }
}

async function* readFromPeer(
  connect: () => Promise<PeerConnection>,
  { sha256, bytes }: PullRequest,
  start: number,
): AsyncGenerator<Uint8Array> {
  const peer = await connect();
  const pending: Promise<RpcResult<AgentMethods, 'peer.snapshot'>>[] = [];
  let offset = start;
  try {
    while (offset < bytes || pending.length > 0) {
      for (; offset < bytes && pending.length < readsAhead; offset += fileChunkBytesMax) {
        const reading = peer.call('peer.snapshot', { sha256, offset }, readMsMax);
        // The error is thrown when this chunk's turn comes.
        reading.catch(() => {});
        pending.push(reading);
      }
      yield (await pending.shift()!).attachment;
    }
  } finally {
    peer.close();
  }
}
