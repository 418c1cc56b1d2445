/**
 * Inspects and removes directory trees. A tree may belong to the etcd user, who could replace a directory with a
 * symlink while root is removing the tree. To prevent this attack, each directory is opened with O_NOFOLLOW and its
 * entries are accessed through the file descriptor.
 */

import { constants } from 'node:fs';
import { access, lstat, open, readdir, realpath, rmdir, unlink } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { errnoOf, FileError, missingAsUndefined } from './file-error.js';
import { syncDirectory } from './fsync.js';
import { isWithinDirectory, readMounts } from './mounts.js';
import { isOwnPath } from './ownership/own-paths.js';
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

const writeBlockers: Readonly<Record<string, string>> = {
  EROFS: 'is on a read-only file system',
  EPERM: 'is immutable',
  EACCES: 'is not writable',
};

export async function moveBlocker(path: string): Promise<string | undefined> {
  const entry = await lstat(path).catch(missingAsUndefined);
  if (entry === undefined) return undefined;
  // Moving a directory also rewrites its `..` entry.
  for (const directory of entry.isDirectory() ? [dirname(path), path] : [dirname(path)]) {
    const why = await access(directory, constants.W_OK).catch(
      (error: unknown) => writeBlockers[errnoOf(error)],
    );
    if (why !== undefined) return `${directory} ${why}`;
  }
  const location = join(await realpath(dirname(path)), basename(path));
  const isMounted = (await readMounts()).some(({ mountPoint }) => mountPoint === location);
  return isMounted ? `${path} is a mount point` : undefined;
}

/** See `Files.removeTree` for the guarantees. */
export async function removeTree(path: string): Promise<void> {
  const named = resolve(path);
  if (!isAbsolute(path) || !isOwnPath(named))
    throw new FileError('remove', path, 'EINVAL', 'neither etcd nor etcd-agent is known to have created it');
  const parent = await realpath(dirname(named)).catch(missingAsUndefined);
  if (parent === undefined) return;
  const location = join(parent, basename(named));
  const mount = (await readMounts()).find(({ mountPoint }) => isWithinDirectory(mountPoint, location));
  if (mount !== undefined) {
    throw new FileError('remove', path, 'EBUSY', `${mount.mountPoint} is a mount point`);
  }
  await withSymlinkSafeEntry(named, (entry) => removeEntry(entry, named));
  await syncDirectory(parent);
}

/** `entry` reaches the path `named` through file descriptors. Returns false if anything was kept. */
async function removeEntry(entry: string, named: string): Promise<boolean> {
  if (!isOwnPath(named)) return false;
  const failure = await unlink(entry).then(() => undefined, asError);
  if (failure === undefined || errnoOf(failure) === 'ENOENT') {
    return true;
  }
  if (errnoOf(failure) !== 'EISDIR') {
    throw failure;
  }
  let isEmpty = true;
  const directory = await open(entry, openDirectory);
  try {
    const inside = `/proc/self/fd/${directory.fd}`;
    for (const name of await readdir(inside)) {
      if (!(await removeEntry(join(inside, name), join(named, name)))) isEmpty = false;
    }
    if (!isEmpty) await directory.sync();
  } finally {
    await directory.close();
  }
  if (isEmpty) await rmdir(entry);
  return isEmpty;
}

export async function removeIfEmpty(directory: string): Promise<void> {
  try {
    await withSymlinkSafeEntry(directory, (entry) => rmdir(entry));
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'ENOTEMPTY', 'EEXIST', 'EBUSY'].includes(errnoOf(error))) return;
    throw error;
  }
  await syncDirectory(dirname(directory));
}

function asError(error: Error): Error {
  return error;
}
