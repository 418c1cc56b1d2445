/** A snapshot that a command argument refers to, and its download to a temporary file. */
import { createHash } from 'node:crypto';
import { createUnnamedFile, linuxFiles } from '@etcd-agent/platform';
import { formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import type { CommandContext } from '../../../../base/context.js';
import { Failure } from '../../../../base/failure.js';
import { throttleByPercent } from '../../../../base/progress.js';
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
  /** Streams the plaintext. */
  read(signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** Returns the Failure for plaintext that does not match `bytes` and `sha256`. */
  mismatch(): Failure;
}

const percentStep = 10;

/**
 * Copies the plaintext to an unnamed file in the state directory and passes its path to `use`. No copy outlives the
 * process, however it exits.
 */
export async function withPlaintextSnapshot<T>(
  { stateDir, progress, cancellation }: CommandContext,
  snapshot: LocatedSnapshot,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const { name, title, bytes } = snapshot;
  const freeBytes = await linuxFiles.freeBytes(stateDir);
  if (freeBytes <= bytes)
    throw new Failure({
      exit: 'failed',
      what: `${name} needs ${formatBytes(bytes)}, but only ${formatBytes(freeBytes)} is free in ${stateDir}`,
      ...refusalAdvice.localDiskFull({ path: stateDir }),
    });
  const file = await createUnnamedFile(stateDir);
  try {
    await progress.phase(title, ({ note }) =>
      cancellation.abortable((signal) =>
        copy(snapshot, file.append, note, signal).catch((error: unknown) => {
          if (!signal.aborted) throw error;
          throw new Failure({ exit: 'interrupted', what: 'interrupted; the partial copy was removed' });
        }),
      ),
    );
    return await use(file.path);
  } catch (error) {
    throw error instanceof Failure ? withPathReplaced(error, file.path, name) : error;
  } finally {
    await file.close();
  }
}

/** Reads and verifies the plaintext without storing it. */
export function checkSnapshotReadable(
  { progress }: CommandContext,
  snapshot: LocatedSnapshot,
): Promise<void> {
  return progress.phase(snapshot.title, ({ note }) =>
    copy(snapshot, async () => {}, note, new AbortController().signal),
  );
}

async function copy(
  snapshot: LocatedSnapshot,
  append: (bytes: Uint8Array) => Promise<void>,
  note: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const { bytes, sha256 } = snapshot;
  const report = throttleByPercent(percentStep, (percent) => note(`${percent}%`));
  const hash = createHash('sha256');
  let copied = 0;
  for await (const chunk of snapshot.read(signal)) {
    signal.throwIfAborted();
    copied += chunk.length;
    // Stop early, because the free space was checked only for the declared size.
    if (copied > bytes) throw snapshot.mismatch();
    hash.update(chunk);
    await append(chunk);
    report(copied, bytes);
  }
  signal.throwIfAborted();
  if (sha256 !== undefined && hash.digest('hex') !== sha256) throw snapshot.mismatch();
}

/** The temporary path means nothing to the operator. */
function withPathReplaced(failure: Failure, path: string, name: string): Failure {
  const { what } = failure.parts;
  if (!what.includes(path)) return failure;
  return new Failure({ ...failure.parts, what: what.replaceAll(path, () => name) }, { cause: failure });
}
