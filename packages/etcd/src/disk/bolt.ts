/**
 * A read-only bbolt parser that yields buckets and entries in key order. It is used to inspect a stopped member's
 * store, which etcd keeps in a single bbolt file.
 *
 * Pages are read through {@link ReadAt} and are not cached. Reads are not isolated from concurrent
 * writes; use {@link lastTransaction} to detect such writes.
 *
 * A damaged file causes a {@link BoltError}, never an infinite loop. To guarantee this, the parser limits the tree
 * depth and checks that page IDs are below the high-water mark and keys are in ascending order.
 */

import {
  type BoltEntry,
  BoltError,
  number,
  Page,
  pageHeadBytes,
  roundedUint64,
  uint64,
  viewOf,
} from './bolt-page.js';

/** Reads `length` bytes at `offset`. At the end of the file, the result may be shorter or empty. */
export type ReadAt = (offset: number, length: number) => Promise<Uint8Array>;

/** A bucket's tree, stored either in its own pages or inline in its parent's page. */
export type BoltBucket =
  | { readonly kind: 'pages'; readonly root: number }
  | { readonly kind: 'inline'; readonly page: Uint8Array; readonly offset: number };

/** The contents of a meta page. Every file has two meta pages, and the most recent valid one is used. */
interface Meta {
  /** The position of this meta page in the file. */
  readonly offset: number;
  readonly pageBytes: number;
  readonly root: number;
  /** The high-water mark: the ID of the first page that has never been used. */
  readonly end: number;
  readonly transaction: bigint;
}

const bucketHeadBytes = 16;
export const boltMetaBytes = 64;
export const boltMagic = 0xed0cdaed;
export const boltFormatVersion = 2;
/** Maximum tree depth. This is enough for 2^64 keys even with only two keys per page. */
const depthMax = 64;
/**
 * Maximum size of a page, including its overflow pages. In practice, pages are far smaller, because a page that
 * overflows holds a single value and etcd limits requests to a few MiB.
 */
const pageBytesMax = 256 * 1024 * 1024;
/** A scan reads neighboring pages together, up to this size. */
const extentBytesMax = 256 * 1024;
/** Reading this many unneeded pages costs about as much as another read. */
const gapPagesMax = 4;

/** Consecutive pages of the file, starting with the ID `first`. */
interface Extent {
  readonly first: number;
  readonly bytes: Uint8Array;
}

export class BoltFile {
  private constructor(
    private readonly readAt: ReadAt,
    readonly meta: Meta,
  ) {}

  /** Opens a bbolt file. Throws {@link BoltError} if neither meta page is valid. */
  static async open(readAt: ReadAt): Promise<BoltFile> {
    return new BoltFile(readAt, await readMeta(readAt));
  }

  /** Opens a file without its meta pages, which may be invalid or stale. */
  static withLayout(readAt: ReadAt, layout: Pick<Meta, 'pageBytes' | 'root' | 'end'>): BoltFile {
    return new BoltFile(readAt, { ...layout, offset: 0, transaction: 0n });
  }

  /** The file as of its other meta page, if that is valid. An unfinished transaction may have overwritten its pages. */
  async previous(): Promise<BoltFile | undefined> {
    const offset = this.meta.pageBytes - this.meta.offset;
    const meta = metaIn(await this.readAt(offset, pageHeadBytes + boltMetaBytes), offset);
    return meta && new BoltFile(this.readAt, meta);
  }

  /** The root bucket, which contains all other buckets. */
  get root(): BoltBucket {
    return { kind: 'pages', root: this.meta.root };
  }

  /** Looks up a top-level bucket. The name is encoded as latin1. */
  async bucket(name: string): Promise<BoltBucket | undefined> {
    const entry = await this.find(this.root, Buffer.from(name, 'latin1'));
    return entry?.isBucket === true ? decodeBucket(entry) : undefined;
  }

  async get(bucket: BoltBucket, key: string): Promise<Uint8Array | undefined> {
    const entry = await this.find(bucket, Buffer.from(key, 'latin1'));
    return entry === undefined || entry.isBucket ? undefined : entry.value;
  }

