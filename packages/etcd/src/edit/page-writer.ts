/** Writes a new bbolt file, one bucket after another. It keeps one page per level of the tree in memory. */

import { boltFormatVersion, boltMagic, boltMetaBytes, fnv1a } from '../disk/bolt.js';
import { pageElementBytes, pageFlags, pageHeadBytes } from '../disk/bolt-page.js';
import {
  bucketEntry,
  encodeBucketList,
  encodeLeafPage,
  type NewBoltEntry,
  noFreeList,
} from './append-entries.js';

export type WriteAt = (offset: number, bytes: Uint8Array) => void;

interface Child {
  readonly key: Uint8Array;
  readonly id: number;
}

/** This many revisions fit into a branch of 4 KiB. */
const childrenPerBranch = 100;
/** bbolt panics if it rebalances a branch with fewer. */
const entriesMin = 2;
/** etcd and its restore tool expect these to exist. */
export const requiredBuckets = ['alarm', 'cluster', 'key', 'lease', 'members', 'members_removed', 'meta'];

/** Returns a database that etcd has never written to. */
export function emptyDatabase(): Uint8Array {
  const pageBytes = 4096;
  const written: Uint8Array[] = [];
  const pages = new PageWriter(pageBytes, (offset, bytes) => {
    written[offset / pageBytes] = bytes;
  });
  for (const name of requiredBuckets) pages.finishBucket(name);
  pages.finish();
  return Buffer.concat(written);
}

export class PageWriter {
  /** The two meta pages come first. */
  private end = 2;
  private readonly entries: NewBoltEntry[] = [];
  private bytes = pageHeadBytes;
  /** The pages that have no parent yet, starting with the leaves. */
  private levels: Child[][] = [];
  private readonly buckets: NewBoltEntry[] = [];

  constructor(
    private readonly pageBytes: number,
    private readonly writeAt: WriteAt,
    private readonly leafBytes = pageBytes,
  ) {}

  /** The keys of a bucket must be added in ascending order. */
  add({ key, value }: NewBoltEntry): void {
    const bytes = pageElementBytes + key.length + value.length;
    const capacity = Math.max(this.leafBytes, Math.ceil(this.bytes / this.pageBytes) * this.pageBytes);
    if (this.entries.length >= entriesMin && this.bytes + bytes > capacity) this.writeLeaf();
    // Copying releases the source's page.
    this.entries.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
    this.bytes += bytes;
  }

  /** Stores the entries that were added since the previous bucket. */
  finishBucket(name: string): void {
    this.writeLeaf();
    let root = 0;
    for (const [level, children] of this.levels.entries()) {
      if (children.length > 1) this.writeBranch(level + 1, children);
      else root = children[0]!.id;
    }
    this.levels = [];
    this.buckets.push(bucketEntry(name, root));
  }

  /** Writes the list of buckets and the meta pages. */
  finish(): void {
    const root = this.write(encodeBucketList(this.buckets, this.end, this.pageBytes));
    for (const id of [0, 1]) this.writeAt(id * this.pageBytes, this.metaPage(id, root));
  }

  private metaPage(id: number, root: number): Uint8Array {
    const page = Buffer.alloc(this.pageBytes);
    page.writeBigUInt64LE(BigInt(id), 0);
    page.writeUInt16LE(pageFlags.meta, 8);
    const meta = page.subarray(pageHeadBytes, pageHeadBytes + boltMetaBytes);
    meta.writeUInt32LE(boltMagic, 0);
    meta.writeUInt32LE(boltFormatVersion, 4);
    meta.writeUInt32LE(this.pageBytes, 8);
    meta.writeBigUInt64LE(BigInt(root), 16);
    meta.writeBigUInt64LE(noFreeList, 32);
    meta.writeBigUInt64LE(BigInt(this.end), 40);
    // The transaction ID, whose parity selects the meta page.
    meta.writeBigUInt64LE(BigInt(id), 48);
    meta.writeBigUInt64LE(fnv1a(meta.subarray(0, -8)), boltMetaBytes - 8);
    return page;
  }

  private writeLeaf(): void {
    const entries = this.entries.splice(0);
    this.bytes = pageHeadBytes;
    const id = this.write(encodeLeafPage(entries, this.end, this.pageBytes));
    this.addChild(0, { key: entries[0]?.key ?? new Uint8Array(), id });
  }

  private writeBranch(level: number, children: readonly Child[]): void {
    // A branch element has the key's position and length, like a leaf element without its flags, and then the child.
    const keys = children.map(({ key }) => ({ key, value: new Uint8Array() }));
    const page = encodeLeafPage(keys, this.end, this.pageBytes);
    page.writeUInt16LE(pageFlags.branch, 8);
    for (const [index, { id }] of children.entries()) {
      const element = pageHeadBytes + index * pageElementBytes;
      page.copyWithin(element, element + 4, element + 12);
      page.writeBigUInt64LE(BigInt(id), element + 8);
    }
    this.addChild(level, { key: children[0]!.key, id: this.write(page) });
  }

  private addChild(level: number, child: Child): void {
    const children = this.levels[level] ?? [];
    this.levels[level] = children;
    children.push(child);
    if (children.length === childrenPerBranch + entriesMin)
      this.writeBranch(level + 1, children.splice(0, childrenPerBranch));
  }

  private write(page: Uint8Array): number {
    const id = this.end;
    this.writeAt(id * this.pageBytes, page);
    this.end += page.length / this.pageBytes;
    return id;
  }
}
