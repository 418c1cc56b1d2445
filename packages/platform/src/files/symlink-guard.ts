/**
 * Keeps root from acting on other users' files through a symlink that the etcd user planted. A symlink that this user
 * owns is followed only if the user also owns its target. All other symlinks are followed as usual.
 *
 * The etcd user could replace a directory between a check and its use. Paths are therefore resolved one component at a
 * time, and the action reaches the result through its file descriptor.
 */
import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open, readlink, stat } from 'node:fs/promises';
import { basename, dirname, isAbsolute, resolve } from 'node:path';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import { FileError, missingAsUndefined } from './file-error.js';

export interface SymlinkGuard {
  /** Looks up the etcd user, who may be created later. Called only for a symlink that root does not own. */
  etcdUid(): Promise<number | undefined>;
  /** Root's own directories. Their direct entries are not checked, because an idle agent rewrites some every second. */
  readonly trustedDirectories: readonly string[];
}

type Action<T> = (safePath: string) => Promise<T>;

/** Linux's O_PATH, which Node.js does not export. It opens a symlink, FIFO or device without side effects. */
export const pathOnly = 0o10000000;
/** The kernel's limit for one path. */
const linksMax = 40;
const writableByOthers = 0o022;

let guard: SymlinkGuard | undefined;

/** Sets the guard for all file operations of this process. Requires Linux. */
export function setSymlinkGuard(next: SymlinkGuard | undefined): void {
  guard = next;
}

/** Runs an action that creates, renames or deletes the entry at `path`. The action must not follow that entry. */
export function withSymlinkSafeEntry<T>(path: string, action: Action<T>): Promise<T> {
  if (guard === undefined || guard.trustedDirectories.includes(dirname(path))) return action(path);
  return withSymlinkSafeTarget(dirname(path), (parent) => action(`${parent}/${basename(path)}`));
}

/** Runs an action on the existing file or directory that `path` leads to. Throws a FileError for an unsafe symlink. */
export async function withSymlinkSafeTarget<T>(path: string, action: Action<T>): Promise<T> {
  if (guard === undefined) return action(path);
  const walk = new PathWalk();
  try {
    const target = await walk.resolve('/', resolve(path));
    return await action(walk.isReplaceable ? target : path);
  } catch (error) {
    if (error instanceof Error) error.message = await walk.withRealPaths(error.message);
    throw error;
  } finally {
    await walk.close();
  }
}

/** Applies the same rule to a `target` that the caller derived from the text of `link`. */
export async function isSafeLinkTarget(link: string, target: string): Promise<boolean> {
  if (guard === undefined) return true;
  const entry = await lstat(link).catch(missingAsUndefined);
  if (entry === undefined) return false;
  if (!(await belongsToEtcd(entry))) return true;
  return (await stat(target).catch(missingAsUndefined))?.uid === entry.uid;
}

async function belongsToEtcd({ uid }: Stats): Promise<boolean> {
  return uid !== 0 && uid === (await guard?.etcdUid());
}

class PathWalk {
  /** Whether a user other than root might be able to replace a component of the path. */
  isReplaceable = false;
  private readonly handles = new Map<string, FileHandle>();
  private links = 0;

  /** Returns a path that refers to the same inode until `close`. */
  async resolve(directory: string, path: string): Promise<string> {
    let current = isAbsolute(path) ? '/' : directory;
    for (const name of path.split('/').filter(Boolean)) current = await this.enter(current, name);
    return current;
  }

  /** Replaces this walk's file descriptors in a message with paths that an operator can use. */
  async withRealPaths(message: string): Promise<string> {
    const names = new Map<string, string>();
    for (const pinned of this.handles.keys()) names.set(pinned, await readlink(pinned));
    return message.replace(/\/proc\/self\/fd\/\d+/g, (pinned) => names.get(pinned) ?? pinned);
  }

  async close(): Promise<void> {
    await Promise.all([...this.handles.values()].map((handle) => handle.close()));
  }

  private async enter(directory: string, name: string): Promise<string> {
    // join() would apply `..` to the text of the path instead of to the directory.
    const path = directory === '/' ? `/${name}` : `${directory}/${name}`;
    const handle = await open(path, pathOnly | constants.O_NOFOLLOW);
    const pinned = `/proc/self/fd/${handle.fd}`;
    this.handles.set(pinned, handle);
    const entry = await handle.stat();
    if (entry.isSymbolicLink()) return this.follow(directory, path, entry);
    this.isReplaceable ||= entry.uid !== 0 || (entry.mode & writableByOthers) !== 0;
    return pinned;
  }

  private async follow(directory: string, link: string, entry: Stats): Promise<string> {
    this.links += 1;
    if (this.links > linksMax) throw new FileError('follow', link, 'ELOOP', 'too many levels of symlinks');
    const text = await readlink(link);
    const after = await lstat(link);
    if (after.ino !== entry.ino || after.ctimeMs !== entry.ctimeMs)
      throw new FileError('follow', link, 'EAGAIN', 'the symlink changed while it was being read');
    const target = await this.resolve(directory, text);
    if (!(await belongsToEtcd(entry)) || (await stat(target)).uid === entry.uid) return target;
    const name = await this.withRealPaths(link);
    throw new FileError(
      'follow',
      name,
      'EPERM',
      `the etcd user owns this symlink but not its target ${JSON.stringify(text)}; remove the symlink, or if you created it, run: chown -h root ${shellQuote(name)}`,
    );
  }
}