  /** Yields all entries in ascending key order. */
  async *entries(bucket: BoltBucket): AsyncGenerator<BoltEntry> {
    let before: Uint8Array | undefined;
    for await (const entry of this.walk(await this.pageOf(bucket), 0)) {
      // This check also stops the traversal if the pages form a cycle.
      if (before !== undefined && Buffer.compare(before, entry.key) >= 0)
        throw new BoltError('keys are out of order');
      before = entry.key;
      yield entry;
    }
  }

  /** Like `entries`, but several times faster, because it does not wait between the entries of a page. */
  forEach(bucket: BoltBucket, visit: (entry: BoltEntry) => void): Promise<void> {
    return this.forEachBeyond(bucket, undefined, 1, (entry) => {
      visit(entry);
      return true;
    });
  }

  /**
   * Visits the entries whose keys are above `key` in ascending order (1), or below it in descending order (-1), while
   * `visit` returns true. Without a key, it starts at the first or last entry.
   */
  async forEachBeyond(
    bucket: BoltBucket,
    key: Uint8Array | undefined,
    direction: 1 | -1,
    visit: (entry: BoltEntry) => boolean,
  ): Promise<void> {
    let sought = key;
    let previous: Uint8Array | undefined;
    let extent: Extent = { first: 0, bytes: new Uint8Array() };
    const cursorIn = (page: Page) => {
      if (sought !== undefined) return { page, at: Math.max(0, page.lastNotAbove(sought)) };
      return { page, at: direction === 1 ? 0 : page.count - 1 };
    };
    const path = [cursorIn(await this.pageOf(bucket))];
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      if (path.length > depthMax) throw tooDeep();
      const { page, at } = top;
      top.at += direction;
      if (at < 0 || at >= page.count) path.pop();
      else if (page.isLeaf) {
        const entry = page.entry(at);
        if (previous !== undefined && Buffer.compare(entry.key, previous) !== direction)
          throw new BoltError('keys are out of order');
        previous = entry.key;
        if (sought !== undefined && Buffer.compare(entry.key, sought) !== direction) continue;
        sought = undefined;
        if (!visit(entry)) return;
      } else {
        const id = page.child(at);
        let child = this.pageIn(extent, id);
        if (child === undefined) {
          extent = await this.readChildren(page, at, direction);
          child = this.pageIn(extent, id) ?? (await this.page(id));
        }
        path.push(cursorIn(child));
      }
    }
  }

  /** Returns the first page for which `matches` is true, among the well-formed branches and leaves that are not in use. */
  async findFreePage(
    isUsed: (id: number) => boolean,
    matches: (page: Page) => boolean,
  ): Promise<Page | undefined> {
    const { pageBytes, end } = this.meta;
    let extent: Extent = { first: 0, bytes: new Uint8Array() };
    for (let id = 2; id < end; id++) {
      if (isUsed(id)) continue;
      if ((id - extent.first + 1) * pageBytes > extent.bytes.length)
        extent = { first: id, bytes: await this.readAt(id * pageBytes, extentBytesMax) };
      if (extent.bytes.length < pageBytes) break;
      if (roundedUint64(viewOf(extent.bytes), (id - extent.first) * pageBytes) !== id) continue;
      try {
        const page = this.pageIn(extent, id) ?? (await this.page(id));
        if (matches(page)) return page;
      } catch (error) {
        if (!(error instanceof BoltError)) throw error;
      }
    }
    return undefined;
  }

  /** The entry with the highest key. */
  async last(bucket: BoltBucket): Promise<BoltEntry | undefined> {
    let page = await this.pageOf(bucket);
    for (let depth = 0; depth < depthMax; depth++) {
      if (page.isLeaf) return page.count === 0 ? undefined : page.entry(page.count - 1);
      page = await this.page(page.child(page.count - 1));
    }
    throw tooDeep();
  }

  /** The last leaf of a top-level bucket, and the position of the page ID that refers to it. */
  async lastLeaf(name: string): Promise<{ entries: BoltEntry[]; pointerOffset: number }> {
    const header = await this.find(this.root, Buffer.from(name, 'latin1'));
    if (header?.isBucket !== true) throw new BoltError(`there is no bucket named ${name}`);
    let pointerOffset = header.valueOffset;
    let page = await this.pageOf(decodeBucket(header));
    for (let depth = 0; !page.isLeaf; depth++) {
      if (depth >= depthMax) throw tooDeep();
      pointerOffset = page.childOffset(page.count - 1);
      page = await this.page(page.child(page.count - 1));
    }
    return { entries: Array.from({ length: page.count }, (_, at) => page.entry(at)), pointerOffset };
  }

  /** Visits the pages of a bucket in key order, each branch before its children. `visit` must throw on a cycle. */
  async forEachPage(
    bucket: BoltBucket,
    visit: (page: Page, depth: number, keyInParent: Uint8Array | undefined) => void,
  ): Promise<void> {
    const visitChildren = async (branch: Page, depth: number): Promise<void> => {
      if (depth >= depthMax) throw tooDeep();
      let extent: Extent = { first: 0, bytes: new Uint8Array() };
      for (let at = 0; at < branch.count; at++) {
        const id = branch.child(at);
        let child = this.pageIn(extent, id);
        if (child === undefined) {
          extent = await this.readChildren(branch, at, 1);
          child = this.pageIn(extent, id) ?? (await this.page(id));
        }
        visit(child, depth, branch.keyAt(at));
        if (!child.isLeaf) await visitChildren(child, depth + 1);
      }
    };
    const top = await this.pageOf(bucket);
    visit(top, 0, undefined);
    if (!top.isLeaf) await visitChildren(top, 1);
  }

  private async find(bucket: BoltBucket, key: Uint8Array): Promise<BoltEntry | undefined> {
    let page = await this.pageOf(bucket);
    for (let depth = 0; depth < depthMax; depth++) {
      const at = page.lastNotAbove(key);
      if (page.isLeaf) {
        const entry = at < 0 ? undefined : page.entry(at);
        return entry !== undefined && Buffer.compare(entry.key, key) === 0 ? entry : undefined;
      }
      page = await this.page(page.child(Math.max(at, 0)));
    }
    throw tooDeep();
  }

  private async *walk(page: Page, depth: number): AsyncGenerator<BoltEntry> {
    if (depth >= depthMax) throw tooDeep();
    for (let at = 0; at < page.count; at++) {
      if (page.isLeaf) yield page.entry(at);
      else yield* this.walk(await this.page(page.child(at)), depth + 1);
    }
  }

  private async pageOf(bucket: BoltBucket): Promise<Page> {
    if (bucket.kind === 'inline') return new Page(bucket.page, bucket.offset, 'inline', true);
    return this.page(bucket.root, true);
  }

  /** Throws {@link BoltError} unless a branch or leaf page begins at this ID. */
  async page(id: number, isRoot = false): Promise<Page> {
    const { pageBytes } = this.meta;
    this.requireInRange(id);
    let bytes = await readAll(this.readAt, id * pageBytes, pageBytes);
    const length = this.pageLength(id, bytes, 0);
    if (length > pageBytes) bytes = await readAll(this.readAt, id * pageBytes, length);
    return new Page(bytes, id * pageBytes, id, isRoot);
  }

  /** Reads a child of a branch together with the next ones, as long as they are close to each other in the file. */
  private async readChildren(branch: Page, from: number, direction: 1 | -1): Promise<Extent> {
    const { pageBytes } = this.meta;
    let first = branch.child(from);
    let last = first;
    this.requireInRange(first);
    for (let at = from + direction; at >= 0 && at < branch.count; at += direction) {
      const id = branch.child(at);
      const pages = Math.max(last, id) - Math.min(first, id) + 1;
      if (id < first - gapPagesMax || id > last + gapPagesMax || pages * pageBytes > extentBytesMax) break;
      first = Math.min(first, id);
      last = Math.max(last, id);
    }
    // The last child may have overflow pages.
    const pages = last - first + (last > first ? gapPagesMax : 1);
    return { first, bytes: await this.readAt(first * pageBytes, pages * pageBytes) };
  }

  /** Returns undefined unless the extent has the whole page. */
  private pageIn({ first, bytes }: Extent, id: number): Page | undefined {
    const { pageBytes } = this.meta;
    const from = (id - first) * pageBytes;
    if (from < 0 || from + pageBytes > bytes.length) return undefined;
    this.requireInRange(id);
    const end = from + this.pageLength(id, bytes, from);
    return end > bytes.length ? undefined : new Page(bytes.subarray(from, end), id * pageBytes, id, false);
  }

  private requireInRange(id: number): void {
    const { end } = this.meta;
    if (id < 2 || id >= end) throw new BoltError(`page ${id} is out of range (the file has ${end} pages)`);
  }

  /** Validates the page header at `from`. Returns the page's length in bytes, including its overflow pages. */
  private pageLength(id: number, bytes: Uint8Array, from: number): number {
    const { pageBytes, end } = this.meta;
    const view = viewOf(bytes);
    if (roundedUint64(view, from) !== id)
      throw new BoltError(`page ${id} has the wrong page ID in its header`);
    const overflow = view.getUint32(from + 12, true);
    const length = (1 + overflow) * pageBytes;
    if (id + overflow >= end || length > pageBytesMax)
      throw new BoltError(`page ${id} has an invalid length of ${length} bytes`);
    return length;
  }
}

