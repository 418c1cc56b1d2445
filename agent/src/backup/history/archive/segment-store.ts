/** Writes and prunes this host's segments. It runs in the archive worker, which keeps their list in memory. */
import { join } from 'node:path';
import { encodeSegment, type LogSegment, mergeRanges, type SegmentName } from '@etcd-agent/etcd';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { formatBytes } from '@etcd-agent/protocol';
import type { ArchiveHost } from './archive-host.js';
import {
  type BaseSnapshot,
  ensureDirectory,
  listHistories,
  listSegments,
  markSegmentDamaged,
  readIntactSegment,
  segmentPath,
} from './layout.js';

export interface StoredSegment extends SegmentName {
  readonly history: string;
  readonly bytes: number;
  /** On the monotonic clock. */
  readonly writtenMs: number;
}

export class SegmentStore {
  /** The segments of the current history, oldest first. */
  readonly current: StoredSegment[] = [];
  /** Describes the segments that were lost. The caller empties it. */
  readonly losses = new Set<string>();
  private abandoned: StoredSegment[] = [];
  bytes = 0;
  private gapIndex = 0;
  private prunedFor = '';

  private constructor(
    private readonly host: ArchiveHost,
    private readonly logDir: string,
    private readonly history: string,
  ) {}

  static async open(host: ArchiveHost, logDir: string, history: string): Promise<SegmentStore> {
    const { files, clock } = host;
    const store = new SegmentStore(host, logDir, history);
    await ensureDirectory(join(logDir, history), files);
    for (const each of await listHistories(logDir, files))
      for (const name of await listSegments(logDir, each, files)) {
        const file = await files.stat(segmentPath(logDir, each, name));
        if (file.kind !== 'file') continue;
        const { size, changedMs = name.atMs } = file;
        const writtenMs = clock.monotonicMs() - Math.max(0, clock.now().getTime() - changedMs);
        (each === history ? store.current : store.abandoned).push({
          ...name,
          history: each,
          bytes: size,
          writtenMs,
        });
        store.bytes += size;
      }
    store.gapIndex = mergeRanges(store.current).at(-1)?.after ?? 0;
    return store;
  }

  /**
   * Returns undefined if the file is missing or damaged. That becomes a gap, so that it cannot block later uploads.
   * Throws a transient error, such as EMFILE, so that the upload is retried.
   */
  async read(segment: StoredSegment): Promise<Uint8Array | undefined> {
    try {
      const data = await readIntactSegment(this.pathOf(segment), this.host.files);
      if (data !== undefined) return data;
      await markSegmentDamaged(this.pathOf(segment), this.host.files).catch(ignoreErrors(FileError));
    } catch (error) {
      if (!(error instanceof FileError) || error.retryable) throw error;
    }
    if (!this.current.includes(segment)) return undefined;
    this.current.splice(this.current.indexOf(segment), 1);
    this.bytes -= segment.bytes;
    this.gapIndex = Math.max(this.gapIndex, segment.last);
    this.losses.add(`this host's archive has a gap: ${this.pathOf(segment)} is missing or damaged`);
    return undefined;
  }

  private pathOf(segment: StoredSegment): string {
    return segmentPath(this.logDir, segment.history, segment);
  }

  /** Returns the index from which the segments lead to `index` without a gap. */
  contiguousAfter(index: number): number {
    return this.current.at(-1)?.last === index ? Math.max(this.gapIndex, this.current[0]!.after) : index;
  }

  async write(segment: LogSegment): Promise<void> {
    const { history, after, last } = segment;
    const { revision, atMs } = segment.samples.at(-1) ?? this.current.at(-1) ?? { revision: 0, atMs: 0 };
    const data = encodeSegment(segment);
    const { files, clock } = this.host;
    const stored = {
      history,
      after,
      last,
      revision,
      atMs,
      bytes: data.length,
      writtenMs: clock.monotonicMs(),
    };
    await ensureDirectory(join(this.logDir, history), files);
    // The fixed name avoids listing the directory, which has thousands of files.
    await files.writeAtomic(this.pathOf(stored), data, { mode: 0o600, temporaryName: 'part' });
    this.gapIndex = this.contiguousAfter(after);
    this.current.push(stored);
    this.bytes += stored.bytes;
  }

  /** Deletes the segments that precede every snapshot of their history. */
  async prune(bases: readonly BaseSnapshot[]): Promise<void> {
    const names = bases.map(({ name }) => name).join();
    if (names === this.prunedFor) return;
    const isNeeded = ({ history, last }: StoredSegment) =>
      bases.some((base) => base.history === history && base.index < last);
    // The first snapshot of the current history may still be on its way.
    if (bases.some(({ history }) => history === this.history))
      while (this.current[0] !== undefined && !isNeeded(this.current[0]))
        await this.remove(this.current.shift()!);
    const obsolete = this.abandoned.filter((segment) => !isNeeded(segment));
    this.abandoned = this.abandoned.filter(isNeeded);
    for (const segment of obsolete) await this.remove(segment);
    this.prunedFor = names;
  }

  /** Throws if disk space is low. Only the agent's disk budget decides what to delete then. */
  async requireSpace(floorBytes: number): Promise<void> {
    const freeBytes = await this.host.files.freeBytes(this.logDir);
    if (freeBytes < floorBytes)
      throw new Error(
        `${this.logDir} has ${formatBytes(freeBytes)} free, but etcd and minFreeBytes need ${formatBytes(floorBytes)}`,
      );
  }

  private async remove(segment: StoredSegment): Promise<void> {
    this.bytes -= segment.bytes;
    // Pruning removes thousands of files. One that returns after a power cut is still valid.
    await this.host.files.remove(this.pathOf(segment), { volatile: true });
  }
}
