/**
 * Measures and removes directory trees. A tree may belong to the etcd user, who could replace a directory with a
 * symlink while root is removing the tree. To prevent this attack, each directory is opened with O_NOFOLLOW and its
 * entries are accessed through the file descriptor.
 */
import { constants } from 'node:fs';
import { lstat, open, readdir, realpath, rmdir, unlink } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { errnoOf, FileError, missingAsUndefined } from './file-error.js';
import { isWithinDirectory, readMounts } from './mounts.js';
import { withSymlinkSafeEntry } from './symlink-guard.js';

/** lstat reports `blocks` in 512-byte units on every file system. */
const blockBytes = 512;
const openDirectory = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

/** Disk usage of the tree in bytes. Entries deleted during the walk are skipped. */
export async function usedBytes(path: string): Promise<number> {
  const entry = await lstat(path).catch(missingAsUndefined);
  if (entry === undefined) {
    return 0;
  }
  let total = entry.blocks * blockBytes;
  if (entry.isDirectory()) {
    for (const name of (await readdir(path).catch(missingAsUndefined)) ?? []) {
      total += await usedBytes(join(path, name));
    }
  }
  return total;
}

/** Recursively removes a directory or file. See `Files.removeTree` for the guarantees. */
export async function removeTree(path: string): Promise<void> {
  const location = await locationOf(path);
  if (location === undefined) {
    return;
  }
  const mount = (await readMounts()).find(({ mountPoint }) => isWithinDirectory(mountPoint, location));
  if (mount !== undefined) {
    throw new FileError('remove', path, 'EBUSY', `${mount.mountPoint} is a mount point`);
  }
  await withSymlinkSafeEntry(resolve(path), removeEntry);
  const parent = await open(dirname(location), constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await parent.sync();
  } finally {
    await parent.close();
  }
}

/** Resolves symlinks in all but the last path component. Returns undefined if the parent does not exist. */
async function locationOf(path: string): Promise<string | undefined> {
  const named = resolve(path);
  const parent = await realpath(dirname(named)).catch(missingAsUndefined);
  const location = parent === undefined ? named : join(parent, basename(named));
  for (const each of [named, location]) {
    if (!path.startsWith('/') || each.split('/').filter(Boolean).length < 2) {
      throw new FileError(
        'remove',
        path,
        'EINVAL',
        'the path must be absolute and at least two levels below the root',
      );
    }
  }
  return parent === undefined ? undefined : location;
}

async function removeEntry(path: string): Promise<void> {
  const failure = await unlink(path).then(() => undefined, asError);
  if (failure === undefined || errnoOf(failure) === 'ENOENT') {
    return;
  }
  if (errnoOf(failure) !== 'EISDIR') {
    throw failure;
  }
  const directory = await open(path, openDirectory);
  try {
    const inside = `/proc/self/fd/${directory.fd}`;
    for (const name of await readdir(inside)) {
      await removeEntry(join(inside, name));
    }
  } finally {
    await directory.close();
  }
  await rmdir(path);
}

function asError(error: Error): Error {
  return error;
}