/** Returns the ID of the last committed transaction, in decimal. Compare two results to detect a write to the file. */
export async function lastTransaction(readAt: ReadAt): Promise<string> {
  return String((await readMeta(readAt)).transaction);
}

/** Decodes a nested bucket from its entry in the parent bucket. */
export function decodeBucket({ value, valueOffset }: BoltEntry): BoltBucket {
  if (value.length < bucketHeadBytes) throw new BoltError('a bucket header is truncated');
  const root = number(viewOf(value), 0);
  if (root !== 0) return { kind: 'pages', root };
  return { kind: 'inline', page: value.subarray(bucketHeadBytes), offset: valueOffset + bucketHeadBytes };
}

/**
 * Reads the most recent valid meta page. The offset of the second meta page is the page size, which varies by platform
 * and is recorded in the first meta page. If the first is invalid, every supported page size is tried.
 */
async function readMeta(readAt: ReadAt): Promise<Meta> {
  const first = metaIn(await readAt(0, pageHeadBytes + boltMetaBytes), 0);
  const sizes = first === undefined ? pageSizes : [first.pageBytes];
  let newest = first;
  for (const size of sizes) {
    const other = metaIn(await readAt(size, pageHeadBytes + boltMetaBytes), size);
    if (other === undefined || other.pageBytes !== size) continue;
    if (newest === undefined || other.transaction > newest.transaction) newest = other;
  }
  if (newest === undefined) throw new BoltError('both meta pages are invalid');
  return newest;
}

