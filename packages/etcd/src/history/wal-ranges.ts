/** Reads selected raft entries from the WAL, which can have gigabytes between two listed changes. */
import { type RaftEntry, WalEntryReader, type WalFiles } from '../disk/wal-entries.js';
import type { IndexRange } from './segment-names.js';

/** Passes at least the needed entries to `take`, some of them more than once, and skips the files without any. */
export async function readWalRanges(
  files: WalFiles,
  needs: (range: IndexRange) => boolean,
  take: (entry: RaftEntry) => void,
): Promise<void> {
  const names = await files.segments();
  for (const [at, name] of names.entries()) {
    const next = names[at + 1];
    const last = next === undefined ? Number.POSITIVE_INFINITY : firstIndexOf(next) - 1;
    const needsAfter = (after: number) => after < last && needs({ after, last });
    if (needsAfter(firstIndexOf(name) - 1))
      await readWhile(new WalEntryReader(files, name), needsAfter, take);
  }
}

/** The reader continues into the next file, which may commit or replace the last entries of this one. */
async function readWhile(
  reader: WalEntryReader,
  needsAfter: (index: number) => boolean,
  take: (entry: RaftEntry) => void,
): Promise<void> {
  for await (const entries of reader.read()) {
    for (const entry of entries) take(entry);
    if (!needsAfter(entries.at(-1)!.index)) return;
  }
  for (const entry of reader.uncommitted) take(entry);
}

/** A file is named `SEQUENCE-INDEX.wal`, with 16 hexadecimal digits each. */
export function firstIndexOf(name: string): number {
  return Number.parseInt(name.slice(17, 33), 16);
}
