/**
 * Resumable file uploads. Each chunk is appended to a staging file as it arrives, so at most one chunk is lost if the
 * connection drops or the agent crashes. The staging file is kept in a dedicated directory and named after the SHA-256
 * checksum of the complete upload.
 */
import { join } from 'node:path';
import { appendAt, type Files, isOwnPath } from '@etcd-agent/platform';
import { type BinaryChunk, Fault, formatBytes } from '@etcd-agent/protocol';

/** Minimum free disk space to leave after an uploaded file has been received and unpacked. */
const spareBytes = 64 * 1024 ** 2;

export interface UploadMetadata {
  readonly sha256: string;
  readonly bytes: number;
}

/** Describes what will be done with the uploaded file and how much extra disk space that requires. */
export interface UploadPurpose {
  readonly verb: string;
  readonly bytes: number;
}

export function partialUploadPath(incoming: string, sha256: string): string {
  return join(incoming, `${sha256}.part`);
}

/**
 * Starts or resumes an upload, and returns the number of bytes already received. Deletes our other files in the upload
 * directory. Throws a Fault if there is not enough disk space.
 */
export async function beginUpload(
  files: Files,
  incoming: string,
  { sha256, bytes }: UploadMetadata,
  purpose: UploadPurpose,
): Promise<number> {
  const part = partialUploadPath(incoming, sha256);
  await files.makeDirectory(incoming, { mode: 0o700 });
  for (const name of await files.list(incoming)) {
    // Delete files left behind by an earlier upload that was abandoned or only partially processed.
    const path = join(incoming, name);
    if (path !== part && isOwnPath(path)) await files.removeTree(path);
  }
  const status = await files.stat(part);
  let received = status.kind === 'file' ? status.size : 0;
  if (status.kind !== 'missing' && (status.kind !== 'file' || status.link || received > bytes)) {
    await files.removeTree(part);
    received = 0;
  }
  const requiredBytes = bytes - received + purpose.bytes + spareBytes;
  const free = await files.freeBytes(incoming);
  if (free >= requiredBytes) return received;
  throw new Fault(
    'failed',
    `${incoming} has ${formatBytes(free)} free, but ${formatBytes(requiredBytes)} is needed to receive and ${purpose.verb} this file`,
    `free up disk space on the file system containing ${incoming}, then run the same command again`,
  );
}

/** Appends a chunk and returns the number of bytes received so far, which is also the offset of the next chunk. */
export async function receiveUploadChunk(
  files: Files,
  incoming: string,
  piece: BinaryChunk,
  syncEveryBytes?: number,
): Promise<number> {
  if (!(await files.exists(incoming)))
    throw new Fault('refused', 'no upload is in progress', 'run the same command again');
  return appendAt(partialUploadPath(incoming, piece.sha256), piece.offset, piece.attachment, syncEveryBytes);
}
