/** Gives an unprivileged program access to root's files for the duration of one run. */
import { constants } from 'node:fs';
import { chmod, chown, copyFile, lchown, lstat, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { errnoOf } from '../files/file-error.js';
import type { FileOwner } from '../files/files.js';
import { isWithinDirectory } from '../files/mounts.js';
import { withSymlinkSafeEntry, withSymlinkSafeTarget } from '../files/symlink-guard.js';
import type { ProgramUser, SharedPaths } from './temporary-program.js';

export interface PathAccessGrant {
  /** The user that has access. */
  readonly user: ProgramUser;
  /** The file that the program must read instead of the input. */
  readonly inputCopy?: string | undefined;
  /** Withdraws the access. Rejects if the directory contains anything but files and directories. */
  revoke(): Promise<void>;
}

/** The number of runs that are reading each input file. */
const readers = new Map<string, number>();

/** @param lendsOnlyFrom see `LauncherConfig` */
export async function grantPathAccess(
  { directory, input }: Partial<SharedPaths>,
  preferred: ProgramUser,
  lendsOnlyFrom?: string,
): Promise<PathAccessGrant> {
  if (directory === undefined) return { user: preferred, revoke: async () => {} };
  const lender: FileOwner = await lstat(directory);
  const ownInput = input !== undefined && isLendable(input, lendsOnlyFrom) ? input : undefined;
  const squashed = await squashedUser(ownInput ?? directory, preferred);
  const user = squashed ?? preferred;
  let inputCopy: string | undefined;
  if (input !== undefined && (await isInputCopied(input, user, lendsOnlyFrom))) {
    const copy = join(directory, 'input');
    await withSymlinkSafeTarget(input, (source) =>
      copyFile(source, copy, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE),
    );
    inputCopy = copy;
  }
  await withSymlinkSafeEntry(directory, (entry) => transferTree(entry, user.owner, directory));
  const lentInput = squashed === undefined ? ownInput : undefined;
  if (lentInput !== undefined) await grantInputAccess(lentInput, user.owner);
  return {
    user,
    inputCopy,
    async revoke() {
      // The file may have been deleted meanwhile.
      if (lentInput !== undefined) await revokeInputAccess(lentInput).catch(() => {});
      await withSymlinkSafeEntry(directory, (entry) => transferTree(entry, lender, directory));
      if (inputCopy !== undefined) await rm(inputCopy, { force: true });
    },
  };
}

/** Whether a run needs disk space for a copy of `input`, because its user cannot read the original. */
export async function isInputCopied(
  input: string,
  user: ProgramUser | undefined,
  lendsOnlyFrom: string | undefined,
): Promise<boolean> {
  if (user === undefined || isLendable(input, lendsOnlyFrom)) return false;
  const { uid, mode } = await stat(input);
  const required = uid === user.owner.uid ? 0o400 : 0o044;
  return (mode & required) !== required;
}

function isLendable(input: string, lendsOnlyFrom: string | undefined): boolean {
  return lendsOnlyFrom === undefined || isWithinDirectory(input, lendsOnlyFrom);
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
  await withSymlinkSafeTarget(path, async (file) => {
    await chown(file, -1, gid);
    await chmod(file, 0o640);
  });
  readers.set(path, (readers.get(path) ?? 0) + 1);
}

async function revokeInputAccess(path: string): Promise<void> {
  const remaining = readers.get(path)! - 1;
  readers.set(path, remaining);
  if (remaining > 0) return;
  readers.delete(path);
  await withSymlinkSafeTarget(path, async (file) => {
    await chmod(file, 0o600);
    await chown(file, -1, process.getgid!());
  });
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
