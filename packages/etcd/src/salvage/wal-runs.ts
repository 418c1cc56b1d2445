/** Applies raft's rules to a WAL's records, to find which entries the log holds and which of them are committed. */

import { crc32c } from '../disk/crc32c.js';
import type { RaftEntry } from '../disk/wal-entries.js';
import type { LogPosition, LogRun } from './sources.js';
import type { WalCursor } from './wal-scanner.js';

/** Consecutive entries of one term in one file. */
export interface WalSpan {
  readonly file: string;
  readonly start: WalCursor;
  readonly term: number;
  readonly after: number;
  last: number;
}

export interface LocatedRun extends LogRun {
  readonly spans: readonly WalSpan[];
}

/** Keeps a survey small. A member rarely has more than a few hundred uncommitted entries. */
const checksumsMax = 1024;
/** A request begins with its content and ends with its unique ID. */
const checksumBytes = 256;

export function entryChecksum(data: Uint8Array): number {
  return crc32c(data.subarray(-checksumBytes), crc32c(data.subarray(0, checksumBytes), 0));
}

export function termAt({ after, terms }: LogRun, index: number): number | undefined {
  return index > after ? terms.find((each) => each.index >= index)?.term : undefined;
}

export class WalRuns {
  readonly runs: LocatedRun[] = [];
  private spans: WalSpan[] = [];
  private committed = 0;
  private previousCommitted = 0;
  private checksums: { index: number; crc: number }[] = [];

  private get last(): number {
    return this.spans.at(-1)?.last ?? 0;
  }

  addEntry({ index, term, data }: RaftEntry, file: string, start: WalCursor): void {
    const isNext = index === this.last + 1;
    if (index <= this.last) this.truncate(index - 1);
    else if (!isNext) this.interrupt();
    const span = this.spans.at(-1);
    if (isNext && span?.term === term && span.file === file) span.last = index;
    else this.spans.push({ file, start, term, after: index - 1, last: index });
    if (this.checksums.length < checksumsMax) this.checksums.push({ index, crc: entryChecksum(data) });
  }

  /** An index beyond the log belongs to a snapshot from the leader, and says nothing about these entries. */
  commit(index: number): void {
    if (index > this.last || index <= this.committed) return;
    this.previousCommitted = this.committed;
    this.committed = index;
    this.checksums = this.checksums.filter((each) => each.index > index);
  }

  /** As in raft, a snapshot replaces a log that does not contain its last entry. */
  addSnapshot({ index, term }: LogPosition): void {
    if (index <= (this.spans[0]?.after ?? 0)) return;
    if (this.spans.find(({ last }) => last >= index)?.term === term) {
      this.commit(index);
      return;
    }
    // Before 3.4.8, etcd saves the snapshot's commit index first.
    this.truncate(this.committed >= index ? this.previousCommitted : this.committed);
    this.interrupt();
  }

  /** Ends the current run. Call it at damage, which may hide entries that replaced the last ones, and at the end. */
  interrupt(): void {
    const { spans, last, checksums } = this;
    if (spans[0] !== undefined) {
      const { after } = spans[0];
      const terms = spans
        .filter(({ term }, at) => term !== spans[at + 1]?.term)
        .map((span) => ({ index: span.last, term: span.term }));
      this.runs.push({ after, last, committed: Math.max(this.committed, after), terms, checksums, spans });
    }
    this.truncate(0);
  }

  private truncate(last: number): void {
    this.spans = this.spans.filter(({ after }) => after < last);
    const span = this.spans.at(-1);
    if (span !== undefined) span.last = Math.min(span.last, last);
    this.checksums = this.checksums.filter(({ index }) => index <= last);
    this.committed = Math.min(this.committed, last);
    this.previousCommitted = Math.min(this.previousCommitted, last);
  }
}
