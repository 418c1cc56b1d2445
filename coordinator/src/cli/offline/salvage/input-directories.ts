/** Finds etcd's files in the directories that the operator names, and checks that no etcd is using them. */

import { realpath, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { loadOfflineCore } from '@etcd-agent/agent';
import { isWalSegment } from '@etcd-agent/etcd';
import { linuxFiles, missingAsUndefined } from '@etcd-agent/platform';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { Failure } from '../../../base/failure.js';
import { refusePackedFile } from '../../../operations/backup/snapshots/packed-file.js';
import { statIfExists } from '../../../operations/backup/snapshots/stat-if-exists.js';

/** All paths of directories are free of symlinks. */
export interface InputDirectory {
  readonly path: string;
  /** The directories that must not receive the output. */
  readonly roots: readonly string[];
  /** Whether it has none of etcd's files, as on a wiped member. */
  readonly isEmpty: boolean;
  readonly walFiles: readonly string[];
  /** The member's database, and any that it received from a leader but did not install. */
  readonly databases: readonly string[];
  /** The raft snapshots, which hold the keys of the v2 API. */
  readonly snapFiles: readonly string[];
  /** The highest raft index in the name of a raft snapshot, or 0. */
  readonly snapIndex: number;
}

/** A file that several arguments lead to is listed once. */
export async function findInputDirectories(typed: readonly string[]): Promise<InputDirectory[]> {
  const found: InputDirectory[] = [];
  for (const path of typed) found.push(await findInputDirectory(resolve(path)));
  if (found.every(({ isEmpty }) => isEmpty))
    throw new Failure({
      exit: 'usage',
      what: 'no etcd database or WAL was found',
      where: found.map(({ path }) => path),
      next: 'pass the directory that contains member/snap/db or member/wal to --data-dir',
    });
  const listed = new Set<string>();
  const isNew = (file: string): boolean => !listed.has(file);
  // A whole data directory goes before its parts, because it shows that its database and WAL belong together.
  const isWhole = (each: InputDirectory): number =>
    Number(each.walFiles.length > 0 && each.databases.length > 0);
  return found
    .sort((a, b) => isWhole(b) - isWhole(a))
    .map((each) => {
      const distinct = {
        ...each,
        walFiles: each.walFiles.filter(isNew),
        databases: each.databases.filter(isNew),
      };
      for (const file of filesOf(each)) listed.add(file);
      return distinct;
    });
}

/** A lock is invisible from another host, so this also fails if a file changes during `read`. */
export async function whileUnused<T>(inputs: readonly InputDirectory[], read: () => Promise<T>): Promise<T> {
  const files = inputs.flatMap(filesOf);
  const before = new Map<string, string | undefined>();
  for (const file of files) before.set(file, await unlockedVersion(file));
  const refuseChanges = async (): Promise<void> => {
    for (const file of files)
      if (before.get(file) !== (await unlockedVersion(file)))
        throw inUse(`${file} changed while it was being read`);
  };
  try {
    return await read();
  } finally {
    await refuseChanges();
  }
}

async function findInputDirectory(typed: string): Promise<InputDirectory> {
  const path = await realDirectory(typed);
  if (path === undefined) return findDatabaseFile(typed);
  const member = (await realDirectory(join(path, 'member'))) ?? path;
  const wal = (await realDirectory(join(member, 'wal'))) ?? member;
  const snap = (await realDirectory(join(member, 'snap'))) ?? member;
  const snapNames = await linuxFiles.list(snap);
  const snapIndexes = snapNames.map(
    (name) => /(?:^|-)(000[0-9a-f]{13})\.snap(?:\.db|\.broken)?$/.exec(name)?.[1] ?? '0',
  );
  const walFiles = await regularFiles(wal, (await linuxFiles.list(wal)).filter(isWalSegment));
  const databases = await regularFiles(
    snap,
    snapNames.filter((name) => /^([0-9a-f]{16}\.snap\.)?db$/.test(name)),
  );
  return {
    path,
    roots: [path, member, wal, snap],
    isEmpty: walFiles.length + databases.length === 0,
    walFiles,
    databases,
    snapFiles: await regularFiles(
      snap,
      snapNames.filter((name) => name.endsWith('.snap')),
    ),
    snapIndex: Math.max(0, ...snapIndexes.map((hex) => Number.parseInt(hex, 16))),
  };
}

/** A damaged database can have any content, so only a name that etcd gives to its other files rules it out. */
async function findDatabaseFile(typed: string): Promise<InputDirectory> {
  if ((await statIfExists(typed))?.isFile() !== true || /[0-9a-f]{16}\.(wal|snap)(\.broken)?$/.test(typed))
    throw new Failure({
      exit: 'usage',
      what: `${typed} is not a directory or a database file`,
      next: "pass etcd's data directory to --data-dir",
    });
  await refusePackedFile(typed);
  const path = await realpath(typed);
  return { path, roots: [], isEmpty: false, walFiles: [], databases: [path], snapFiles: [], snapIndex: 0 };
}

async function realDirectory(path: string): Promise<string | undefined> {
  return (await statIfExists(path))?.isDirectory() ? realpath(path) : undefined;
}

async function regularFiles(directory: string, names: readonly string[]): Promise<string[]> {
  const files: string[] = [];
  for (const path of names.map((name) => join(directory, name)))
    if ((await statIfExists(path))?.isFile()) files.push(path);
  return files;
}

function filesOf({ databases, walFiles }: InputDirectory): string[] {
  return [...databases, ...walFiles];
}

/** Returns a value that changes with every write. */
async function unlockedVersion(file: string): Promise<string | undefined> {
  const { isLocked } = await loadOfflineCore();
  const status = await stat(file, { bigint: true }).catch(missingAsUndefined);
  if (status === undefined) return undefined;
  if (await isLocked(status)) throw inUse(`${file} is locked`);
  return `${status.ino} ${status.size} ${status.mtimeNs}`;
}

function inUse(where: string): Failure {
  return new Failure({
    exit: 'refused',
    what: 'etcd or another program is using the data directory',
    where: [where],
    next: `stop etcd and keep it from restarting, then ${rerunAdvice}`,
  });
}
