/**
 * A read-only bbolt parser that yields buckets and entries in key order. It is used to inspect a stopped member's
 * store, which etcd keeps in a single bbolt file.
 *
 * Pages are read one at a time through {@link ReadAt} and are not cached. Reads are not isolated from concurrent
 * writes; use {@link lastTransaction} to detect such writes.
 *
 * A damaged file causes a {@link BoltError}, never an infinite loop. To guarantee this, the parser limits the tree
 * depth and checks that page IDs are below the high-water mark and keys are in ascending order.
 */

/** Reads `length` bytes at `offset`. At the end of the file, the result may be shorter or empty. */
export type ReadAt = (offset: number, length: number) => Promise<Uint8Array>;

/** Thrown if the file is corrupt or is not a bbolt file. The message says where the problem was found. */
export class BoltError extends Error {
  override readonly name = 'BoltError';
}

/** An entry in a bucket. The key and value are views into the page and must not be modified. */
export interface BoltEntry {
  readonly key: Uint8Array;
  /** The entry's value, or the bucket header if the entry is a nested bucket. */
  readonly value: Uint8Array;
  /** The position of the value in the file. */
  readonly valueOffset: number;
  readonly isBucket: boolean;
}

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

export const pageHeadBytes = 16;
export const pageElementBytes = 16;
const bucketHeadBytes = 16;
export const boltMetaBytes = 64;
const magic = 0xed0cdaed;
const formatVersion = 2;
export const pageFlags = { branch: 1, leaf: 2, meta: 4 } as const;
/** Maximum tree depth. This is enough for 2^64 keys even with only two keys per page. */
const depthMax = 64;
/**
 * Maximum size of a page, including its overflow pages. In practice, pages are far smaller, because a page that
 * overflows holds a single value and etcd limits requests to a few MiB.
 */
const pageBytesMax = 256 * 1024 * 1024;

export class BoltFile {
  private constructor(
    private readonly readAt: ReadAt,
    readonly meta: Meta,
  ) {}

  /** Opens a bbolt file. Throws {@link BoltError} if neither meta page is valid. */
  static async open(readAt: ReadAt): Promise<BoltFile> {
    return new BoltFile(readAt, await readMeta(readAt));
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
  async forEach(bucket: BoltBucket, visit: (entry: BoltEntry) => void): Promise<void> {
    let previous: Uint8Array | undefined;
    const path = [{ page: await this.pageOf(bucket), at: 0 }];
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      if (path.length > depthMax) throw tooDeep();
      const { page, at } = top;
      top.at += 1;
      if (at >= page.count) path.pop();
      else if (page.isLeaf) {
        const entry = page.entry(at);
        if (previous !== undefined && Buffer.compare(previous, entry.key) >= 0)
          throw new BoltError('keys are out of order');
        previous = entry.key;
        visit(entry);
      } else path.push({ page: await this.page(page.child(at)), at: 0 });
    }
  }

  /** Yields the entries whose keys are above `key` in ascending order (1), or below it in descending order (-1). */
  async *entriesBeyond(bucket: BoltBucket, key: Uint8Array, direction: 1 | -1): AsyncGenerator<BoltEntry> {
    const cursorIn = (page: Page) => ({ page, at: Math.max(0, page.lastNotAbove(key)) });
    const path = [cursorIn(await this.pageOf(bucket))];
    let previous: Uint8Array | undefined;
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
        if (Buffer.compare(entry.key, key) === direction) yield entry;
      } else path.push(cursorIn(await this.page(page.child(at))));
    }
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

  /**
   * Validates every page of every bucket. Throws {@link BoltError} on the first invalid page. Calls `isLate` before
   * each page and stops early if it returns true.
   */
  async check(isLate: () => boolean): Promise<'whole' | 'late'> {
    const read = new Uint8Array(Math.ceil(this.meta.end / 8));
    const roots = new Set([this.meta.root]);
    for (const waiting = [this.meta.root]; waiting.length > 0; ) {
      if (isLate()) return 'late';
      const id = waiting.pop()!;
      const page = await this.page(id, roots.delete(id));
      for (let at = id; at < id + page.length / this.meta.pageBytes; at++) {
        const bit = 1 << (at & 7);
        if ((read[at >>> 3]! & bit) !== 0) throw new BoltError(`page ${at} is referenced twice`);
        read[at >>> 3]! |= bit;
      }
      page.check();
      if (page.isLeaf) for (const root of rootsIn(page)) waiting.push(root) && roots.add(root);
      // Push in reverse so that pages are read in key order, which is roughly file order.
      else for (let at = page.count - 1; at >= 0; at--) waiting.push(page.child(at));
    }
    return 'whole';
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
    if (bucket.kind === 'inline') return new Page(bucket.page, bucket.offset, 'an inline bucket', true);
    return this.page(bucket.root, true);
  }

  private async page(id: number, isRoot = false): Promise<Page> {
    const { pageBytes, end } = this.meta;
    if (id < 2 || id >= end) throw new BoltError(`page ${id} is out of range (the file has ${end} pages)`);
    let bytes = await readAll(this.readAt, id * pageBytes, pageBytes);
    const head = viewOf(bytes);
    if (uint64(head, 0) !== BigInt(id)) throw new BoltError(`page ${id} has the wrong page ID in its header`);
    const overflow = head.getUint32(12, true);
    const length = (1 + overflow) * pageBytes;
    if (id + overflow >= end || length > pageBytesMax)
      throw new BoltError(`page ${id} has an invalid length of ${length} bytes`);
    if (overflow > 0) bytes = await readAll(this.readAt, id * pageBytes, length);
    return new Page(bytes, id * pageBytes, `page ${id}`, isRoot);
  }
}

