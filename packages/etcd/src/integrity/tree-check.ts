/** Checks the invariants that bbolt maintains in every tree, whatever it stores. A violation throws {@link BoltError}. */

import type { BoltBucket, BoltFile } from '../disk/bolt.js';
import { type BoltEntry, BoltError, type Page, pageFlags, roundedUint64, viewOf } from '../disk/bolt-page.js';

export class TimeLimitError extends Error {}

/** The unit in which a file system loses writes. */
export const blockBytes = 4096;
const zeros = new Uint8Array(blockBytes);
const pagesPerClockRead = 256;

export class TreeCheck {
  /** At most one, because any warning has the same consequence. */
  readonly warnings: string[] = [];
  /** One bit for each page that a checked tree uses. */
  private used = new Uint8Array();
  private pagesRead = 0;

  constructor(
    private readonly file: BoltFile,
    private readonly isLate: () => boolean,
  ) {}

  /** Checks the pages of a bucket, and passes its entries to `visit` in key order. */
  check(bucket: BoltBucket, visit: (entry: BoltEntry, page: Page) => void): Promise<void> {
    let previous: Uint8Array | undefined;
    let leafDepth: number | undefined;
    return this.file.forEachPage(bucket, (page, depth, keyInParent) => {
      this.requireTime();
      this.markUsed(page);
      if (keyInParent !== undefined && compareKeys(keyInParent, page.keyAt(0)) !== 0)
        throw new BoltError(`${page.name} does not begin with the key that its parent lists`);
      if (!page.isLeaf) return;
      leafDepth ??= depth;
      if (depth !== leafDepth) throw new BoltError(`${page.name} is at the wrong level of its tree`);
      for (let at = 0; at < page.count; at++) {
        const entry = page.entry(at);
        if (previous !== undefined && compareKeys(previous, entry.key) >= 0)
          throw new BoltError(`the keys in ${page.name} are out of order`);
        previous = entry.key;
        visit(entry, page);
        if (at === page.count - 1) this.checkLaterBlocks(page, entry);
      }
    });
  }

  /** Searches the pages that belong to none of the checked trees. */
  findFreePage(matches: (page: Page) => boolean): Promise<Page | undefined> {
    return this.file.findFreePage((id) => {
      this.requireTime();
      return this.isUsed(id);
    }, matches);
  }

  private checkLaterBlocks(page: Page, last: BoltEntry): void {
    const sign = staleBlockSign(page, last, this.file.meta.pageBytes);
    if (sign === 'padding') throw new BoltError(`${page.name} ends with data from another page`);
    // A client could store a value that resembles a page header, so this rule only warns.
    if (sign === 'header') this.warnings[0] ??= `a value in ${page.name} appears to contain an earlier page`;
  }

  private markUsed({ id, bytes }: Page): void {
    if (id === 'inline') return;
    const end = id + bytes.length / this.file.meta.pageBytes;
    // The size follows the pages that exist, because the meta page could claim any number.
    if (end > this.used.length * 8) {
      const larger = new Uint8Array(Math.ceil(end / 4));
      larger.set(this.used);
      this.used = larger;
    }
    for (let each = id; each < end; each++) {
      if (this.isUsed(each)) throw new BoltError(`page ${each} is referenced twice`);
      this.used[each >>> 3]! |= 1 << (each & 7);
    }
  }

  private isUsed(id: number): boolean {
    return ((this.used[id >>> 3] ?? 0) & (1 << (id & 7))) !== 0;
  }

  private requireTime(): void {
    if (this.pagesRead % pagesPerClockRead === 0 && this.isLate()) throw new TimeLimitError();
    this.pagesRead += 1;
  }
}

/** Only the first block of a leaf has a header, so the others can be stale without breaking the tree. */
export function staleBlockSign(
  { bytes, offset, id }: Page,
  last: BoltEntry,
  pageBytes: number,
): 'padding' | 'header' | undefined {
  const end = last.valueOffset + last.value.length - offset;
  if (id === 'inline' || end <= blockBytes) return undefined;
  // bbolt writes each page from a zeroed buffer.
  const padding = bytes.subarray(end, Math.ceil(end / blockBytes) * blockBytes);
  if (Buffer.compare(padding, zeros.subarray(0, padding.length)) !== 0) return 'padding';
  const view = viewOf(bytes);
  for (let from = pageBytes; from < end; from += pageBytes) {
    const flags = view.getUint16(from + 8, true);
    const isTreePage = flags === pageFlags.leaf || flags === pageFlags.branch;
    if (isTreePage && roundedUint64(view, from) === id + from / pageBytes) return 'header';
  }
  return undefined;
}

/** Faster than `Buffer.compare` for keys of a few bytes. */
function compareKeys(left: Uint8Array, right: Uint8Array): number {
  const length = Math.min(left.length, right.length);
  for (let at = 0; at < length; at++) if (left[at] !== right[at]) return left[at]! - right[at]!;
  return left.length - right.length;
}
