/** Finds the newest record in any page of a file. A result that ends before it is incomplete. */

import type { ReadAt } from '../disk/bolt.js';
import { Page } from '../disk/bolt-page.js';
import { ifDamaged } from './if-damaged.js';
import { leafRecords, type TreeRecord } from './repair/leaf-records.js';
import { LogEvidence } from './repair/log-evidence.js';
import { PageIndex } from './repair/page-index.js';
import { type RecordFingerprint, revisionFingerprint } from './sources.js';
import { decodeStoredRecord } from './stored-records.js';

/** Returns undefined unless a record has a higher revision than `known`. */
export async function newestReadableRecord(
  readAt: ReadAt,
  known: number,
): Promise<RecordFingerprint | undefined> {
  const pages = await PageIndex.scan(readAt);
  let newest: RecordFingerprint | undefined;
  const isNewer = (revision: number): boolean => revision > (newest?.revision ?? known);
  const consider = (page: Page | undefined): void => {
    const record =
      page && leafRecords(page, pages.file.meta.pageBytes, new LogEvidence()).findLast(hasSoundRevision);
    if (record !== undefined && isNewer(record.revision))
      newest =
        record.kind === 'put'
          ? decodeStoredRecord(record.entry).fingerprint
          : revisionFingerprint(record.revision);
  };
  for (const id of pages.leavesBetween(known + 1, pages.highestRevision).reverse())
    if (isNewer(pages.last[id]!)) await pages.file.page(id).then(consider).catch(ifDamaged);
  for (const id of pages.bucketLists) await inlineLeaf(pages, id).then(consider).catch(ifDamaged);
  return newest;
}

/** A put repeats its revision in its value. A deletion does not, so it must follow the record before it. */
function hasSoundRevision(
  record: TreeRecord | undefined,
  at: number,
  records: readonly (TreeRecord | undefined)[],
): boolean {
  if (record?.kind !== 'deletion') return record?.kind === 'put';
  return record.revision <= (records[at - 1]?.revision ?? 0) + 1;
}

/** A few small records are stored in the list of buckets. */
async function inlineLeaf(pages: PageIndex, list: number): Promise<Page | undefined> {
  const bucket = await pages.fileAt(list).bucket('key');
  return bucket?.kind === 'inline' ? new Page(bucket.page, bucket.offset, 'inline', false) : undefined;
}
