/** Measures the file systems of etcd's data and the snapshots. */

import { join } from 'node:path';
import { FileError, type Files } from '@etcd-agent/platform';
import type { AgentMethods, DiskBudgetView, MemberSpec, RpcResult } from '@etcd-agent/protocol';
import { deviceOf, fileBytes } from '../../member/data/file-systems.js';
import { databasePath } from '../../member/data/read-database.js';
import type { SnapshotStore } from '../snapshots/snapshot-store.js';
import { totalBytes } from './plan/plan-disk.js';

export async function readDiskCapacity(
  files: Files,
  dataDir: string,
  snapshotDir: string,
  store: SnapshotStore,
): Promise<RpcResult<AgentMethods, 'disk.capacity'>> {
  const dataBytes = (await files.freeBytes(dataDir)) + (await fileBytes(files, databasePath(dataDir)));
  // Pruning frees only the space of this node's snapshots.
  const storedBytes = store.directory === snapshotDir ? totalBytes(await store.list()) : 0;
  const data = { path: dataDir, hasData: true, hasSnapshots: false, availableBytes: dataBytes };
  if ((await deviceOf(files, dataDir)) === (await deviceOf(files, snapshotDir)))
    return { fileSystems: [{ ...data, hasSnapshots: true, availableBytes: dataBytes + storedBytes }] };
  const availableBytes = (await files.freeBytes(snapshotDir)) + storedBytes;
  return { fileSystems: [data, { path: snapshotDir, hasData: false, hasSnapshots: true, availableBytes }] };
}

/** Returns undefined if the files cannot be measured, as during a repair or a WAL purge. */
export async function readDiskUsage(
  files: Files,
  spec: MemberSpec | undefined,
): Promise<DiskBudgetView['usage']> {
  if (spec === undefined) return undefined;
  const { dataDir, walDir = join(dataDir, 'member', 'wal') } = spec.etcd;
  try {
    return {
      databaseBytes: await fileBytes(files, databasePath(dataDir)),
      // The trailing slash follows a symbolic link.
      walBytes: await files.usedBytes(`${walDir}/`),
      hasWalDisk: (await deviceOf(files, walDir)) !== (await deviceOf(files, dataDir)),
    };
  } catch (error) {
    if (error instanceof FileError) return undefined;
    throw error;
  }
}