/** Returns the database size that counts toward etcd's quota. The file is larger, because bbolt preallocates space. */
export async function allocatedBytes(readAt: ReadAt): Promise<number> {
  const { end, pageBytes } = await readMeta(readAt);
  return end * pageBytes;
}

/** Candidate page sizes, from 1 KiB to 64 KiB. */
export const pageSizes = [1, 2, 4, 8, 16, 32, 64].map((kib) => kib * 1024);

function metaIn(bytes: Uint8Array, offset: number): Meta | undefined {
  if (bytes.length < pageHeadBytes + boltMetaBytes) return undefined;
  const view = viewOf(bytes.subarray(pageHeadBytes));
  if (view.getUint32(0, true) !== boltMagic || view.getUint32(4, true) !== boltFormatVersion)
    return undefined;
  if (
    view.getBigUint64(boltMetaBytes - 8, true) !==
    fnv1a(bytes.subarray(pageHeadBytes, pageHeadBytes + boltMetaBytes - 8))
  )
    return undefined;
  const pageBytes = view.getUint32(8, true);
  if (!pageSizes.includes(pageBytes)) return undefined;
  return { offset, pageBytes, root: number(view, 16), end: number(view, 40), transaction: uint64(view, 48) };
}

/** Computes the 64-bit FNV-1a hash, which bbolt uses as the checksum of a meta page. */
export function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

async function readAll(readAt: ReadAt, offset: number, length: number): Promise<Uint8Array> {
  const bytes = await readAt(offset, length);
  if (bytes.length < length) throw new BoltError(`the file is truncated before byte ${offset + length}`);
  return bytes;
}

function tooDeep(): BoltError {
  return new BoltError(`a database B+tree is more than ${depthMax} levels deep`);
}