/** Returns the ID of the last committed transaction, in decimal. Compare two results to detect a write to the file. */
export async function lastTransaction(readAt: ReadAt): Promise<string> {
  return String((await readMeta(readAt)).transaction);
}

/** Reads every page. Throws {@link BoltError} if one is invalid. */
export async function checkBoltPages(readAt: ReadAt): Promise<void> {
  await (await BoltFile.open(readAt)).check(() => false);
}

/** Decodes a nested bucket from its entry in the parent bucket. */
export function decodeBucket({ value, valueOffset }: BoltEntry): BoltBucket {
  if (value.length < bucketHeadBytes) throw new BoltError('a bucket header is truncated');
  const root = number(viewOf(value), 0);
  if (root !== 0) return { kind: 'pages', root };
  return { kind: 'inline', page: value.subarray(bucketHeadBytes), offset: valueOffset + bucketHeadBytes };
}

/**
 * Returns the root page IDs of the buckets in a leaf page, so that the caller can validate those buckets. Inline
 * buckets have no root page, so this function validates them itself.
 */
function rootsIn(page: Page): number[] {
  const roots: number[] = [];
  for (let at = 0; at < page.count; at++) {
    if (!page.isBucket(at)) continue;
    const bucket = decodeBucket(page.entry(at));
    if (bucket.kind === 'pages') roots.push(bucket.root);
    else new Page(bucket.page, bucket.offset, 'an inline bucket', true).check();
  }
  return roots;
}

/** A branch or leaf page. */
class Page {
  readonly count: number;
  readonly isLeaf: boolean;
  private readonly view: DataView;

  constructor(
    private readonly bytes: Uint8Array,
    private readonly offset: number,
    private readonly name: string,
    isRoot: boolean,
  ) {
    if (bytes.length < pageHeadBytes) throw new BoltError(`${name} is truncated`);
    this.view = viewOf(bytes);
    const kind = this.view.getUint16(8, true);
    this.count = this.view.getUint16(10, true);
    if (kind !== pageFlags.leaf && kind !== pageFlags.branch)
      throw new BoltError(`${name} is not a branch or leaf page`);
    this.isLeaf = kind === pageFlags.leaf;
    // Every page must have at least one entry, except the root leaf of an empty bucket.
    if (this.count === 0 && !(isRoot && this.isLeaf)) throw new BoltError(`${name} is empty`);
    if (pageHeadBytes + this.count * pageElementBytes > bytes.length)
      throw new BoltError(`${name} has an invalid entry count of ${this.count}`);
  }

  get length(): number {
    return this.bytes.length;
  }

  /** Throws {@link BoltError} if an entry extends past the page or the keys are out of order. */
  check(): void {
    let before: Uint8Array | undefined;
    for (let at = 0; at < this.count; at++) {
      const key = this.isLeaf ? this.entry(at).key : this.keyAt(at);
      if (before !== undefined && Buffer.compare(before, key) >= 0)
        throw new BoltError(`the keys in ${this.name} are out of order`);
      before = key;
    }
  }

  isBucket(at: number): boolean {
    return (this.view.getUint32(pageHeadBytes + at * pageElementBytes, true) & 1) === 1;
  }

  entry(at: number): BoltEntry {
    const element = pageHeadBytes + at * pageElementBytes;
    const from = element + this.view.getUint32(element + 4, true);
    const key = this.view.getUint32(element + 8, true);
    const value = this.view.getUint32(element + 12, true);
    return {
      key: this.part(from, key),
      value: this.part(from + key, value),
      valueOffset: this.offset + from + key,
      isBucket: this.isBucket(at),
    };
  }

  /** Returns the child page ID of a branch element. */
  child(at: number): number {
    return number(this.view, pageHeadBytes + at * pageElementBytes + 8);
  }

  /** Returns the position of that ID in the file. */
  childOffset(at: number): number {
    return this.offset + pageHeadBytes + at * pageElementBytes + 8;
  }

  /** Returns the index of the last element whose key is at most `key`, or -1 if there is none. */
  lastNotAbove(key: Uint8Array): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (Buffer.compare(this.keyAt(middle), key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  private keyAt(at: number): Uint8Array {
    const element = pageHeadBytes + at * pageElementBytes;
    if (this.isLeaf) return this.entry(at).key;
    return this.part(element + this.view.getUint32(element, true), this.view.getUint32(element + 4, true));
  }

  private part(from: number, length: number): Uint8Array {
    if (from + length > this.bytes.length)
      throw new BoltError(`an entry extends past the end of ${this.name}`);
    return this.bytes.subarray(from, from + length);
  }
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
const pageSizes = [1, 2, 4, 8, 16, 32, 64].map((kib) => kib * 1024);

function metaIn(bytes: Uint8Array, offset: number): Meta | undefined {
  if (bytes.length < pageHeadBytes + boltMetaBytes) return undefined;
  const view = viewOf(bytes.subarray(pageHeadBytes));
  if (view.getUint32(0, true) !== magic || view.getUint32(4, true) !== formatVersion) return undefined;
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

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

function uint64(view: DataView, at: number): bigint {
  return view.getBigUint64(at, true);
}

/** Reads a 64-bit page ID as a number. Throws if the ID is not a safe integer, since that indicates corruption. */
function number(view: DataView, at: number): number {
  const value = uint64(view, at);
  if (value > BigInt(Number.MAX_SAFE_INTEGER)) throw new BoltError(`invalid page ID ${value}`);
  return Number(value);
}

function tooDeep(): BoltError {
  return new BoltError(`a database B+tree is more than ${depthMax} levels deep`);
}
