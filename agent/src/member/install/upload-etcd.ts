/**
 * Receives an etcd archive or binary from the coordinator and stores it in a staging directory next to the installed
 * versions.
 */
import { dirname, join } from 'node:path';
import type { Files } from '@etcd-agent/platform';
import { sharedBinariesDirectory } from '@etcd-agent/platform';
import { beginUpload, type UploadMetadata } from '../../host/file-upload.js';

/**
 * Disk space required to unpack an etcd archive, as a multiple of the archive's size. This is an upper bound, because
 * only the binaries are extracted.
 */
const unpackedFactor = 3;

export function incomingDirectory(versionsDir: string): string {
  return join(versionsDir, 'incoming');
}

/**
 * Starts or resumes the upload of an etcd archive or binary, after checking that there is enough disk space to receive
 * and unpack it.
 */
export async function beginEtcdUpload(
  files: Files,
  versionsDir: string,
  file: UploadMetadata,
): Promise<number> {
  await makeReadable(files, versionsDir);
  const purpose = { verb: 'unpack', bytes: unpackedFactor * file.bytes };
  return beginUpload(files, incomingDirectory(versionsDir), file, purpose);
}

/**
 * Creates the installation directory with mode 0755, regardless of the umask, so that the etcd user can access it. The
 * parent gets the same mode unless it is the agent's private state directory. Binaries are stored there only if etcd
 * and the agent run as the same user.
 */
export async function makeReadable(files: Files, versionsDir: string): Promise<void> {
  await files.makeDirectory(versionsDir, { mode: 0o755 });
  await files.setAccess(versionsDir, { mode: 0o755 });
  if (versionsDir === sharedBinariesDirectory) await files.setAccess(dirname(versionsDir), { mode: 0o755 });
}
