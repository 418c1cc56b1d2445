/** Identifies a committed raft entry, so that two members can check that their logs agree. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { MalformedDataError, WalEntryReader, walSegmentsFrom } from '@etcd-agent/etcd';
import { FileError, type Files } from '@etcd-agent/platform';
import { walFiles } from './wal-files.js';

/**
 * Returns null if the WAL is unreadable or does not have the entry as committed. The term alone would not identify the
 * entry, because a reverted member can vote twice in one term.
 */
export async function committedEntryDigest(
  files: Files,
  dataDir: string,
  index: number,
): Promise<string | null> {
  const wal = walFiles(join(dataDir, 'member', 'wal'), files);
  try {
    const [first] = walSegmentsFrom(await wal.segments(), String(index - 1));
    if (first === undefined) return null;
    for await (const entries of new WalEntryReader(wal, first).read()) {
      const entry = entries.find((each) => each.index >= index);
      if (entry === undefined) continue;
      if (entry.index > index) return null;
      return createHash('sha256').update(`${entry.term} `).update(entry.data).digest('hex');
    }
  } catch (error) {
    if (!(error instanceof FileError || error instanceof MalformedDataError)) throw error;
  }
  return null;
}
