/** Decides which etcd binaries root may run, and who runs the others. */
import type { Stats } from 'node:fs';
import { lstat, readlink, realpath } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { isWithinDirectory } from '../files/mounts.js';
import { isUnassignedUid } from '../host/accounts.js';
import type { ProgramUser } from './temporary-program.js';

/** Installation directory for etcd binaries uploaded by the coordinator. It is readable by the etcd user. */
export const sharedBinariesDirectory = '/usr/local/lib/etcd-agent/etcd';
/** Replaces `sharedBinariesDirectory` on SELinux hosts, because systemd needs the `bin_t` label of /usr/libexec. */
export const selinuxBinariesDirectory = '/usr/libexec/etcd-agent/etcd';

/** Replaces etcd's account if that does not exist, so that a missing account never means root. */
export const nobodyUser: ProgramUser = { name: 'nobody', owner: { uid: 65_534, gid: 65_534 } };

/** The group bits also show whether an ACL grants write access. */
const writableByOthers = 0o022;
const sticky = 0o1000;
/** The kernel's limit for one path. */
const linksMax = 40;

/** An uploaded binary belongs to root, but any holder of the coordinator's key can choose its content. */
export async function mayRunAsRoot(
  binary: string,
  uploadDirectories: readonly string[] = [sharedBinariesDirectory, selinuxBinariesDirectory],
): Promise<boolean> {
  if ((await firstChangeableEntry(binary)) !== undefined) return false;
  const resolve = (path: string): Promise<string> => realpath(path).catch(() => path);
  for (const directory of uploadDirectories)
    if (isWithinDirectory(await resolve(binary), await resolve(directory))) return false;
  return true;
}

/**
 * Returns the first directory, symlink or file on the way to `path` that a user other than root can change, or that
 * cannot be inspected. The walk starts at `/`, so no other user can invalidate an entry that has passed.
 * @param rule `lenient` also accepts an owner without an account, and anything in a directory that only root can enter.
 * It suits only a program that is about to be run by hand, because accounts and modes can change later.
 */
export async function firstChangeableEntry(
  path: string,
  rule: 'strict' | 'lenient' = 'strict',
): Promise<string | undefined> {
  if (!isAbsolute(path)) return path;
  const remaining = path.split('/');
  const privateDirectories: string[] = [];
  let directory = '/';
  let links = 0;
  for (let name = remaining.shift(); name !== undefined; name = remaining.shift()) {
    const entry = join(directory, name);
    const status = await lstat(entry).catch(() => undefined);
    if (status === undefined) return entry;
    // A file's other hard link can be outside the private directory.
    const isShielded =
      privateDirectories.some((each) => isWithinDirectory(entry, each)) &&
      !(status.isFile() && status.nlink > 1);
    if (!isShielded) {
      const hasTrustedOwner = status.uid === 0 || (rule === 'lenient' && (await isUnassignedUid(status.uid)));
      if (!hasTrustedOwner || isWritableByOthers(status)) return entry;
      if (rule === 'lenient' && isPrivateDirectory(status)) privateDirectories.push(entry);
    }
    if (status.isSymbolicLink()) {
      const target = await readlink(entry).catch(() => undefined);
      links += 1;
      if (target === undefined || links > linksMax) return entry;
      if (isAbsolute(target)) directory = '/';
      remaining.unshift(...target.split('/'));
      continue;
    }
    directory = entry;
  }
  return undefined;
}

function isWritableByOthers(status: Stats): boolean {
  const protectsEntries = status.isDirectory() && (status.mode & sticky) !== 0;
  return (status.mode & writableByOthers) !== 0 && !status.isSymbolicLink() && !protectsEntries;
}

/** Root's group does not count as another user, because Enterprise Linux gives it access to /root. */
function isPrivateDirectory(status: Stats): boolean {
  return status.isDirectory() && (status.mode & (status.gid === 0 ? 0o001 : 0o011)) === 0;
}
