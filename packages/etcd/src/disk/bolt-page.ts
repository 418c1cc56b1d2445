/** Decodes one branch or leaf page of a bbolt file. bolt.ts finds and reads the pages. */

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

export const pageHeadBytes = 16;
export const pageElementBytes = 16;
export const pageFlags = { branch: 1, leaf: 2, meta: 4 } as const;

/** A branch or leaf page. */
export class Page {
  readonly count: number;
  readonly isLeaf: boolean;
  private readonly view: DataView;

  constructor(
    readonly bytes: Uint8Array,
    readonly offset: number,
    readonly id: number | 'inline',
    isRoot: boolean,
  ) {
    if (bytes.length < pageHeadBytes) throw new BoltError(`${this.name} is truncated`);
    this.view = viewOf(bytes);
    const kind = this.view.getUint16(8, true);
    this.count = this.view.getUint16(10, true);
    if (kind !== pageFlags.leaf && kind !== pageFlags.branch)
      throw new BoltError(`${this.name} is not a branch or leaf page`);
    this.isLeaf = kind === pageFlags.leaf;
    // Every page must have at least one entry, except the root leaf of an empty bucket.
    if (this.count === 0 && !(isRoot && this.isLeaf)) throw new BoltError(`${this.name} is empty`);
    if (pageHeadBytes + this.count * pageElementBytes > bytes.length)
      throw new BoltError(`${this.name} has an invalid entry count of ${this.count}`);
  }

  get name(): string {
    return this.id === 'inline' ? 'an inline bucket' : `page ${this.id}`;
  }

  private isBucket(at: number): boolean {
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

  keyAt(at: number): Uint8Array {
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

export function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

export function uint64(view: DataView, at: number): bigint {
  return view.getBigUint64(at, true);
}

/** Reads a 64-bit page ID as a number. Throws if the ID is not a safe integer, since that indicates corruption. */
export function number(view: DataView, at: number): number {
  const value = roundedUint64(view, at);
  if (value > Number.MAX_SAFE_INTEGER) throw new BoltError(`invalid page ID ${uint64(view, at)}`);
  return value;
}

/** Exact up to 2^53, and much faster than a bigint. */
export function roundedUint64(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
}
