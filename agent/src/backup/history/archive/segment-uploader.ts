/** Uploads this host's segments in the background, so that an unresponsive bucket does not delay the local archive. */
import { join } from 'node:path';
import { type IndexRange, segmentName } from '@etcd-agent/etcd';
import { isOffsiteError } from '@etcd-agent/offsite/formats';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import * as z from 'zod';
import { StateFile } from '../../../host/state/state-file.js';
import type { ArchiveHost } from './archive-host.js';
import { mergeUploadedRanges } from './plan/upload-precedence.js';
import type { ArchiveRound, ArchiveRoundResult, UploadRound } from './round.js';
import type { SegmentStore, StoredSegment } from './segment-store.js';

const progressSchema = z.object({
  destination: z.string(),
  /** Earlier entries precede the first snapshot that this host uploads to the destination. */
  floor: z.int(),
  ranges: z.array(z.object({ after: z.int(), last: z.int() })),
});
type Progress = z.infer<typeof progressSchema>;

const retryMs = 3_000;
/** Outdated progress only causes repeated uploads after a restart. */
const saveMs = 60_000;

export class SegmentUploader {
  private isRunning = false;
  private isActive = false;
  private wasActive = false;
  private claimedFor = '';
  private failure: { readonly atMs: number; readonly text: string } | undefined;
  private saved = { atMs: Number.NEGATIVE_INFINITY, text: '' };

  private constructor(
    private readonly host: ArchiveHost,
    private readonly store: SegmentStore,
    private readonly file: StateFile<Progress>,
    private readonly progress: Progress,
  ) {}

  static async open(
    host: ArchiveHost,
    store: SegmentStore,
    { logDir, history, bases }: Pick<ArchiveRound, 'logDir' | 'history' | 'bases'>,
    destination: string,
  ): Promise<SegmentUploader> {
    const file = new StateFile(host.files, join(logDir, history, 'uploads.json'), {
      schema: progressSchema,
      onDamage: 'absent',
    });
    const stored = await file.read();
    const floor = bases.findLast((base) => base.history === history)?.index ?? 0;
    return new SegmentUploader(
      host,
      store,
      file,
      stored?.destination === destination ? stored : { destination, floor, ranges: [] },
    );
  }

  /** Starts an upload if it is this agent's turn. */
  async advance(round: UploadRound): Promise<Pick<ArchiveRoundResult, 'upload' | 'uploadLagMs' | 'problem'>> {
    this.confirm(round.confirmed);
    // The round's delay is based on the previous report, so it says nothing about a more recent takeover.
    if (round.delayMs > 0 && this.wasActive) this.isActive = false;
    const next = this.next();
    const uploadLagMs = next === undefined ? null : this.host.clock.monotonicMs() - next.writtenMs;
    if (uploadLagMs === null) this.failure = undefined;
    const isWaiting =
      this.isRunning ||
      (this.failure !== undefined && this.host.clock.monotonicMs() - this.failure.atMs < retryMs);
    if (uploadLagMs !== null && uploadLagMs >= round.delayMs && !isWaiting) {
      this.isActive = this.failure === undefined;
      void this.uploadAll(round);
    }
    await this.save();
    this.wasActive = this.isActive;
    const { destination, ranges } = this.progress;
    return {
      upload: { destination, ranges, isActive: this.isActive },
      uploadLagMs,
      problem: this.failure === undefined ? null : { kind: 'upload', text: this.failure.text },
    };
  }

  private next(): StoredSegment | undefined {
    const { floor, ranges } = this.progress;
    return this.store.current.find(
      ({ after, last }) =>
        last > floor && !ranges.some((range) => range.after <= after && range.last >= last),
    );
  }

  private confirm(ranges: readonly IndexRange[]): void {
    this.progress.ranges = mergeUploadedRanges([...this.progress.ranges, ...ranges]);
  }

  private async uploadAll(round: UploadRound): Promise<void> {
    this.isRunning = true;
    try {
      const bucket = await this.host.openBucket(round.config, round.cluster);
      if (this.claimedFor !== round.config.owner) await bucket.claim();
      this.claimedFor = round.config.owner;
      for (let segment = this.next(); segment !== undefined; segment = this.next()) {
        const data = await this.store.read(segment);
        if (data === undefined) continue;
        await bucket.put(`${segment.history}/${segmentName(segment)}.age`, data);
        this.confirm([segment]);
        // Otherwise a successor would wait for its full delay again after every failed request.
        if (this.failure !== undefined) this.isActive = true;
        this.failure = undefined;
      }
    } catch (error) {
      const text = isOffsiteError(error)
        ? `${error.message}. ${error.likelyCause}`
        : (error as Error).message;
      this.failure = { atMs: this.host.clock.monotonicMs(), text };
      this.isActive = false;
    }
    this.isRunning = false;
  }

  private async save(): Promise<void> {
    const text = JSON.stringify(this.progress);
    if (text === this.saved.text || this.host.clock.monotonicMs() - this.saved.atMs < saveMs) return;
    this.saved = { atMs: this.host.clock.monotonicMs(), text };
    // A full disk must not stop the uploads.
    await this.file.save(this.progress).catch(ignoreErrors(FileError));
  }
}
