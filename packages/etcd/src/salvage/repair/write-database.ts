/** Writes the records and buckets that a repair has selected. */

import type { PageWriter } from '../../edit/page-writer.js';
import { RecordCheck } from '../../integrity/record-check.js';
import { encodeMessage } from '../../protobuf.js';
import type { Bucket } from './bucket-lists.js';
import { revisionKeyBytes, type TreeRecord } from './leaf-records.js';
import type { KeyReview } from './review-keys.js';

interface RepairedContent extends KeyReview {
  readonly records: AsyncIterable<readonly TreeRecord[]>;
  readonly buckets: ReadonlyMap<string, Bucket>;
  readonly index: number;
  readonly compacted: number;
}

/** Sorts a placeholder after the real records of its revision. */
const placeholderPosition = 2 ** 32;

/** Returns warnings if the written records show that others are missing. */
export async function writeDatabase(pages: PageWriter, content: RepairedContent): Promise<string[]> {
  const warning = await writeRecords(pages, content);
  for (const [name, stored] of content.buckets) {
    const bucket = name === 'meta' ? updatedMeta(stored, content) : stored;
    for (const [key, value] of [...bucket].sort(([a], [b]) => (a < b ? -1 : 1)))
      pages.add({ key: Buffer.from(key, 'latin1'), value });
    pages.finishBucket(name);
  }
  pages.finish();
  return warning === undefined ? [] : [warning];
}

async function writeRecords(pages: PageWriter, content: RepairedContent): Promise<string | undefined> {
  const check = new RecordCheck(content.compacted);
  let next = 0;
  const addPlaceholdersBefore = (limit: number): void => {
    for (; (content.placeholders[next]?.revision ?? limit) < limit; next++) {
      const { key, revision } = content.placeholders[next]!;
      const value = encodeMessage(Buffer.from(key, 'latin1'), BigInt(revision), BigInt(revision), 1n);
      pages.add({ key: revisionKey(revision, placeholderPosition + next), value });
    }
  };
  for await (const leaf of content.records)
    for (const { key, revision, entry, page } of leaf) {
      addPlaceholdersBefore(revision);
      if (content.outdated.has(key)) continue;
      check.add(entry, page);
      pages.add(entry);
    }
  addPlaceholdersBefore(Number.POSITIVE_INFINITY);
  pages.finishBucket('key');
  return check.describeOrphan();
}

/** The next compaction removes any records that this one has left. */
function updatedMeta(stored: Bucket, { index, compacted }: RepairedContent): Bucket {
  const meta = new Map(stored).set('consistent_index', revisionKey(index, 0).subarray(0, 8));
  if (compacted > 0)
    for (const name of ['scheduledCompactRev', 'finishedCompactRev'])
      meta.set(name, revisionKey(compacted, 0));
  return meta;
}

function revisionKey(revision: number, position: number): Uint8Array {
  const key = Buffer.alloc(revisionKeyBytes, '_');
  key.writeBigUInt64BE(BigInt(revision), 0);
  key.writeBigUInt64BE(BigInt(position), 9);
  return key;
}
