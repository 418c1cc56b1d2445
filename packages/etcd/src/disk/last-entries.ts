/** Follows a WAL's records, and keeps the entries that identify the end of its log. */
import type { RaftEntry } from './wal-entries.js';

export class LastEntries {
  /** The last committed entry with data, the last committed entry, and all later ones, in index order. */
  entries: RaftEntry[] = [];
  private commit = 0;

  /** An entry replaces all entries at or above its index. */
  append(entry: RaftEntry): void {
    while ((this.entries.at(-1)?.index ?? -1) >= entry.index) this.entries.pop();
    this.entries.push(entry);
  }

  /** Before 3.4.8, etcd saves the commit index of a received snapshot ahead of the snapshot's record. */
  noteCommit(index: number): void {
    if (index > (this.entries.at(-1)?.index ?? 0)) this.entries = [];
    this.commit = index;
  }

  /** A snapshot from the leader replaces the log, whose last entries may never have been committed. */
  noteSnapshot(index: number, term: number): void {
    if (index >= this.commit && !this.entries.some((each) => each.index === index && each.term === term))
      this.entries = [];
  }

  /** Drops the earlier entries, and copies the data that is a view of `chunk`, so that the caller can reuse it. */
  detachFrom(chunk: Uint8Array): void {
    const lastWrite = this.entries.findLast(({ index, data }) => index <= this.commit && data.length > 0);
    this.entries = this.entries
      .filter((entry) => entry === lastWrite || entry.index >= this.commit)
      .map((entry) =>
        entry.data.buffer === chunk.buffer ? { ...entry, data: new Uint8Array(entry.data) } : entry,
      );
  }
}
