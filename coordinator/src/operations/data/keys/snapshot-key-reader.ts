/** A verified snapshot as the source of `data restore`. The file stays open, so it can be pruned or renamed meanwhile. */

import { fstatSync, readSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { BoltError, type KeyRange, type StoredKey, snapshotKeys } from '@etcd-agent/etcd';
import { allocatePage, openForReading, type ReadableFile, statFileSync } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import { checkSnapshotFile, type SnapshotFile } from '../../backup/snapshots/snapshot-file.js';

/** Synchronous reads are much faster for small records, but signals and connections need the event loop. */
const readsPerYield = 512;

export class SnapshotKeyReader {
  private reads = 0;

  private constructor(
    readonly file: SnapshotFile,
    private readonly handle: ReadableFile,
    private readonly modifiedMs: number | undefined,
  ) {}

  /** Throws Failure unless the file has a correct checksum. */
  static async open(path: string): Promise<SnapshotKeyReader> {
    const modifiedMs = modificationTime(path);
    const file = await checkSnapshotFile(path);
    if (file.seal === 'none')
      throw unusable(file, 'it has no checksum: the file is truncated, or is a copy of a database file');
    return new SnapshotKeyReader(file, await openForReading(file.path), modifiedMs);
  }

  /** @param revision an earlier one than the snapshot's, which it has not compacted */
  async *keys(
    range: KeyRange,
    revision?: string,
    skipsUpdate?: (value: Uint8Array) => boolean,
  ): AsyncGenerator<StoredKey> {
    try {
      yield* snapshotKeys((offset, length) => this.read(offset, length), { ...range, revision, skipsUpdate });
    } catch (error) {
      this.requireUnchanged();
      throw error instanceof BoltError ? unusable(this.file, error.message) : error;
    }
  }

  /** Throws Failure if the checksum may no longer cover the bytes that were read. */
  requireUnchanged(): void {
    const { mtimeMs, size } = fstatSync(this.handle.fd);
    if (mtimeMs !== this.modifiedMs || size !== this.file.bytes)
      throw unusable(this.file, 'the file was modified after its checksum was verified');
  }

  close(): void {
    // Nothing was written, so a failure to close loses nothing.
    this.handle.close().catch(() => {});
  }

  private async read(offset: number, length: number): Promise<Uint8Array> {
    this.reads += 1;
    if (this.reads % readsPerYield === 0) await setImmediate();
    const buffer = allocatePage(length);
    return buffer.subarray(0, readSync(this.handle.fd, buffer, 0, length, offset));
  }
}

function modificationTime(path: string): number | undefined {
  try {
    return statFileSync(path, { throwIfNoEntry: false })?.mtimeMs;
  } catch {
    // checkSnapshotFile reports the problem.
    return undefined;
  }
}

function unusable({ path }: SnapshotFile, cause: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `${path} is not a valid snapshot`,
    cause,
    ...refusalAdvice.snapshotDamaged(),
  });
}
