/**
 * The Linux implementation of the `Files` interface. For crash safety, a method that modifies a file syncs both the
 * file and its parent directory before it returns. Do not reorder the system calls. Every change goes through
 * symlink-guard.ts.
 */
import { constants, lstat as lstatCallback, type Stats, type StatsFs } from 'node:fs';
import {
  appendFile,
  type FileHandle,
  link,
  lstat,
  mkdir,
  open,
  readdir,
  readlink,
  rename,
  stat,
  statfs,
  symlink,
  unlink,
} from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { textTail } from '../log/log-tail.js';
import { asFileError, errnoOf, FileError, missingAsUndefined } from './file-error.js';
import { moveBlocker, removeIfEmpty, removeTree, usedBytes } from './file-tree.js';
import type { AtomicWriteOptions, DirectoryOptions, FileStatus, Files, WriteOptions } from './files.js';
import { syncDirectory } from './fsync.js';
import { measureFsync } from './fsync-latency.js';
import { nearestExistingPath } from './path-status.js';
import { readInto } from './read-into.js';
import { withSymlinkSafeEntry, withSymlinkSafeTarget } from './symlink-guard.js';
import { removeStaleTemporaries, temporaryPath } from './temporary-file.js';

/** Default size limit for `readText`. The configuration and PEM files that we read are far smaller. */
const readBytesMaxDefault = 16 * 1024 * 1024;
const permissionBits = 0o7777;
/**
 * The mode of a new directory until its owner and mode are set. The sticky bit has no use on a private directory, so it
 * distinguishes an interrupted `makeDirectory` from another program's directory.
 */
const unfinishedMode = 0o1700;
const appendFlags = constants.O_RDWR | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW;

export const linuxFiles: Files = {
  readText: (path, bytesMax = readBytesMaxDefault) =>
    asFileError('read', path, async () => {
      const head = await readUpTo(path, bytesMax + 1);
      if (head.length > bytesMax) {
        throw new FileError('read', path, 'EFBIG', `the file is larger than ${bytesMax} bytes`);
      }
      return head.toString('utf8');
    }),
  readHead: (path, bytes) => asFileError('read', path, () => readUpTo(path, bytes)),
  readRange: (path, offset, bytes, reused) =>
    asFileError('read', path, () =>
      reused === undefined
        ? readRange(path, () => offset, bytes)
        : readInto(path, offset, reused.subarray(0, bytes)),
    ),
  readTail: (path, bytes) =>
    asFileError('read', path, async () =>
      textTail(await readRange(path, (size) => Math.max(size - bytes, 0), bytes), bytes),
    ),
  exists: (path) => asFileError('access', path, async () => (await entryAt(path)) !== undefined),
  stat: statusOf,
  readLink: (path) =>
    asFileError('read the symlink', path, () =>
      readlink(path).catch((error: unknown) => {
        if (['ENOENT', 'ENOTDIR', 'EINVAL'].includes(errnoOf(error) ?? '')) return undefined;
        throw error;
      }),
    ),
  writeLink: (named, target) =>
    changeEntry('create the symlink', named, async (path) => {
      const temporary = temporaryPath(path);
      await symlink(target, temporary);
      await rename(temporary, path).catch(async (error: unknown) => {
        await unlink(temporary);
        throw error;
      });
      await syncDirectory(dirname(path));
    }),
  list: (directory) => asFileError('list', directory, async () => (await readdir(directory)).sort()),
  makeDirectory,
  setAccess: (path, options) =>
    asFileError('set the mode and owner of', path, () => setAccess(path, options)),
  writeAtomic,
  appendDurable,
  appendVolatile: (named, text) =>
    changeEntry('append to', named, (path) => appendFile(path, text, { flag: appendFlags, mode: 0o600 })),
  remove: (path, options) =>
    asFileError('remove', path, async () => {
      try {
        await withSymlinkSafeEntry(path, unlink);
      } catch (error) {
        if (errnoOf(error) === 'ENOENT') {
          return;
        }
        // A read-only file system refuses even if there is nothing to remove.
        if (errnoOf(error) === 'EROFS' && (await entryAt(path)) === undefined) return;
        throw error;
      }
      if (options?.volatile !== true) await syncDirectory(dirname(path));
    }),
  removeTree: (path) => asFileError('remove', path, () => removeTree(path)),
  removeIfEmpty: (path) => asFileError('remove', path, () => removeIfEmpty(path)),
  move,
  moveBlocker: (path) => asFileError('access', path, () => moveBlocker(path)),
  usedBytes: (path) => asFileError('measure', path, () => usedBytes(path)),
  freeBytes: (path) =>
    asFileError('measure free space at', path, async () => {
      const volume = await volumeAt(path);
      return volume.bavail * volume.bsize;
    }),
  freeInodes: (path) =>
    asFileError('count the free inodes at', path, async () => {
      const volume = await volumeAt(path);
      return volume.files > 0 ? volume.ffree : undefined;
    }),
  measureFsync: (directory) =>
    asFileError('measure sync latency in', directory, async () =>
      measureFsync(await nearestExistingPath(directory)),
    ),
};

