/** Identifies raft entries, so that two members can check that their logs agree. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { MalformedDataError, type RaftEntry, WalEntryReader, walSegmentsFrom } from '@etcd-agent/etcd';
import { FileError, type Files } from '@etcd-agent/platform';
import { walFiles } from './wal-files.js';

export interface LogSample {
  readonly index: number;
  readonly digest: string;
  /** A new leader's entry is empty, and can therefore be identical in two different logs. */
  readonly hasData: boolean;
}

/** Returns null if the WAL is unreadable or does not have the entry. */
export async function logEntryDigest(files: Files, dataDir: string, index: number): Promise<string | null> {
  for await (const entries of readFrom(files, dataDir, index)) {
    const entry = entries.find((each) => each.index >= index);
    if (entry !== undefined) return entry.index === index ? digestOf(entry) : null;
  }
  return null;
}

/** Returns the last entry with data, the last committed entry and the last committed one with data, newest first. */
export function sampleLogEnd(entries: readonly RaftEntry[], commit: number): LogSample[] {
  const criteria: readonly ((entry: RaftEntry) => boolean)[] = [
    ({ index, data }) => index > commit && data.length > 0,
    ({ index }) => index === commit,
    ({ index, data }) => index <= commit && data.length > 0,
  ];
  const found = criteria.map((matches) => entries.findLast(matches));
  return [...new Set(found)].flatMap((entry) =>
    entry === undefined
      ? []
      : { index: entry.index, digest: digestOf(entry), hasData: entry.data.length > 0 },
  );
}

/** Begins with the segment that contains `index`, includes uncommitted entries, and ends early at any damage. */
async function* readFrom(files: Files, dataDir: string, index: number): AsyncGenerator<readonly RaftEntry[]> {
  const wal = walFiles(join(dataDir, 'member', 'wal'), files);
  try {
    const [first] = walSegmentsFrom(await wal.segments(), String(index - 1));
    if (first === undefined) return;
    const reader = new WalEntryReader(wal, first);
    yield* reader.read();
    yield reader.uncommitted;
  } catch (error) {
    if (!(error instanceof FileError || error instanceof MalformedDataError)) throw error;
  }
}

/** The term alone would not identify the entry, because a reverted member can vote twice in one term. */
function digestOf({ term, data }: RaftEntry): string {
  return createHash('sha256').update(`${term} `).update(data).digest('hex');
}
