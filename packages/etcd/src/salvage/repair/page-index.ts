/** Classifies every page of a damaged file, whether or not a tree refers to it. It takes 29 bytes of memory per page. */

import { BoltFile, pageSizes, type ReadAt } from '../../disk/bolt.js';
import { type Page, pageHeadBytes, roundedUint64, viewOf } from '../../disk/bolt-page.js';
import { isRevisionKey, revisionOf } from '../../integrity/record-check.js';
import { decodeLatin1 } from '../../keys/key-text.js';
import { ifDamaged } from '../if-damaged.js';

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
  /** The leaves by their first revision, and for each the highest revision that it or an earlier one has. */
  private sorted: { readonly ids: Uint32Array; readonly reach: Float64Array } | undefined;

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

  /** Returns the leaves that span any of these revisions, by their first revision. */
  leavesBetween(first: number, last: number): Uint32Array {
    this.sorted ??= this.sortLeaves();
    const { ids, reach } = this.sorted;
    const start = firstMatch(ids.length, (at) => reach[at]! >= first);
    const end = firstMatch(ids.length, (at) => this.first[ids[at]!]! > last);
    return ids.subarray(start, end).filter((id) => this.last[id]! >= first);
  }

  private sortLeaves(): NonNullable<PageIndex['sorted']> {
    const ids = new Uint32Array(this.isLeaf.length)
      .map((_, id) => id)
      .filter((id) => this.isLeaf[id] === 1)
      .sort((a, b) => this.first[a]! - this.first[b]!);
    const reach = new Float64Array(ids.length);
    for (let at = 0; at < ids.length; at++) reach[at] = Math.max(reach[at - 1] ?? 0, this.last[ids[at]!]!);
    return { ids, reach };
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
    // The later blocks of a leaf can be lost.
    let at = page.count - 1;
    while (!isRevisionKey(page.keyAt(at))) at -= 1;
    this.last[id] = Math.max(first, revisionOf(page.keyAt(at)));
    this.highestRevision = Math.max(this.highestRevision, this.last[id]);
  }
}

/** A binary search. `matches` must be false up to some position, and true from there on. */
function firstMatch(length: number, matches: (at: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (matches(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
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