async function volumeAt(path: string): Promise<StatsFs> {
  return (await statfs(path).catch(missingAsUndefined)) ?? statfs(await nearestExistingPath(path));
}

function changeEntry(
  operation: string,
  path: string,
  change: (safePath: string) => Promise<void>,
): Promise<void> {
  return asFileError(operation, path, () => withSymlinkSafeEntry(path, change));
}

async function statusOf(path: string): Promise<FileStatus> {
  return asFileError('access', path, async (): Promise<FileStatus> => {
    try {
      const entry = await entryAt(path);
      if (entry === undefined) {
        return { kind: 'missing' };
      }
      const link = entry.isSymbolicLink();
      const target = link ? await stat(path).catch(missingAsUndefined) : entry;
      return target === undefined ? { kind: 'danglingLink' } : describe(target, link);
    } catch (error) {
      const code = errnoOf(error);
      if (code === 'EACCES' || code === 'EPERM') {
        return { kind: 'denied', code };
      }
      throw error;
    }
  });
}

function describe(target: Stats, link: boolean): FileStatus {
  const { dev, ino, uid, gid, size, ctimeMs: changedMs, birthtimeMs: createdMs } = target;
  const kind = target.isFile() ? 'file' : target.isDirectory() ? 'directory' : 'other';
  return { kind, dev, ino, mode: target.mode & permissionBits, uid, gid, size, changedMs, createdMs, link };
}

async function makeDirectory(path: string, options: DirectoryOptions): Promise<{ created: boolean }> {
  return asFileError('create directory', path, async () => {
    const created = path !== options.existing && (await createUnfinished(path, options));
    const found = await withSymlinkSafeTarget(path, (target) => stat(target));
    if (!found.isDirectory())
      throw new FileError('create directory', path, 'ENOTDIR', 'it exists and is not a directory');
    if (created || isUnfinished(found)) {
      await setAccess(path, options);
      await syncDirectory(dirname(path));
    }
    return { created };
  });
}

/** Also creates the missing parents. Returns false if the path exists. */
async function createUnfinished(path: string, { existing }: DirectoryOptions): Promise<boolean> {
  const parent = dirname(path);
  const above = await entryAt(parent);
  if (above === undefined || isUnfinished(above))
    await makeDirectory(parent, { mode: 0o755, ...(existing === undefined ? {} : { existing }) });
  try {
    await withSymlinkSafeEntry(path, (entry) => mkdir(entry, unfinishedMode));
    return true;
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return false;
    throw error;
  }
}

function isUnfinished({ mode }: Stats): boolean {
  // A new directory can inherit the setgid bit.
  return (mode & 0o1777) === unfinishedMode;
}

