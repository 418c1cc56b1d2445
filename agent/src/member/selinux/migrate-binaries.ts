/**
 * On SELinux hosts, moves etcd binaries to a directory whose default label lets systemd start them. All versions are
 * copied to a staging directory, and a single rename activates the copy. After a power failure, the agent therefore
 * uses either the old directory or a complete new one. The old directory is kept, because etcd may be running from it.
 */
import { copyFile, readlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  chownAndSyncTree,
  type Files,
  replaceSymlink,
  selinuxBinariesDirectory,
  sharedBinariesDirectory,
} from '@etcd-agent/platform';
import type { AgentHost } from '../../host/agent-host.js';
import { listInstalledEtcd } from '../install/install-file.js';
import { selinuxMode } from './labels.js';

/** Must finish before the agent writes etcd's unit. Never rejects: after a failure, the old directory stays in use. */
export async function migrateBinaries(
  { files, log, services }: Pick<AgentHost, 'files' | 'log' | 'services'>,
  from = sharedBinariesDirectory,
  to = selinuxBinariesDirectory,
): Promise<void> {
  const staging = `${to}.new`;
  try {
    if (services.kind !== 'systemd' || (await selinuxMode(files)) === undefined) return;
    if (await files.exists(to)) return;
    for (const directory of [dirname(to), staging]) await files.makeDirectory(directory, { mode: 0o755 });
    const versions = await listInstalledEtcd(files, from);
    for (const { name } of versions) await copyVersion(files, join(from, name), join(staging, name));
    await copyCurrent(files, from, staging);
    await files.move(staging, to);
    if (versions.length > 0)
      log.info({ from, to }, 'copied the etcd binaries; the next etcd start uses the copy');
  } catch (error) {
    log.warn({ err: error, from, to }, 'cannot move the etcd binaries to a directory that SELinux allows');
    await files.removeTree(staging).catch(() => {});
  }
}

/** Skips a version that an interrupted run has already copied, so that a slow disk cannot time out every agent start. */
async function copyVersion(files: Files, from: string, to: string): Promise<void> {
  if (await files.exists(to)) return;
  const partial = join(dirname(to), 'incoming');
  await files.removeTree(partial);
  await files.makeDirectory(partial, { mode: 0o755 });
  // Unlike a renamed file, a copy gets the label of its new directory.
  for (const name of await files.list(from)) await copyFile(join(from, name), join(partial, name));
  await chownAndSyncTree(partial);
  await files.move(partial, to);
}

async function copyCurrent(files: Files, from: string, to: string): Promise<void> {
  const before = join(from, 'current');
  const after = join(to, 'current');
  if (!(await files.exists(before))) return files.remove(after);
  await replaceSymlink(after, await readlink(before));
  if (!(await files.exists(join(after, 'etcd')))) throw new Error(`${before} is not a complete installation`);
}
