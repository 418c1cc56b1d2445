/**
 * Provides the binaries of the cluster's etcd archive on this machine. An agent on this host may have installed them.
 * Otherwise, they are unpacked from the stored archive, without the network and without the state lock:
 *
 *     etcd/bin-SHA256/{etcd,etcdctl,etcdutl}     complete once it has this name
 *     etcd/bin -> bin-SHA256                     stays valid in a shell's PATH across upgrades
 */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, readlink, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { loadOfflineCore } from '@etcd-agent/agent';
import { elfArchitecture, elfHeadBytes } from '@etcd-agent/etcd';
import { chownAndSyncTree, linuxFiles, sha256OfFile } from '@etcd-agent/platform';
import { isExecutable } from '../../base/advice/user-shell.js';
import { knownEtcdDigest } from '../../operations/install-etcd/etcd-source.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { type InstallSource, isUploadedSource } from '../../store/topology/schema/install-settings.js';

export type ArchiveTools =
  | { readonly kind: 'found'; readonly directory: string }
  | { readonly kind: 'noArchive' }
  | { readonly kind: 'archiveMissing'; readonly sha256: string }
  | { readonly kind: 'unusable'; readonly why: string };

const prefix = 'bin-';

/**
 * Never rejects, because the operator may have another etcdctl.
 * @param agentDirectories the directories in which an agent on this host keeps its active etcd
 */
export async function findArchiveTools(
  state: StateDir,
  source: InstallSource | undefined,
  agentDirectories: readonly string[],
): Promise<ArchiveTools> {
  if (!isUploadedSource(source)) return { kind: 'noArchive' };
  try {
    const sha256 = await knownEtcdDigest(state, source, [{ node: 'localhost', architecture: process.arch }]);
    if (sha256 === undefined)
      return { kind: 'unusable', why: `the etcd release has not been downloaded for ${process.arch}` };
    return await provideTools(state, sha256, agentDirectories);
  } catch (error) {
    return { kind: 'unusable', why: `cannot unpack the stored etcd archive: ${(error as Error).message}` };
  }
}

async function provideTools(
  state: StateDir,
  sha256: string,
  agentDirectories: readonly string[],
): Promise<ArchiveTools> {
  for (const directory of agentDirectories) {
    const source = await readFile(join(directory, 'source.json'), 'utf8').catch(() => '');
    if (source.includes(sha256) && isExecutable(join(directory, 'etcdctl')))
      return { kind: 'found', directory };
  }
  const link = state.file('etcd', 'bin');
  const name = `${prefix}${sha256}`;
  const isCurrent = async () => existsSync(join(link, 'etcd')) && (await readlink(link)) === name;
  if (await isCurrent()) return inspectTools(link);
  if (!existsSync(state.file('etcd', sha256))) return { kind: 'archiveMissing', sha256 };
  await install(state, sha256, name).catch(async (error: unknown) => {
    // A concurrent command may have finished first, and removed the files of this one.
    if (!(await isCurrent())) throw error;
  });
  await removeOthers(state, name);
  return inspectTools(link);
}

async function install(state: StateDir, sha256: string, name: string): Promise<void> {
  const archive = state.file('etcd', sha256);
  if ((await sha256OfFile(archive)) !== sha256) throw new Error(`${archive} has the wrong checksum`);
  const { unpackEtcd } = await loadOfflineCore();
  const staging = await mkdtemp(state.file('etcd', prefix));
  const unpacked = join(staging, 'unpacked');
  try {
    await mkdir(unpacked, { mode: 0o755 });
    await unpackEtcd(archive, unpacked);
    await chownAndSyncTree(unpacked);
    await rename(unpacked, state.file('etcd', name)).catch((error: unknown) => {
      if (!existsSync(state.file('etcd', name, 'etcd'))) throw error;
    });
    // `replaceSymlink` allows only one writer.
    await symlink(name, join(staging, 'link'));
    await rename(join(staging, 'link'), state.file('etcd', 'bin'));
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** Removes previous versions and interrupted attempts. A failure costs only disk space. */
async function removeOthers(state: StateDir, kept: string): Promise<void> {
  for (const name of await readdir(state.file('etcd')))
    if (/^bin-(\w{6}|[0-9a-f]{64})$/.test(name) && name !== kept)
      await rm(state.file('etcd', name), { recursive: true, force: true }).catch(() => {});
}

async function inspectTools(directory: string): Promise<ArchiveTools> {
  const etcdctl = join(directory, 'etcdctl');
  if (!existsSync(etcdctl)) return { kind: 'unusable', why: 'the file in etcd.install contains no etcdctl' };
  const built = elfArchitecture(await linuxFiles.readHead(etcdctl, elfHeadBytes));
  if (built !== undefined && built !== process.arch)
    return {
      kind: 'unusable',
      why: `the cluster's etcdctl is built for ${built}, but this host is ${process.arch}`,
    };
  if (!isExecutable(etcdctl))
    return { kind: 'unusable', why: `${etcdctl} is not executable, probably because of a noexec mount` };
  return { kind: 'found', directory };
}
