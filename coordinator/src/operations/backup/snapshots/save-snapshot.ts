/**
 * Streams a snapshot from one member to a temporary file. Syncs the file, verifies its checksum and reads its revision
 * before renaming it into place. Removes the partial file on failure.
 */

import { basename, join } from 'node:path';
import { EtcdError, type SnapshotClient, SnapshotDigest } from '@etcd-agent/etcd';
import { FileError, grpcStream, type UnnamedFile } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { onCommandEnd } from '../../../base/command-end.js';
import type { Remedy } from '../../../base/failure.js';
import { Failure } from '../../../base/failure.js';
import { type AppendableFile, localDisk } from '../../../base/local-disk.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import type { AdminCredentials } from '../../../cluster/members/probe-members.js';
import { safetySnapshotFolder } from '../../../store/state/saved-snapshots.js';
import { readSnapshotBackend } from './snapshot-file.js';

/** Idle timeout for the download. Detects a hung member or a dead connection. */
const stallMsMax = 30_000;
const callMsMax = 10_000;

export interface SaveSnapshotRequest {
  readonly endpoint: string;
  readonly node: string;
  readonly credentials: AdminCredentials;
  readonly directory: string;
  /** Returns the file name for a snapshot at the given revision. */
  readonly nameOf: (revision: string) => string;
  readonly onProgress: (received: number, total: number) => void;
  readonly signal?: AbortSignal | undefined;
}

export interface SavedSnapshot {
  readonly file: string;
  readonly node: string;
  readonly revision: string;
  /**
   * The number of keys at the snapshot's revision, or null if the count is unavailable (for example, after a
   * compaction).
   */
  readonly keys: number | null;
  readonly bytes: number;
  readonly sha256: string;
  readonly at: string;
}

/** Saves a snapshot of one member's local data. Does not require quorum. Throws Failure on error. */
export async function saveSnapshot(request: SaveSnapshotRequest): Promise<SavedSnapshot> {
  const { endpoint, credentials } = request;
  const client = await etcdNetwork.connectSnapshots(
    { endpoint, ...credentials, deadlineMs: callMsMax },
    grpcStream,
  );
  try {
    return await downloadSnapshot(client, request);
  } finally {
    client.close();
  }
}

type Download = Omit<SaveSnapshotRequest, 'credentials'>;

/** Like `saveSnapshot`, but uses a connection that the caller opens and closes. */
export async function downloadSnapshot(
  client: Pick<SnapshotClient, 'snapshot' | 'countKeys'>,
  request: Download,
): Promise<SavedSnapshot> {
  const { node, directory } = request;
  const at = new Date().toISOString();
  const part = join(directory, `.${request.nameOf('unknown')}.part`);
  let growing: AppendableFile | undefined;
  try {
    const digest = new SnapshotDigest();
    growing = await localDisk.beginPartialFile(part, (block) => digest.update(block));
    // Without a signal, Ctrl-C exits the process before the error handler below can run.
    if (request.signal === undefined)
      onCommandEnd(part, () => localDisk.rm(part, { force: true }).catch(() => {}));
    await receive(client.snapshot(stallMsMax, request.signal), growing, request);
    await growing.sync();
    const { seal, ...sum } = digest.sum();
    if (seal !== 'right') throw truncatedFailure(node, sum.bytes);
    const { revision } = await readSnapshotBackend(part);
    const keys = await client.countKeys(revision).catch((error: unknown) => {
      // The keys cannot be counted if the revision has been compacted or the member is cut off from the cluster. Ignore
      // the error, because the snapshot is still valid.
      if (error instanceof EtcdError) return null;
      throw error;
    });
    const file = join(directory, request.nameOf(revision));
    await growing.publish(file);
    return { file, node, revision, keys, ...sum, at };
  } catch (error) {
    await growing?.discard();
    throw asFailure(error, request);
  }
}

/** The file has no name, so it disappears with the process, even after SIGKILL. The caller closes it. */
export async function downloadUnnamedSnapshot(
  client: Pick<SnapshotClient, 'snapshot'>,
  request: Omit<Download, 'nameOf'>,
): Promise<Pick<UnnamedFile, 'path' | 'close'>> {
  const file = await localDisk.createUnnamedFile(request.directory);
  try {
    const digest = new SnapshotDigest();
    const append = (piece: Uint8Array) => {
      digest.update(piece);
      return file.append(piece);
    };
    await receive(client.snapshot(stallMsMax, request.signal), { append }, request);
    const { seal, bytes } = digest.sum();
    if (seal !== 'right') throw truncatedFailure(request.node, bytes);
    return file;
  } catch (error) {
    await file.close();
    throw asFailure(error, request);
  }
}

async function receive(
  chunks: ReturnType<SnapshotClient['snapshot']>,
  growing: Pick<AppendableFile, 'append'>,
  { directory, onProgress }: Omit<Download, 'nameOf'>,
): Promise<void> {
  let received = 0;
  for await (const { pieces, remainingBytes } of chunks) {
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    if (received === 0) await assertFreeSpace(directory, bytes + remainingBytes);
    for (const piece of pieces) await growing.append(piece);
    received += bytes;
    onProgress(received, received + remainingBytes);
  }
}

const interrupted = new Failure({ exit: 'interrupted', what: 'interrupted; the partial file was removed' });

/**
 * Throws Failure if there is not enough free space for the snapshot. This avoids filling a disk that is shared with
 * other programs.
 */
async function assertFreeSpace(directory: string, bytes: number): Promise<void> {
  const free = await localDisk.files.freeBytes(directory);
  if (free > bytes) return;
  throw new Failure({
    exit: 'failed',
    what: `the snapshot needs ${bytes} bytes, but only ${free} bytes are free in ${directory}`,
    ...localDiskFullAdvice({ directory }),
  });
}

function truncatedFailure(node: string, bytes: number): Failure {
  return new Failure({
    exit: 'failed',
    what: `the snapshot from ${node} (${bytes} bytes) is corrupt or truncated: its SHA-256 checksum does not match`,
    next: 'run the same command again; if the error persists, choose another member with --from NODE',
  });
}

function asFailure(error: unknown, { node, endpoint, directory, signal }: Omit<Download, 'nameOf'>): unknown {
  if (signal?.aborted === true) return interrupted;
  if (error instanceof FileError && (error.code === 'ENOSPC' || error.code === 'EDQUOT'))
    return new Failure(
      {
        exit: 'failed',
        what: `no disk space left in ${directory}; the partial snapshot was removed`,
        ...localDiskFullAdvice({ directory }),
      },
      { cause: error },
    );
  if (error instanceof FileError && error.code === 'EEXIST')
    return new Failure(
      {
        exit: 'refused',
        what: `${error.path} already exists and was not overwritten`,
        ...refusalAdvice.fileExists(),
      },
      { cause: error },
    );
  if (error instanceof EtcdError)
    return new Failure(
      {
        exit: error.kind === 'permissionDenied' ? 'refused' : 'unreachable',
        what: `cannot download a snapshot from ${node}: ${error.reason}`,
        where: [endpoint],
        ...(error.kind === 'permissionDenied'
          ? refusalAdvice.accessDenied()
          : {
              next: `${coordinator()} status; then run the same command again, or choose another member with --from NODE`,
            }),
      },
      { cause: error },
    );
  return error;
}

function localDiskFullAdvice({ directory }: { directory: string }): Remedy {
  const how = basename(directory) === safetySnapshotFolder ? ' with --snapshot FILE' : '';
  return { next: `free up disk space (df ${directory}), or save the file to another disk${how}` };
}
