/** Downloads a snapshot from an agent in chunks. The file is renamed into place only when it is complete. */
import { createHash } from 'node:crypto';
import { ignoreErrors, PartialFile } from '@etcd-agent/platform';
import { Fault, LinkError, rpcLimits } from '@etcd-agent/protocol';
import { rerunAdvice } from '../../base/advice/retry.js';
import { Failure } from '../../base/failure.js';
import type { NodeLink } from './dial-node.js';
import { withBusyRetry } from './wait-while-busy.js';

const chunkMsMax = 60_000;
/** Hides the round trip, and fills less than half of the agent's send queue. On a slow link, pongs wait behind these. */
const readsAhead = 3;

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
    if (hash.digest('hex') !== sha256) {
      await reportChecksumMismatch(link, sha256);
      throw checksumMismatchFailure(link, sha256);
    }
    await growing.publish(path);
  } catch (error) {
    await growing.discard();
    throw error;
  }
}

/** Makes the agent reread its file, and record the damage if the file was the cause. */
export async function reportChecksumMismatch(link: NodeLink, sha256: string): Promise<void> {
  await withBusyRetry(link)
    .call('snapshot.verify', { sha256, trial: false }, rpcLimits.dataRequestMsMax)
    .catch(ignoreErrors(Fault, LinkError, Failure));
}

function checksumMismatchFailure(link: NodeLink, sha256: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `checksum mismatch in snapshot ${sha256.slice(0, 12)} downloaded from ${link.nodeAddress.name}`,
    next: rerunAdvice,
  });
}

/** Streams a snapshot from an agent. The caller must verify the checksum. */
export async function* snapshotChunks(link: NodeLink, sha256: string): AsyncGenerator<Uint8Array> {
  const read = (offset: number) =>
    link.call('snapshot.readBinary', { sha256, offset }, readsAhead * chunkMsMax);
  const first = await read(0);
  const chunkBytes = first.attachment.length;
  if (chunkBytes === 0) return;
  const pending = [Promise.resolve(first)];
  for (let offset = chunkBytes; pending.length > 0;) {
    for (; offset < first.bytes && pending.length < readsAhead; offset += chunkBytes) {
      const reading = read(offset);
      // The error is thrown when this chunk's turn comes, unless the caller has stopped by then.
      reading.catch(() => {});
      pending.push(reading);
    }
    yield (await pending.shift()!).attachment;
  }
}

/** Whether `fetchSnapshot` failed because its signal was aborted. */
export function isFetchInterrupted(error: unknown): boolean {
  return error instanceof Failure && error.parts.exit === 'interrupted';
}
