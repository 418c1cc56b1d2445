/**
 * Tracks which file systems hold the member's data directory and WAL. This lets the agent distinguish deleted data,
 * which it repairs, from an unmounted volume, which it must not write to.
 */

import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Files } from '@etcd-agent/platform';
import {
  FileError,
  ignoreErrors,
  isWithinDirectory,
  mayBeSameFileSystem,
  mountPointIn,
} from '@etcd-agent/platform';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { StoredHealState } from '../../host/state/heal-store.js';
import { readWal } from './data-dir.js';
import { quarantinePaths } from './quarantine-data.js';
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

export interface DiskChange {
  /** The ID of the file system that held the data. */
  readonly previous: string;
  /** A mount point whose removal uncovers the previous files. */
  readonly coveredBy?: string;
  /** Set if that mount would move into a quarantine with the data. */
  readonly isInsideMember?: true;
}

/**
 * Describes how the data's file systems differ from the recorded ones, if they do.
 * @param isInUse true if etcd has files open on the previous file system, which is then probably still mounted
 */
export async function findDiskChange(
  { machine }: Pick<AgentHost, 'machine'>,
  dataDir: string,
  known: StoredHealState['fileSystem'],
  isInUse: boolean,
): Promise<DiskChange | undefined> {
  if (known?.dataDir !== dataDir) return undefined;
  const member = join(dataDir, 'member');
  for (const name of ['wal', 'snap']) {
    const { mountPoint } = await machine.fileSystemOf(join(member, name));
    if (isWithinDirectory(mountPoint, member) && !known.wal?.id.startsWith(`${mountPoint} `))
      return { previous: known.id, coveredBy: mountPoint, isInsideMember: true };
  }
  for (const { path, id: previous } of [{ path: dataDir, id: known.id }, ...(known.wal ? [known.wal] : [])]) {
    const { id, mountPoint } = await machine.fileSystemOf(path);
    if (id === previous) continue;
    const before = mountPointIn(previous);
    const isOnTop = mountPoint === before ? isInUse : isWithinDirectory(mountPoint, before);
    // A path that reaches the mount through a symlink may have been switched to it.
    const isCovered = isOnTop && mountPoint !== '/' && isWithinDirectory(path, mountPoint);
    return { previous, ...(isCovered && { coveredBy: mountPoint }) };
  }
  return undefined;
}

/**
 * Whether the recorded file systems are mounted under other device names. If udev provides no UUID, an ID contains the
 * device name, which can change at a boot. An empty disk could have that name too, so this cluster's WAL or the data that
 * an unfinished repair or restore moved aside must be present.
 */
export async function areDevicesRenamed(
  { machine, files, heal }: Pick<AgentHost, 'machine' | 'files' | 'heal'>,
  { etcd, cluster, hold }: MemberSpec,
): Promise<boolean> {
  const known = (await heal.read()).fileSystem;
  if (known?.dataDir !== etcd.dataDir || (await unmountedWalDisk({ machine }, etcd)) !== undefined)
    return false;
  if (!mayBeSameFileSystem(known.id, (await machine.fileSystemOf(etcd.dataDir)).id)) return false;
  if (
    known.wal !== undefined &&
    !mayBeSameFileSystem(known.wal.id, (await machine.fileSystemOf(known.wal.path)).id)
  )
    return false;
  const clusterIds = [cluster, ...(cluster.previous ?? [])].map(({ clusterId }) => clusterId);
  const directories = [
    etcd.dataDir,
    ...((await heal.journal())?.quarantines ?? []),
    ...(hold === undefined ? [] : Object.values(quarantinePaths(etcd.dataDir, hold.id))),
  ];
  for (const directory of directories) {
    const wal = await readWal(files, walPathOf(directory)).catch(ignoreErrors(FileError));
    if (wal?.kind === 'present' && clusterIds.includes(wal.clusterId)) return true;
  }
  return false;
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

export async function fileBytes(files: Files, path: string): Promise<number> {
  const status = await files.stat(path);
  return status.kind === 'file' ? status.size : 0;
}
