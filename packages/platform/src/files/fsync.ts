/** Makes directories and directory trees durable. */
import { constants } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { asFileError } from './file-error.js';
import type { FileOwner } from './files.js';
import { withSymlinkSafeEntry } from './symlink-guard.js';

/** Syncs a directory so that file creations, renames and removals in it are durable. */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/**
 * Sets the owner of each entry in a tree that another program created, and syncs the entry to disk. Files are processed
 * before their parent directories. If `owner` is omitted, ownership is unchanged. Fails with ELOOP on a symlink.
 */
export function chownAndSyncTree(path: string, owner?: FileOwner): Promise<void> {
  return asFileError('chown and sync', path, () =>
    withSymlinkSafeEntry(path, (entry) => settle(entry, owner)),
  );
}

async function settle(path: string, owner: FileOwner | undefined): Promise<void> {
  const handle = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW);
  try {
    // The file descriptor still refers to this directory if a symlink replaces it during the walk.
    const inside = process.platform === 'linux' ? `/proc/self/fd/${handle.fd}` : path;
    if ((await handle.stat()).isDirectory())
      for (const name of await readdir(inside)) await settle(join(inside, name), owner);
    if (owner !== undefined) await handle.chown(owner.uid, owner.gid);
    await handle.sync();
  } finally {
    await handle.close();
  }
}
