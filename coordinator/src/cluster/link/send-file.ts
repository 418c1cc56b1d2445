/** Uploads a file in chunks. The agent acknowledges each chunk after writing it. */

import { fileChunkBytesMax } from '@etcd-agent/protocol';
import { rerunAdvice } from '../../base/advice/retry.js';
import { Failure } from '../../base/failure.js';
import { localDisk } from '../../base/local-disk.js';
import type { NodeLink } from './dial-node.js';

/** Timeout for one chunk, long enough to send 1 MiB at 1 Mbit/s or to write the chunk to a slow disk. */
const chunkMsMax = 60_000;
/**
 * Abort the upload if more than this many consecutive requests make no progress. A stall suggests that another process
 * is modifying or deleting the file on the agent.
 */
const stallsMax = 3;
/** Hides the round trip. */
const chunksAheadMax = 3;

/**
 * Uploads a snapshot or an etcd release to an agent, resuming any interrupted upload. Calls `onProgress` with the
 * number of bytes that the agent has received so far.
 */
export async function sendFile(
  link: NodeLink,
  what: 'install' | 'snapshot',
  file: LocalFile,
  onProgress: (received: number) => void,
  more: { readonly forLater?: true } = {},
): Promise<void> {
  const { sha256, bytes } = file;
  let { received } = await link.call(`${what}.beginBinary`, { sha256, bytes, ...more });
  const send: SendChunk = (offset, attachment) =>
    link.call(`${what}.binaryPiece`, { sha256, offset, attachment }, chunksAheadMax * chunkMsMax);
  let stalls = 0;
  while (received < bytes) {
    const newOffset = await sendChunks(file, received, send, onProgress);
    stalls = newOffset > received ? 0 : stalls + 1;
    if (stalls > stallsMax) {
      throw new Failure({
        exit: 'failed',
        what: `the upload to ${link.nodeAddress.name} stalled at ${received} of ${bytes} bytes`,
        cause: 'another coordinator is uploading to that agent, or another process is deleting the upload',
        next: rerunAdvice,
      });
    }
    received = newOffset;
  }
  onProgress(bytes);
}

type SendChunk = (offset: number, chunk: Buffer) => Promise<{ readonly received: number }>;

/** Stops early if the agent reports an unexpected size. Returns the size that it reported last. */
async function sendChunks(
  file: LocalFile,
  from: number,
  send: SendChunk,
  onProgress: (received: number) => void,
): Promise<number> {
  const pending: ReturnType<SendChunk>[] = [];
  let received = from;
  for (
    let offset = from, expected = from;
    received === expected && received < file.bytes;
    expected += fileChunkBytesMax
  ) {
    onProgress(received);
    for (; offset < file.bytes && pending.length < chunksAheadMax; offset += fileChunkBytesMax) {
      const sending = send(offset, await file.read(offset, fileChunkBytesMax));
      // The error is thrown when this chunk's turn comes.
      sending.catch(() => {});
      pending.push(sending);
    }
    ({ received } = await pending.shift()!);
  }
  return (await Promise.all(pending)).at(-1)?.received ?? received;
}

export interface LocalFile {
  readonly path: string;
  readonly sha256: string;
  readonly bytes: number;
  /** Reads up to `length` bytes starting at `offset`. */
  read(offset: number, length: number): Promise<Buffer>;
  close(): Promise<void>;
}

/**
 * Opens a file for upload. The caller supplies the file's precomputed size and checksum in `about`.
 *
 * Several uploads can read from it concurrently, each at its own offset.
 */
export async function openLocalFile(
  path: string,
  about: Pick<LocalFile, 'sha256' | 'bytes'>,
): Promise<LocalFile> {
  const handle = await localDisk.open(path, 'r');
  return {
    path,
    sha256: about.sha256,
    bytes: about.bytes,
    async read(offset, length) {
      const buffer = Buffer.allocUnsafe(Math.min(length, about.bytes - offset));
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, offset);
      return buffer.subarray(0, bytesRead);
    },
    close: () => handle.close(),
  };
}
