/** Identifies raft entries, so that two members can check that their logs agree. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import {
  MalformedDataError,
  mayBeClientWrite,
  type RaftEntry,
  WalEntryReader,
  walSegmentsFrom,
} from '@etcd-agent/etcd';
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

/**
 * Returns a unique entry after which the log has no client write. Another log with that entry therefore has all writes.
 * Returns undefined unless the WAL can be read up to `lastIndex`.
 */
export async function sampleLastWrite(
  files: Files,
  dataDir: string,
  lastIndex: number,
): Promise<LogSample | undefined> {
  let found: RaftEntry | undefined;
  let readIndex = 0;
  for await (const entries of readFrom(files, dataDir, lastIndex))
    for (const entry of entries) {
      // A snapshot from the leader leaves a gap, whose entries are unknown.
      if (entry.index !== readIndex + 1) found = undefined;
      readIndex = entry.index;
      const isRequest = entry.type === 0 && entry.data.length > 0;
      if (found === undefined ? isRequest : mayBeClientWrite(entry)) found = entry;
    }
  if (found === undefined || readIndex < lastIndex) return undefined;
  return { index: found.index, digest: digestOf(found), hasData: true };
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
