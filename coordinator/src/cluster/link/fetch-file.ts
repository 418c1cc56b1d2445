/** Downloads a snapshot from an agent in chunks. The file is renamed into place only when it is complete. */
import { createHash } from 'node:crypto';
import { PartialFile } from '@etcd-agent/platform';
import { ignoreUnknownMethod } from '@etcd-agent/protocol';
import { runAgain } from '../../base/advice/retry.js';
import { Failure } from '../../base/failure.js';
import type { NodeLink } from './dial-node.js';

const pieceMsMax = 60_000;

/** Downloads a snapshot to `path`. If its checksum does not match `sha256`, deletes the download and throws Failure. */
export async function fetchSnapshot(
  link: NodeLink,
  sha256: string,
  path: string,
  { signal, part = `${path}.part` }: { readonly signal?: AbortSignal; readonly part?: string } = {},
): Promise<void> {
  const growing = await PartialFile.begin(part);
  try {
    const hash = createHash('sha256');
    for await (const data of snapshotChunks(link, sha256)) {
      if (signal?.aborted === true)
        throw new Failure({ exit: 'interrupted', what: 'interrupted; the partial file was removed' });
      hash.update(data);
      await growing.append(data);
    }
    await growing.sync();
    if (hash.digest('hex') !== sha256) throw checksumMismatch(link, sha256);
    await growing.publish(path);
  } catch (error) {
    await growing.discard();
    throw error;
  }
}

export function checksumMismatch(link: NodeLink, sha256: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `checksum mismatch in snapshot ${sha256.slice(0, 12)} downloaded from ${link.nodeAddress.name}`,
    next: runAgain,
  });
}

/** Streams a snapshot from an agent. The caller must verify the checksum. */
export async function* snapshotChunks(link: NodeLink, sha256: string): AsyncGenerator<Uint8Array> {
  let isBinary = true;
  for (let offset = 0, bytes = 1; offset < bytes; ) {
    const binary = isBinary
      ? await ignoreUnknownMethod(link.call('snapshot.readBinary', { sha256, offset }, pieceMsMax))
      : undefined;
    if (binary === undefined) isBinary = false;
    const answer = binary ?? (await link.call('snapshot.read', { sha256, offset }, pieceMsMax));
    const data = 'piece' in answer ? Buffer.from(answer.piece.data, 'base64') : answer.attachment;
    if (data.length === 0) return;
    yield data;
    bytes = answer.bytes;
    offset += data.length;
  }
}

/** Whether `fetchSnapshot` failed because its signal was aborted. */
export function isInterrupted(error: unknown): boolean {
  return error instanceof Failure && error.parts.exit === 'interrupted';
}
