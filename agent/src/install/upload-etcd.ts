/** Receives an etcd upload in a staging directory next to the installed versions. */
import { dirname, join } from 'node:path';
import type { Files } from '@etcd-agent/platform';
import { type AnnouncedFile, beginUpload } from '../host/file-upload.js';
import { sharedDirectory } from '../member/etcd-program.js';

/**
 * Disk space needed to unpack an etcd archive, as a multiple of its size. This is an upper bound, because only the
 * binaries are extracted.
 */
const unpackedFactor = 3;

export function incomingDirectory(etcds: string): string {
  return join(etcds, 'incoming');
}

/** Calls `beginUpload`, allowing extra space for unpacking. */
export async function beginEtcdUpload(files: Files, etcds: string, file: AnnouncedFile): Promise<number> {
  await makeReadable(files, etcds);
  const purpose = { verb: 'unpack', bytes: unpackedFactor * file.bytes };
  return beginUpload(files, incomingDirectory(etcds), file, purpose);
}

/**
 * Makes the etcd binary accessible to the etcd user, even if the parent directory was created with a restrictive umask.
 * The agent's state directory is never opened up: if the binary is stored there, etcd runs as the same user as the
 * agent.
 */
async function makeReadable(files: Files, etcds: string): Promise<void> {
  if (etcds === sharedDirectory) await files.makeDirectory(dirname(etcds), { mode: 0o755 });
  await files.makeDirectory(etcds, { mode: 0o755 });
}
