/** Classifies every page of a damaged file, whether or not a tree refers to it. It takes 17 bytes of memory per page. */

import { BoltFile, pageSizes, type ReadAt } from '../../disk/bolt.js';
import { type Page, pageHeadBytes, roundedUint64, viewOf } from '../../disk/bolt-page.js';
import { isRevisionKey, revisionOf } from '../../integrity/record-check.js';
import { decodeLatin1 } from '../../keys/key-text.js';
import { ifDamaged } from '../survey-database.js';

/** A longer page has a damaged length, because etcd limits a request to a few MiB. */
const readBytesMax = 64 * 1024 ** 2;
const sampledPages = 512;
const bucketListsMax = 1024;
const firstBucket = 'alarm';

export class PageIndex {
  /** By page ID, the first and the last revision that a page of the `key` bucket lists. Other pages have 0. */
  readonly first: Float64Array;
  readonly last: Float64Array;
  readonly isLeaf: Uint8Array;
  /** The branches of the `key` bucket. */
  readonly branches: number[] = [];
  /** The pages that may be a list of buckets. */
  readonly bucketLists: number[] = [];
  lowestRevision = Number.POSITIVE_INFINITY;
  highestRevision = 0;

  /** @param committedLists the pages that the valid meta pages refer to, newest first */
  private constructor(
    private readonly readAt: ReadAt,
    readonly file: BoltFile,
    readonly committedLists: readonly number[],
  ) {
    this.first = new Float64Array(file.meta.end);
    this.last = new Float64Array(file.meta.end);
    this.isLeaf = new Uint8Array(file.meta.end);
  }

  static async scan(source: ReadAt): Promise<PageIndex> {
    const readAt: ReadAt = async (offset, length) =>
      length > readBytesMax ? new Uint8Array() : source(offset, length);
    const current = await BoltFile.open(readAt).catch(ifDamaged);
    const previous = await current?.previous().catch(ifDamaged);
    const pageBytes = current?.meta.pageBytes ?? (await detectPageSize(readAt));
    const end = await countPages(readAt, pageBytes);
    const committedLists = [current, previous].flatMap((each) => each?.meta.root ?? []);
    const file = BoltFile.withLayout(readAt, { pageBytes, end, root: 0 });
    const index = new PageIndex(readAt, file, committedLists);
    await file.findFreePage(
      () => false,
      (page) => {
        index.add(page);
        return false;
      },
    );
    return index;
  }

  /** Returns the file as of the transaction that wrote this list of buckets. */
  fileAt(root: number): BoltFile {
    return BoltFile.withLayout(this.readAt, { ...this.file.meta, root });
  }

  /** Returns the pages that begin with this revision, the one that reaches furthest first. */
  startingAt(revision: number): number[] {
    const ids: number[] = [];
    for (let id = this.first.indexOf(revision); id > 0; id = this.first.indexOf(revision, id + 1))
      ids.push(id);
    return ids.sort((a, b) => this.last[b]! - this.last[a]!);
  }

  private add(page: Page): void {
    const id = Number(page.id);
    const key = page.keyAt(0);
    if (!isRevisionKey(key)) {
      const isList = key.length === firstBucket.length && decodeLatin1(key) === firstBucket;
      if (isList && this.bucketLists.length < bucketListsMax) this.bucketLists.push(id);
      return;
    }
    const first = revisionOf(key);
    this.first[id] = first;
    this.last[id] = first;
    this.lowestRevision = Math.min(this.lowestRevision, first);
    if (page.isLeaf) this.isLeaf[id] = 1;
    else this.branches.push(id);
    const lastKey = page.keyAt(page.count - 1);
    if (isRevisionKey(lastKey)) this.last[id] = Math.max(first, revisionOf(lastKey));
    this.highestRevision = Math.max(this.highestRevision, this.last[id]);
  }
}

/** A page begins with its ID, which matches its offset only for the right size. */
async function detectPageSize(readAt: ReadAt): Promise<number> {
  let best = { pageBytes: 4096, matches: 0 };
  for (const pageBytes of pageSizes) {
    const end = await countPages(readAt, pageBytes);
    let matches = 0;
    for (let id = 2; id < end; id += Math.ceil(end / sampledPages))
      if (roundedUint64(viewOf(await readAt(id * pageBytes, pageHeadBytes)), 0) === id) matches += 1;
    if (matches > best.matches) best = { pageBytes, matches };
  }
  return best.pageBytes;
}

async function countPages(readAt: ReadAt, pageBytes: number): Promise<number> {
  let count = 0;
  for (let step = 2 ** 26; step >= 1; step /= 2)
    if ((await readAt((count + step) * pageBytes - 1, 1)).length > 0) count += step;
  return count;
}
