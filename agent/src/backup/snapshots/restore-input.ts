/** Decides how the unprivileged restore tool gets access to a snapshot, which only root can read. */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Files, gatedCall, isOnLocalDisk, type LauncherConfig, PartialFile } from '@etcd-agent/platform';

const chunkBytes = 1024 ** 2;

/**
 * Whether the launcher may open the file to the user's group during the run. That would expose a file in a public
 * directory, and is impossible on a read-only mount.
 */
export async function isLendable(files: Files, file: string): Promise<boolean> {
  if (!(await isInPrivateDirectory(files, file))) return false;
  return gatedCall(file, () =>
    access(file, constants.W_OK).then(
      () => true,
      () => false,
    ),
  );
}

export async function isInPrivateDirectory(files: Files, path: string): Promise<boolean> {
  const parent = dirname(path);
  const status = await files.stat(parent);
  if (parent === path || status.kind !== 'directory') return false;
  return (status.mode & 0o011) === 0 || (!status.link && isInPrivateDirectory(files, parent));
}

/** A share may ignore or refuse a change of owner, so a local copy is preferable if the tool writes to a local disk. */
export async function prefersLocalCopy(
  { user, lendsOnlyFrom }: LauncherConfig,
  file: string,
  destination: string,
): Promise<boolean> {
  if (user === undefined || lendsOnlyFrom !== undefined) return false;
  return !(await isOnLocalDisk(file)) && (await isOnLocalDisk(destination));
}

/** Unlike `copyFile`, this fails if the source's mount hangs. */
export async function copyFromShare(
  files: Files,
  from: string,
  to: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const buffer = Buffer.allocUnsafe(chunkBytes);
  const copy = await PartialFile.begin(to);
  try {
    for (let offset = 0; ;) {
      signal?.throwIfAborted();
      const chunk = await files.readRange(from, offset, chunkBytes, buffer);
      if (chunk.length === 0) break;
      await copy.append(chunk);
      offset += chunk.length;
    }
    await copy.sync();
    await copy.close();
  } catch (error) {
    await copy.discard();
    throw error;
  }
}