async function setAccess(directory: string, options: WriteOptions): Promise<void> {
  const handle = await withSymlinkSafeTarget(directory, (target) =>
    open(target, constants.O_RDONLY | constants.O_DIRECTORY),
  );
  try {
    await setOwner(handle, options);
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function writeAtomic(
  named: string,
  data: string | Uint8Array,
  options: AtomicWriteOptions,
): Promise<void> {
  await changeEntry('write', named, async (path) => {
    const temporary = await prepareTemporary(path, options.temporaryName);
    // O_EXCL and mode 0600 prevent other users from opening the file before its owner and mode are set.
    const handle = await open(temporary, 'wx', 0o600);
    try {
      try {
        await setOwner(handle, options);
        await handle.writeFile(data);
        if (options.volatile !== true) await handle.sync();
      } finally {
        await handle.close();
      }
      await rename(temporary, path);
    } catch (error) {
      await unlink(temporary).catch(() => undefined);
      throw error;
    }
    if (options.volatile !== true) await syncDirectory(dirname(path));
  });
}

/** Removes the leftovers of interrupted writes, and returns an unused path next to `path`. */
async function prepareTemporary(path: string, name: string | undefined): Promise<string> {
  if (name === undefined) {
    await removeStaleTemporaries(path);
    return temporaryPath(path);
  }
  const temporary = join(dirname(path), name);
  await unlink(temporary).catch(missingAsUndefined);
  return temporary;
}

async function appendDurable(
  path: string,
  line: string,
  options: { readonly mode?: number } = {},
): Promise<void> {
  await asFileError('append to', path, async () => {
    if (line.includes('\n')) {
      throw new FileError('append to', path, 'EINVAL', 'the line contains a line feed');
    }
    const before = await entryAt(path);
    const handle = before?.isSymbolicLink()
      ? await withSymlinkSafeTarget(path, (target) => open(target, 'a+'))
      : await withSymlinkSafeEntry(path, (entry) => open(entry, appendFlags, options.mode ?? 0o600));
    try {
      const torn = !(await endsWithLineFeed(handle));
      await handle.appendFile(`${torn ? '\n' : ''}${line}\n`);
      await handle.sync();
    } finally {
      await handle.close();
    }
    if (before === undefined) {
      await syncDirectory(dirname(path));
    }
  });
}

async function endsWithLineFeed(handle: FileHandle): Promise<boolean> {
  const { size } = await handle.stat();
  if (size === 0) {
    return true;
  }
  const last = Buffer.alloc(1);
  await handle.read(last, 0, 1, size - 1);
  return last[0] === 0x0a;
}

async function move(from: string, to: string): Promise<void> {
  await asFileError('move', `${from} to ${to}`, () =>
    withSymlinkSafeEntry(from, (source) => withSymlinkSafeEntry(to, (target) => moveEntry(source, target))),
  );
}

async function moveEntry(from: string, to: string): Promise<void> {
  const source = await lstat(from);
  const target = await entryAt(to);
  // An interrupted move leaves two links to the file. Two spellings of one path must not be mistaken for that.
  const alreadyLinked =
    target?.ino === source.ino && target.dev === source.dev && !(await isSameEntry(from, to));
  if (target !== undefined && (!alreadyLinked || source.isDirectory())) {
    throw new FileError('move', `${from} to ${to}`, 'EEXIST', 'the destination already exists');
  }
  if (source.isDirectory()) {
    // The move must not overwrite the destination, but Node.js does not expose RENAME_NOREPLACE. A plain rename is
    // acceptable when moving a directory, because the only thing it can overwrite is an empty directory.
    await rename(from, to);
  } else {
    if (!alreadyLinked) {
      await link(from, to);
    }
    await syncDirectory(dirname(to));
    await unlink(from);
  }
  await syncDirectory(dirname(to));
  await syncDirectory(dirname(from));
}

async function isSameEntry(a: string, b: string): Promise<boolean> {
  const [first, second] = await Promise.all([stat(dirname(a)), stat(dirname(b))]);
  return basename(a) === basename(b) && first.dev === second.dev && first.ino === second.ino;
}

async function setOwner(handle: FileHandle, options: WriteOptions): Promise<void> {
  if (options.owner !== undefined) {
    await handle.chown(options.owner.uid, options.owner.gid);
  }
  await handle.chmod(options.mode);
}

async function readUpTo(path: string, bytes: number): Promise<Buffer> {
  const handle = await open(path, 'r');
  try {
    const { size } = await handle.stat();
    // Files in /proc report size 0, so read at least one page at a time.
    const chunks: Buffer[] = [];
    let total = 0;
    while (total < bytes) {
      const chunk = Buffer.alloc(Math.min(bytes - total, Math.max(size - total + 1, 4096)));
      const { bytesRead } = await handle.read(chunk, 0, chunk.length, null);
      if (bytesRead === 0) {
        break;
      }
      chunks.push(chunk.subarray(0, bytesRead));
      total += bytesRead;
      // The read asked for more than the file's size, so another one would only report the end of the file.
      if (total === size && bytesRead < chunk.length) break;
    }
    return Buffer.concat(chunks);
  } finally {
    await handle.close();
  }
}

async function readRange(path: string, from: (size: number) => number, bytes: number): Promise<Buffer> {
  const handle = await open(path, 'r');
  try {
    const { size } = await handle.stat();
    const offset = from(size);
    const buffer = Buffer.alloc(Math.max(Math.min(bytes, size - offset), 0));
    let total = 0;
    while (total < buffer.length) {
      const { bytesRead } = await handle.read(buffer, total, buffer.length - total, offset + total);
      if (bytesRead === 0) {
        break;
      }
      total += bytesRead;
    }
    return buffer.subarray(0, total);
  } finally {
    await handle.close();
  }
}

/** Uses the callback API, which costs less than fs/promises, especially for a missing file. The agent polls this. */
function entryAt(path: string): Promise<Stats | undefined> {
  return new Promise((resolve, reject) =>
    lstatCallback(path, (error, entry) =>
      error === null || error.code === 'ENOENT' || error.code === 'ENOTDIR' ? resolve(entry) : reject(error),
    ),
  );
}
