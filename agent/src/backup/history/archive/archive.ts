/** Runs the rounds of one history's archive: prune, follow the WAL, upload. */
import type { ArchiveHost } from './archive-host.js';
import { readTimeline } from './layout.js';
import type { ArchiveRound, ArchiveRoundResult } from './round.js';
import { SegmentStore } from './segment-store.js';
import { SegmentUploader } from './segment-uploader.js';
import { WalFollower } from './wal-follower.js';

export class WalArchive {
  private uploader: SegmentUploader | undefined;

  private constructor(
    private readonly host: ArchiveHost,
    private readonly store: SegmentStore,
    private readonly follower: WalFollower,
  ) {}

  static async open(
    host: ArchiveHost,
    { logDir, timelineDir, history, bases, applied, samples }: ArchiveRound,
  ): Promise<WalArchive> {
    const store = await SegmentStore.open(host, logDir, history);
    const after =
      store.current.at(-1)?.last ?? bases.find((base) => base.history === history)?.index ?? applied.index;
    const recorded = (await readTimeline(timelineDir, history, host.files, host.clock)).filter(
      ({ atMs }) => atMs < (samples[0]?.atMs ?? Number.POSITIVE_INFINITY),
    );
    const first = recorded.findLastIndex(({ maxIndex }) => maxIndex <= after);
    return new WalArchive(
      host,
      store,
      new WalFollower(host, store, after, recorded.slice(Math.max(0, first))),
    );
  }

  async run(round: ArchiveRound): Promise<ArchiveRoundResult> {
    const { store, follower } = this;
    await store.prune(round.bases);
    const problem = await follower.follow(round).then(
      () => null,
      (error: Error) => ({ kind: 'archive', text: error.message }) as const,
    );
    const uploads = await this.upload(round);
    const losses = [...store.losses];
    store.losses.clear();
    return {
      ...uploads,
      upload: follower.isAheadOfWal ? null : uploads.upload,
      archivedIndex: follower.archivedIndex,
      unbrokenAfter: store.contiguousAfter(follower.after),
      forkIndex: follower.forkIndex,
      storedBytes: store.bytes,
      hasUnwritten: follower.hasUnwritten,
      hasUncommitted: follower.hasUncommitted,
      problem: problem ?? uploads.problem,
      losses,
    };
  }

  private async upload(round: ArchiveRound): ReturnType<SegmentUploader['advance']> {
    if (round.upload === undefined || this.follower.forkIndex !== undefined)
      return { upload: null, uploadLagMs: null, problem: null };
    this.uploader ??= await SegmentUploader.open(this.host, this.store, round, round.upload.destination);
    return this.uploader.advance(round.upload);
  }
}
