/** Checks a local snapshot file's integrity, and reads its revision and source cluster. */

import { resolve } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import {
  type BackendSummary,
  BoltError,
  type EtcdVersion,
  hasFounded,
  type Lineage,
  minorOf,
  parseEtcdVersion,
  type ReadAt,
  readBackend,
  readLineage,
  replayMemberName,
  SnapshotDigest,
} from '@etcd-agent/etcd';
import { allocatePage } from '@etcd-agent/platform';
import type { AgentMethods, RpcResult } from '@etcd-agent/protocol';
import { previousClustersMax, snapshotBytesMax, withoutForeignClusters } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { localDisk } from '../../../base/local-disk.js';
import { system } from '../../../base/system.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { refusePackedFile } from './packed-file.js';
import { statIfExists } from './stat-if-exists.js';

/** The longest time that reads keep the event loop from serving connections and signals. */
const blockMsMax = 20;
/** The launcher disables the optimizing compiler, which pays off for scans of a file of this size. */
const optimizedBytesMin = 64 * 1024 ** 2;

/** The part of a BackendSummary that an agent reports. */
export type SnapshotBackend = RpcResult<AgentMethods, 'snapshot.describe'>['backend'];

export interface SnapshotFile {
  readonly path: string;
  readonly bytes: number;
  readonly sha256: string;
  /** The checksum status. `none` means that the file is a raw copy of a member's database, which has no checksum. */
  readonly seal: 'right' | 'none';
  readonly backend: BackendSummary & { readonly lineage?: Lineage };
}

export class DamagedSnapshotFailure extends Failure {}

/** Throws Failure if the file is corrupt, packed or not a snapshot. */
export async function checkSnapshotFile(file: string): Promise<SnapshotFile> {
  const path = resolve(file);
  const status = await statIfExists(path);
  if (status?.isDirectory() === true)
    throw new Failure({
      exit: 'usage',
      what: `${path} is a directory, not a snapshot file`,
      next: `ls -lt ${shellQuote(path)}   # choose one of these files`,
    });
  if (status?.isFile() !== true)
    throw new Failure({
      exit: 'usage',
      what: `no such file: ${path}`,
      next: `${coordinator()} snapshot list`,
    });
  if (status.size > snapshotBytesMax)
    throw new Failure({
      exit: 'usage',
      what: `${path} is too large to be a snapshot (${status.size} bytes)`,
    });
  await refusePackedFile(path);
  optimizeScansOf(status.size);
  const digest = new SnapshotDigest();
  await localDisk.readChunks(path, (chunk) => digest.update(chunk));
  const { seal, ...sum } = digest.sum();
  if (seal === 'wrong')
    throw damaged(
      path,
      'its SHA-256 checksum does not match: the file is corrupt, truncated or not a snapshot',
      refusalAdvice.snapshotAltered(),
    );
  const backend = { ...(await readSnapshotBackend(path)), lineage: await readSnapshot(path, readLineage) };
  return { path, ...sum, seal, backend };
}

export function optimizeScansOf(bytes: number): void {
  if (bytes >= optimizedBytesMin) setFlagsFromString('--opt');
}

/** Reads a snapshot's metadata without scanning the whole file. Throws Failure if the file is not an etcd database. */
export function readSnapshotBackend(path: string): Promise<BackendSummary> {
  return readSnapshot(path, readBackend);
}

/**
 * Opens a snapshot file and calls `read` with a function that reads from any offset. Throws Failure if the database is
 * corrupt.
 */
export async function readSnapshot<T>(path: string, read: (readAt: ReadAt) => Promise<T>): Promise<T> {
  const handle = await localDisk.open(path, 'r');
  let yieldedAt = system.clock.monotonicMs();
  try {
    // A scan reads one page at a time, and the thread pool would take longer than the reads.
    return await read(async (offset, length) => {
      if (system.clock.monotonicMs() - yieldedAt > blockMsMax) {
        await setImmediate();
        yieldedAt = system.clock.monotonicMs();
      }
      const buffer = allocatePage(length);
      return buffer.subarray(0, localDisk.readSync(handle.fd, buffer, 0, length, offset));
    });
  } catch (error) {
    if (!(error instanceof BoltError)) throw error;
    await refusePackedFile(path);
    throw damaged(path, error.message);
  } finally {
    await handle.close();
  }
}

/**
 * Checks whether the snapshot came from this cluster, even from before a repair, a restore or an address change. The peer
 * URLs decide only if the IDs are unknown, because a new cluster can reuse them.
 */
export async function isSnapshotFromCluster(
  { members, lineage }: SnapshotBackend,
  { state, nodeAddresses }: Pick<Cluster, 'state' | 'nodeAddresses'>,
): Promise<boolean> {
  // A replay replaces the members. Its base was checked when it was selected.
  if (members.some(({ name }) => name === replayMemberName)) return true;
  const record = await readClusterRecord(state);
  // For 0.6.0: its agent describes a snapshot without `lineage`. Make that field required with the end of its support.
  if (record !== undefined && lineage !== undefined) {
    if (record.members.some(({ memberId }) => lineage.memberIds.includes(memberId))) return true;
    const clusterIds = [record, ...withoutForeignClusters(record.previous)].map(({ clusterId }) => clusterId);
    const isOwn = hasFounded(lineage.memberIds, clusterIds);
    // A full list may have dropped the snapshot's cluster.
    if (isOwn === true || (isOwn === false && record.previous.length < previousClustersMax)) return isOwn;
  }
  const urls = new Set(nodeAddresses.map(({ peerURL }) => peerURL));
  return members.some(({ peerURLs }) => peerURLs.some((url) => urls.has(url)));
}

/**
 * Throws Failure if the snapshot was written by a newer etcd minor version than `ours`. The older version might load
 * the snapshot without error but misinterpret the data.
 */
export function refuseNewerSnapshot(
  { path, backend }: { readonly path: string; readonly backend: SnapshotBackend },
  etcdVersion: EtcdVersion,
): void {
  const snapshotVersion = parseEtcdVersion(backend.clusterVersion ?? '');
  if (snapshotVersion === undefined || !isNewerMinor(snapshotVersion, etcdVersion)) return;
  throw new Failure({
    exit: 'refused',
    what: `${path} is from an etcd ${minorOf(snapshotVersion)} cluster, but this cluster runs ${etcdVersion.text}`,
    ...refusalAdvice.snapshotTooNew({ theirs: minorOf(snapshotVersion), ours: minorOf(etcdVersion) }),
  });
}

/** Whether the snapshot was written by a newer etcd minor version than `ours`. */
export function isSnapshotTooNewFor({ clusterVersion }: SnapshotBackend, etcdVersion: EtcdVersion): boolean {
  const snapshotVersion = parseEtcdVersion(clusterVersion ?? '');
  return snapshotVersion !== undefined && isNewerMinor(snapshotVersion, etcdVersion);
}

function isNewerMinor(snapshotVersion: EtcdVersion, etcdVersion: EtcdVersion): boolean {
  return (
    snapshotVersion.major > etcdVersion.major ||
    (snapshotVersion.major === etcdVersion.major && snapshotVersion.minor > etcdVersion.minor)
  );
}

function damaged(path: string, why: string, advice = refusalAdvice.snapshotDamaged()): Failure {
  return new DamagedSnapshotFailure({
    exit: 'failed',
    what: `${path} is not a valid snapshot`,
    cause: why,
    ...advice,
  });
}
