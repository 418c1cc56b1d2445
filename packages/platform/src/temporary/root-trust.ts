/** Decides which etcd binaries root may run, and who runs the others. */
import { lstat, readlink, realpath } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { isWithinDirectory } from '../files/mounts.js';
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
 */
export async function firstChangeableEntry(path: string): Promise<string | undefined> {
  if (!isAbsolute(path)) return path;
  const remaining = path.split('/');
  let directory = '/';
  let links = 0;
  for (let name = remaining.shift(); name !== undefined; name = remaining.shift()) {
    const entry = join(directory, name);
    const status = await lstat(entry).catch(() => undefined);
    if (status?.uid !== 0) return entry;
    if (status.isSymbolicLink()) {
      const target = await readlink(entry).catch(() => undefined);
      links += 1;
      if (target === undefined || links > linksMax) return entry;
      if (isAbsolute(target)) directory = '/';
      remaining.unshift(...target.split('/'));
      continue;
    }
    const protectsEntries = status.isDirectory() && (status.mode & sticky) !== 0;
    if ((status.mode & writableByOthers) !== 0 && !protectsEntries) return entry;
    directory = entry;
  }
  return undefined;
}
