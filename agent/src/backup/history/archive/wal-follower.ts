/** Follows the member's WAL, and divides the committed entries that change data into segments. */
import {
  changesData,
  decodeSegment,
  firstConflict,
  type LogEntry,
  type RaftEntry,
  type RevisionSample,
  readWalMetadata,
  WalEntryReader,
  type WalFiles,
  walHeadBytes,
  walSegmentsFrom,
} from '@etcd-agent/etcd';
import { collectGarbage } from '@etcd-agent/platform';
import { walFiles } from '../../../member/data/wal-files.js';
import type { ArchiveHost } from './archive-host.js';
import type { ArchiveRound } from './round.js';
import type { SegmentStore } from './segment-store.js';

const segmentMs = 5_000;
const segmentBytes = 8 * 1024 ** 2;
/** A round reports its progress after this long, even if it has not caught up. */
const readMsMax = 10_000;
/** Bounds the samples that wait for a segment. Dropping some makes times unknown, but never wrong. */
const samplesMax = 50_000;

export class WalFollower {
  /** An index at which the WAL contradicts the archive. Nothing more is archived then. */
  forkIndex: number | undefined;
  /** The newest entry that was read again after it was archived, until the two are compared. */
  private reread: RaftEntry | undefined;
  private wal: { readonly owner: string; readonly reader: WalEntryReader } | undefined;
  private entries: LogEntry[] = [];
  private bytes = 0;
  private readIndex: number;
  private writtenMs = Number.NEGATIVE_INFINITY;

  /** @param after the index after which the next segment starts */
  constructor(
    private readonly host: ArchiveHost,
    private readonly store: SegmentStore,
    public after: number,
    private samples: RevisionSample[],
  ) {
    this.readIndex = after;
  }

  get archivedIndex(): number {
    return this.entries[0] === undefined ? this.readIndex : this.entries[0].index - 1;
  }

  /** Whether the archive has entries that the WAL has not reached, and that the cluster may therefore have lost. */
  get isAheadOfWal(): boolean {
    return this.wal !== undefined && this.wal.reader.lastIndex < (this.store.current.at(-1)?.last ?? 0);
  }

  get hasUnwritten(): boolean {
    return this.entries.length > 0;
  }

  get hasUncommitted(): boolean {
    const { uncommitted = [] } = this.wal?.reader ?? {};
    return uncommitted.some((entry) => entry.index > this.readIndex && changesData(entry));
  }

  async follow(round: ArchiveRound): Promise<void> {
    this.samples = [...this.samples, ...round.samples].slice(-samplesMax);
    await this.store.requireSpace(round.floorBytes);
    try {
      await this.read(round);
      await this.refuseFork();
    } catch (error) {
      this.wal = undefined;
      await this.complete(round, this.readIndex);
      throw error;
    }
    if (!round.flush && this.host.clock.monotonicMs() - this.writtenMs < segmentMs) return;
    // If a segment ends at a sample, its name has the revision that it reaches.
    const sampled = this.samples.findLast(({ maxIndex }) => maxIndex <= this.readIndex)?.maxIndex ?? 0;
    await this.complete(round, round.isSampling ? sampled : this.readIndex);
  }

  private async read(round: ArchiveRound): Promise<void> {
    const files = walFiles(round.walDir, this.host.files);
    const owner = await ownerOf(files, round);
    // The reader's checksum chain rejects another WAL, but not before it has read a first record.
    let isNew = this.wal?.owner !== owner;
    if (isNew) {
      const names = await files.segments();
      const first = walSegmentsFrom(names, String(this.after - 1))[0] ?? names[0]!;
      this.wal = { owner, reader: new WalEntryReader(files, first) };
    }
    const { reader } = this.wal!;
    const take = async (entries: readonly RaftEntry[]) => {
      if (isNew && owner !== (await ownerOf(files, round))) throw new Error('the WAL was replaced');
      isNew = false;
      await this.take(round, entries);
    };
    const untilMs = this.host.clock.monotonicMs() + readMsMax;
    for await (const entries of reader.read()) {
      await take(entries);
      if (this.host.clock.monotonicMs() > untilMs) return;
    }
    // etcd writes its commit index lazily. An applied entry of the current term is final, as are those before it.
    const { uncommitted } = reader;
    const { index, term } = round.applied;
    await take(
      uncommitted.slice(
        0,
        uncommitted.findLastIndex((each) => each.index <= index && each.term === term) + 1,
      ),
    );
  }

  private async take(round: ArchiveRound, entries: readonly RaftEntry[]): Promise<void> {
    for (const entry of entries) {
      const { index, data } = entry;
      if (index === this.after || (index < this.after && changesData(entry))) this.reread = entry;
      if (index <= this.readIndex) continue;
      if (this.reread !== undefined) await this.refuseFork();
      if (index > this.readIndex + 1) {
        await this.complete(round, this.readIndex);
        this.store.losses.add(
          `this host's archive has a gap: raft entries ${this.readIndex + 1} to ${index - 1} are not in its WAL`,
        );
        this.after = index - 1;
      }
      if (changesData(entry)) {
        this.entries.push({ index, data });
        this.bytes += data.length;
      }
      this.readIndex = index;
      if (this.bytes < segmentBytes) continue;
      await this.complete(round, index);
      collectGarbage();
    }
  }

  private async refuseFork(): Promise<void> {
    const entry = this.reread;
    this.reread = undefined;
    if (entry === undefined) return;
    const { index } = entry;
    const stored = this.store.current.findLast(({ after, last }) => after < index && index <= last);
    const bytes = stored && (await this.store.read(stored));
    if (stored === undefined || bytes === undefined) return;
    const inWal = { after: index - 1, last: index, entries: changesData(entry) ? [entry] : [] };
    this.forkIndex = firstConflict(decodeSegment(bytes, 'an archived segment', stored), inWal);
    if (this.forkIndex !== undefined)
      throw new Error(`the WAL contradicts the archive at raft index ${index}`);
  }

  /** Writes the entries up to `index` as a segment, unless there are none. */
  private async complete({ history, floorBytes }: ArchiveRound, index: number): Promise<void> {
    const entries = this.entries.filter((entry) => entry.index <= index);
    // Ending at an archived entry makes the last segments of all hosts end at the same index.
    const last = entries.at(-1)?.index;
    if (last === undefined) return;
    const samples = this.samples.filter(({ maxIndex }) => maxIndex <= index);
    await this.store.requireSpace(floorBytes);
    await this.store.write({ history, after: this.after, last, samples, entries });
    this.entries = this.entries.slice(entries.length);
    this.bytes = this.entries.reduce((sum, { data }) => sum + data.length, 0);
    this.samples = [...samples.slice(-1), ...this.samples.filter(({ maxIndex }) => maxIndex > index)];
    this.after = last;
    this.writtenMs = this.host.clock.monotonicMs();
  }
}

/** Identifies the WAL by its path and member. Throws if it belongs to another cluster. */
async function ownerOf(files: WalFiles, { walDir, clusterId }: ArchiveRound): Promise<string> {
  const newest = (await files.segments()).at(-1);
  const head = newest === undefined ? undefined : readWalMetadata(await files.read(newest, 0, walHeadBytes));
  if (head?.kind !== 'ok' || head.clusterId !== clusterId)
    throw new Error(`${walDir} has no WAL of this cluster`);
  return `${walDir} ${head.nodeId}`;
}
