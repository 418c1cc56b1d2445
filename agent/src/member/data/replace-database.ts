/**
 * The Linux implementation of `DatabaseFile`.
 *
 * etcd's tool replaces the file that it defragments, and older versions do not sync the rename.
 * The tool therefore works on a hard link in a staging directory, and only the agent replaces the real
 * file. A tool that outlives its agent cannot harm the member: it holds the database's lock, which etcd waits for, and
 * its result is discarded.
 */
import { chmod, link, lstat, mkdir, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  chownAndSyncTree,
  describeResult,
  linuxFiles,
  runTemporary,
  syncDirectory,
  withSafeEntry,
  withSafeTarget,
} from '@etcd-agent/platform';
import type { DatabaseFile } from '../../host/agent-host.js';
import { launcherOf } from '../../host/launcher.js';
import { findRestoreProgram, restoreEnvironment } from '../binary/restore-program.js';
import { databaseOf } from './read-database.js';

export const linuxDatabaseFile: DatabaseFile = {
  async findTool(host, dataDir) {
    const path = databaseOf(dataDir);
    const [file, member] = await Promise.all([lstat(path), host.files.stat(join(dataDir, 'member'))]);
    if (!file.isFile() || member.kind !== 'directory' || member.dev !== file.dev)
      throw new Error(`${path} is a symlink or is on a separate file system`);
    const program = await findRestoreProgram(host).catch((cause: unknown) => {
      throw new Error('this host has no etcdutl or etcdctl that matches its etcd version', { cause });
    });
    return program.path;
  },

  async stage(dataDir) {
    await linuxFiles.removeTree(stagingOf(dataDir));
    await withSafeEntry(stagingOf(dataDir), (entry) => mkdir(entry, 0o700));
    await syncDirectory(dirname(stagingOf(dataDir)));
  },

  discardCopy: (dataDir) => linuxFiles.removeTree(join(stagingOf(dataDir), 'member')),

  isStaged: (dataDir) => linuxFiles.exists(stagingOf(dataDir)),

  unstage: (dataDir) => linuxFiles.removeTree(stagingOf(dataDir)),

  async defragment(host, tool, dataDir, limits) {
    const path = databaseOf(dataDir);
    const copy = databaseOf(stagingOf(dataDir));
    const original = await lstat(path);
    // These calls are not recursive, so that they cannot recreate a data directory that has been moved aside.
    for (const directory of [dirname(dirname(copy)), dirname(copy)])
      await withSafeEntry(directory, (entry) => mkdir(entry));
    await withSafeEntry(path, (from) => withSafeEntry(copy, (to) => link(from, to)));
    const result = await runTemporary(await launcherOf(host), {
      ...limits,
      binary: tool,
      directory: stagingOf(dataDir),
      args: ({ directory }) => ['defrag', `--data-dir=${directory}`],
      environment: restoreEnvironment,
    });
    if (result.kind !== 'exited' || result.code !== 0) throw new Error(describeResult(tool, result));
    const { mtimeMs } = await lstat(path);
    await withSafeTarget(copy, (target) => chmod(target, original.mode & 0o777));
    await chownAndSyncTree(copy, { uid: original.uid, gid: original.gid });
    return async () => {
      const current = await lstat(path);
      if (current.ino !== original.ino || current.mtimeMs !== mtimeMs)
        throw new Error(`${path} changed during the defragmentation and was not replaced`);
      await withSafeEntry(copy, (from) => withSafeEntry(path, (to) => rename(from, to)));
      await syncDirectory(dirname(path));
    };
  },

  beforeOnline: (dataDir) => linuxFiles.remove(`${databaseOf(dataDir)}.tmp`),

  afterOnline: (dataDir) => syncDirectory(dirname(databaseOf(dataDir))),
};

/** The directory is inside `member`, so that it is quarantined together with the data. */
function stagingOf(dataDir: string): string {
  return join(dataDir, 'member', 'defrag.tmp');
}
