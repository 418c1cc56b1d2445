/** A snapshot that a command argument refers to, and its download to a temporary file. */
import { createHash } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import type { CommandContext } from '../../../../base/context.js';
import { Failure } from '../../../../base/failure.js';
import { localDisk } from '../../../../base/local-disk.js';
import { throttleByPercent } from '../../../../base/progress.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import { reportChecksumMismatch } from '../../../../cluster/link/fetch-file.js';
import { PackedFileFailure } from '../packed-file.js';
import type { Defect } from '../snapshot-defects.js';
import type { BucketSnapshots } from './bucket-snapshots.js';

/** A snapshot that must be downloaded or decrypted before it can be read. */
export interface LocatedSnapshot {
  /** An argument that always selects this snapshot: NODE:NAME, s3:NAME or the path of an encrypted file. */
  readonly name: string;
  /** The progress title. */
  readonly title: string;
  /** The size of the plaintext. Without `sha256`, this is an upper bound. */
  readonly bytes: number;
  readonly sha256: string | undefined;
  /** Set if the snapshot is in the bucket. */
  readonly listing?: BucketSnapshots;
  /** Set if the snapshot is on a host. */
  readonly host?: HostedSnapshot;
  /** Set if the snapshot is already known to be wrong or damaged. */
  readonly defect?: Defect | undefined;
  /** Streams the plaintext. */
  read(signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** Returns the Failure for plaintext that does not match `bytes` and `sha256`. */
  mismatch(): Failure;
}

export interface HostedSnapshot {
  readonly link: NodeLink;
  readonly snapshot: StoredSnapshot;
}

export type DownloadContext = Pick<CommandContext, 'stateDir' | 'progress' | 'cancellation'>;
type UnnamedFile = Awaited<ReturnType<typeof localDisk.createUnnamedFile>>;

const percentStep = 10;
/** Verified downloads that have not been used yet, by SHA-256. */
const prefetched = new Map<string, UnnamedFile>();

/**
 * Copies the plaintext to an unnamed file in the state directory and passes its path to `use`. No copy outlives the
 * process, however it exits.
 */
export async function withPlaintextSnapshot<T>(
  context: DownloadContext,
  snapshot: LocatedSnapshot,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const { stateDir } = context;
  const { name, bytes, sha256 = '' } = snapshot;
  let file = prefetched.get(sha256);
  prefetched.delete(sha256);
  if (file === undefined) {
    const freeBytes = await localDisk.files.freeBytes(stateDir);
    if (freeBytes <= bytes)
      throw new Failure({
        exit: 'failed',
        what: `${name} needs ${formatBytes(bytes)}, but only ${formatBytes(freeBytes)} is free in ${stateDir}`,
        ...refusalAdvice.localDiskFull({ path: stateDir }),
      });
    file = await download(context, snapshot, stateDir);
  }
  try {
    return await use(file.path);
  } catch (error) {
    throw error instanceof Failure ? withPathReplaced(error, file.path, name) : error;
  } finally {
    await file.close();
  }
}

/** Reads and verifies the plaintext without storing it. */
export function checkSnapshotReadable(
  { progress }: DownloadContext,
  snapshot: LocatedSnapshot,
): Promise<void> {
  return progress.phase(snapshot.title, ({ note }) =>
    copy(snapshot, async () => {}, note, new AbortController().signal),
  );
}

/**
 * Like `checkSnapshotReadable`, but keeps the download for `withPlaintextSnapshot`. Returns its path, or undefined if it
 * cannot be stored. The state directory does not have to exist.
 */
export async function prefetchSnapshot(
  context: DownloadContext,
  snapshot: LocatedSnapshot,
): Promise<string | undefined> {
  const { sha256, bytes } = snapshot;
  let directory = resolve(context.stateDir);
  while (!(await localDisk.files.exists(directory))) directory = dirname(directory);
  if (sha256 !== undefined && (await localDisk.files.freeBytes(directory)) > bytes) {
    const file =
      prefetched.get(sha256) ?? (await download(context, snapshot, directory).catch(ignoreErrors(FileError)));
    if (file !== undefined) {
      prefetched.set(sha256, file);
      return file.path;
    }
  }
  await checkSnapshotReadable(context, snapshot);
  return undefined;
}

async function download(
  { progress, cancellation }: DownloadContext,
  snapshot: LocatedSnapshot,
  directory: string,
): Promise<UnnamedFile> {
  const file = await localDisk.createUnnamedFile(directory);
  try {
    await progress.phase(snapshot.title, ({ note }) =>
      cancellation.abortable((signal) =>
        copy(snapshot, file.append, note, signal).catch((error: unknown) => {
          if (!signal.aborted) throw error;
          throw new Failure({ exit: 'interrupted', what: 'interrupted; the partial copy was removed' });
        }),
      ),
    );
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function copy(
  snapshot: LocatedSnapshot,
  append: (bytes: Uint8Array) => Promise<void>,
  note: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const { bytes, sha256, host } = snapshot;
  const report = throttleByPercent(percentStep, (percent) => note(`${percent}%`));
  const mismatch = async (): Promise<Failure> => {
    if (host !== undefined) await reportChecksumMismatch(host.link, host.snapshot.sha256);
    return snapshot.mismatch();
  };
  const hash = createHash('sha256');
  let copied = 0;
  for await (const chunk of snapshot.read(signal)) {
    signal.throwIfAborted();
    copied += chunk.length;
    // Stop early, because the free space was checked only for the declared size.
    if (copied > bytes) throw await mismatch();
    hash.update(chunk);
    await append(chunk);
    report(copied, bytes);
  }
  signal.throwIfAborted();
  if (sha256 !== undefined && hash.digest('hex') !== sha256) throw await mismatch();
}

/** The temporary path means nothing to the operator. */
function withPathReplaced(failure: Failure, path: string, name: string): Failure {
  const { what } = failure.parts;
  if (!what.includes(path)) return failure;
  const Class = failure instanceof PackedFileFailure ? PackedFileFailure : Failure;
  return new Class({ ...failure.parts, what: what.replaceAll(path, () => name) }, { cause: failure });
}
