/**
 * Tracks which file systems hold the member's data directory and WAL. This lets the agent distinguish deleted data,
 * which it repairs, from an unmounted volume, which it must not write to.
 */

import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Files } from '@etcd-agent/platform';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { StoredHealState } from '../../host/state/heal-store.js';
import { type MemberDirectories, modifiableWalParentDir, walPathOf } from './wal-links.js';

/** Compares the file systems with the recorded ones. An unmounted `walDir` always counts as `other`. */
export async function compareFileSystems(
  { machine }: Pick<AgentHost, 'machine'>,
  directories: MemberDirectories,
  known: StoredHealState['fileSystem'],
): Promise<'same' | 'other' | 'neverSeen'> {
  if ((await unmountedWalDisk({ machine }, directories)) !== undefined) return 'other';
  const { id } = await machine.fileSystemOf(directories.dataDir);
  if (known?.dataDir !== directories.dataDir) return 'neverSeen';
  const isWalSame =
    known.wal === undefined || (await machine.fileSystemOf(known.wal.path)).id === known.wal.id;
  return id === known.id && isWalSame ? 'same' : 'other';
}

/** Records the current file systems as the correct ones, and returns the record. */
export async function recordFileSystems(
  { machine, files, heal }: Pick<AgentHost, 'machine' | 'files' | 'heal'>,
  { dataDir, walDir }: MemberDirectories,
): Promise<NonNullable<StoredHealState['fileSystem']>> {
  // A repair quarantines the recorded home, which is later deleted.
  const home = await modifiableWalParentDir(files, walPathOf(dataDir));
  const path = home !== undefined && (await files.exists(home)) ? home : walDir;
  const fileSystem = {
    dataDir,
    id: (await machine.fileSystemOf(dataDir)).id,
    ...(path === undefined ? {} : { wal: { path, id: (await machine.fileSystemOf(path)).id } }),
  };
  if (!isDeepStrictEqual((await heal.read()).fileSystem, fileSystem))
    await heal.change((memory) => ({ ...memory, fileSystem }));
  return fileSystem;
}

/**
 * Returns a message if `walDir` is set but is not on a mount of its own. An empty mount point looks like any other
 * directory, so this is the only way to detect an unmounted disk that the agent has never seen.
 */
export async function unmountedWalDisk(
  { machine }: Pick<AgentHost, 'machine'>,
  { dataDir, walDir }: MemberDirectories,
): Promise<string | undefined> {
  if (walDir === undefined) return undefined;
  const [wal, data] = await Promise.all([machine.fileSystemOf(walDir), machine.fileSystemOf(dataDir)]);
  if (wal.mountPoint !== '/' && wal.mountPoint !== data.mountPoint) return undefined;
  const where =
    wal.mountPoint === '/' ? 'the root file system' : 'the same file system as the data directory';
  return `the WAL disk is not mounted: ${walDir} is on ${where}`;
}

/** Throws a Fault if the WAL disk is not mounted. */
export async function requireWalDisk(
  host: Pick<AgentHost, 'machine'>,
  { node, etcd }: Pick<MemberSpec, 'node' | 'etcd'>,
): Promise<void> {
  const why = await unmountedWalDisk(host, etcd);
  if (why !== undefined)
    throw new Fault('refused', why, `mount the WAL disk on ${node}, then run the same command again`);
}

/** If the path does not exist yet, uses its nearest existing ancestor. */
export async function deviceOf(files: Files, path: string): Promise<number> {
  const status = await files.stat(path);
  if ('dev' in status) return status.dev;
  return path === '/' ? 0 : deviceOf(files, dirname(path));
}
