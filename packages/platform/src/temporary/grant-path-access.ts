/** Gives an unprivileged program access to root's files for the duration of one run. */
import { constants } from 'node:fs';
import { chmod, chown, lchown, lstat, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { errnoOf } from '../files/file-error.js';
import type { FileOwner } from '../files/files.js';
import { withSymlinkSafeEntry } from '../files/symlink-guard.js';
import type { ProgramUser, SharedPaths } from './temporary-program.js';

export interface PathAccessGrant {
  /** The user that has access. */
  readonly user: ProgramUser;
  /** Withdraws the access. Rejects if the directory contains anything but files and directories. */
  revoke(): Promise<void>;
}

/** The number of runs that are reading each input file. */
const readers = new Map<string, number>();

export async function grantPathAccess(
  { directory, input }: Partial<SharedPaths>,
  preferred: ProgramUser,
): Promise<PathAccessGrant> {
  if (directory === undefined) return { user: preferred, revoke: async () => {} };
  const lender: FileOwner = await lstat(directory);
  const squashed = await squashedUser(input ?? directory, preferred);
  const user = squashed ?? preferred;
  await withSymlinkSafeEntry(directory, (entry) => transferTree(entry, user.owner, directory));
  const lentInput = squashed === undefined ? input : undefined;
  if (lentInput !== undefined) await grantInputAccess(lentInput, user.owner);
  return {
    user,
    async revoke() {
      // The file may have been deleted, and its private parent directory protects it in any case.
      if (lentInput !== undefined) await revokeInputAccess(lentInput).catch(() => {});
      await withSymlinkSafeEntry(directory, (entry) => transferTree(entry, lender, directory));
    },
  };
}

/** NFS with root_squash assigns root's files to an unprivileged user and refuses chown. The program then runs as that user. */
async function squashedUser(path: string, preferred: ProgramUser): Promise<ProgramUser | undefined> {
  const { uid, gid } = await lstat(path);
  if (uid === 0) return undefined;
  try {
    await lchown(path, -1, preferred.owner.gid);
    return undefined;
  } catch (error) {
    if (errnoOf(error) !== 'EPERM') throw error;
    return { name: String(uid), owner: { uid, gid } };
  }
}

async function grantInputAccess(path: string, { gid }: FileOwner): Promise<void> {
  await chown(path, -1, gid);
  await chmod(path, 0o640);
  readers.set(path, (readers.get(path) ?? 0) + 1);
}

async function revokeInputAccess(path: string): Promise<void> {
  const remaining = readers.get(path)! - 1;
  readers.set(path, remaining);
  if (remaining > 0) return;
  readers.delete(path);
  await chmod(path, 0o600);
  await chown(path, -1, process.getgid!());
}

/** Makes a tree private to `owner`. It works through descriptors, because the other user could swap in a symlink. */
async function transferTree(path: string, owner: FileOwner, displayPath: string = path): Promise<void> {
  const unexpected = (): Error => new Error(`${displayPath} is not a regular file or directory`);
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const entry = await open(path, flags).catch((error: unknown) => {
    throw errnoOf(error) === 'ELOOP' ? unexpected() : error;
  });
  try {
    const status = await entry.stat();
    if (!status.isFile() && !status.isDirectory()) throw unexpected();
    // A hard link shares its owner with a file elsewhere, such as the member's database during a defragmentation.
    if (status.isFile() && status.nlink > 1) return;
    if (status.uid !== owner.uid) await entry.chown(owner.uid, owner.gid);
    await entry.chmod(status.isFile() ? 0o600 : 0o700);
    if (status.isFile()) return;
    const inside = `/proc/self/fd/${entry.fd}`;
    for (const name of await readdir(inside))
      await transferTree(join(inside, name), owner, join(displayPath, name));
  } finally {
    await entry.close();
  }
}
