/**
 * The Linux implementation of `DatabaseFileOperations`.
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
  describeProgramResult,
  linuxFiles,
  runTemporaryProgram,
  syncDirectory,
  withSymlinkSafeEntry,
  withSymlinkSafeTarget,
} from '@etcd-agent/platform';
import type { DatabaseFileOperations } from '../../host/agent-host.js';
import { createLauncher } from '../../host/launcher.js';
import { findRestoreTool, restoreEnvironment } from '../binary/restore-tool.js';
import { checkDatabaseFile } from './check-database-file.js';
import { databasePath } from './read-database.js';

export const linuxDatabaseFile: Omit<DatabaseFileOperations, 'checkRunning'> = {
  check: checkDatabaseFile,

  async findTool(host, dataDir) {
    const path = databasePath(dataDir);
    const [file, member] = await Promise.all([lstat(path), host.files.stat(join(dataDir, 'member'))]);
    if (!file.isFile() || member.kind !== 'directory' || member.dev !== file.dev)
      throw new Error(`${path} is a symlink or is on a separate file system`);
    const restoreTool = await findRestoreTool(host).catch((cause: unknown) => {
      throw new Error('this host has no etcdutl or etcdctl that matches its etcd version', { cause });
    });
    return restoreTool.path;
  },

  async stage(dataDir) {
    await linuxFiles.removeTree(stagingOf(dataDir));
    await withSymlinkSafeEntry(stagingOf(dataDir), (entry) => mkdir(entry, 0o700));
    await syncDirectory(dirname(stagingOf(dataDir)));
  },

  discardCopy: (dataDir) => linuxFiles.removeTree(join(stagingOf(dataDir), 'member')),

  isStaged: (dataDir) => linuxFiles.exists(stagingOf(dataDir)),

  unstage: (dataDir) => linuxFiles.removeTree(stagingOf(dataDir)),

  async defragment(host, tool, dataDir, limits) {
    const path = databasePath(dataDir);
    const copy = databasePath(stagingOf(dataDir));
    const original = await lstat(path);
    // These calls are not recursive, so that they cannot recreate a data directory that has been moved aside.
    for (const directory of [dirname(dirname(copy)), dirname(copy)])
      await withSymlinkSafeEntry(directory, (entry) => mkdir(entry));
    await withSymlinkSafeEntry(path, (from) => withSymlinkSafeEntry(copy, (to) => link(from, to)));
    const result = await runTemporaryProgram(await createLauncher(host), {
      ...limits,
      binary: tool,
      directory: stagingOf(dataDir),
      args: ({ directory }) => ['defrag', `--data-dir=${directory}`],
      environment: restoreEnvironment,
    });
    if (result.kind !== 'exited' || result.code !== 0) throw new Error(describeProgramResult(tool, result));
    const { mtimeMs } = await lstat(path);
    await withSymlinkSafeTarget(copy, (target) => chmod(target, original.mode & 0o777));
    await chownAndSyncTree(copy, { uid: original.uid, gid: original.gid });
    return async () => {
      const current = await lstat(path);
      if (current.ino !== original.ino || current.mtimeMs !== mtimeMs)
        throw new Error(`${path} changed during the defragmentation and was not replaced`);
      await withSymlinkSafeEntry(copy, (from) => withSymlinkSafeEntry(path, (to) => rename(from, to)));
      await syncDirectory(dirname(path));
    };
  },

  beforeOnline: (dataDir) => linuxFiles.remove(`${databasePath(dataDir)}.tmp`),

  afterOnline: (dataDir) => syncDirectory(dirname(databasePath(dataDir))),
};

/** The directory is inside `member`, so that it is quarantined together with the data. */
function stagingOf(dataDir: string): string {
  return join(dataDir, 'member', 'defrag.tmp');
}
