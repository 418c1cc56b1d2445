/**
 * Changes bbolt buckets by adding leaves at the end of the file. Nothing is written here: the result describes the bytes
 * that differ from the original.
 */
import { BoltFile, boltMetaBytes, fnv1a, type ReadAt } from '../disk/bolt.js';
import { type BoltEntry, BoltError, pageElementBytes, pageFlags, pageHeadBytes } from '../disk/bolt-page.js';

export type NewBoltEntry = Pick<BoltEntry, 'key' | 'value'>;

interface Patch {
  readonly offset: number;
  readonly data: Uint8Array;
}

/** A file that has the content of another one, except for the patches. */
export interface BoltOverlay {
  readonly bytes: number;
  readonly patches: readonly Patch[];
}

/** bbolt stores a page's entry count in 16 bits, and reserves the highest value. */
const entriesMax = 0xfffe;
/** Makes bbolt find the free pages, including the replaced leaf, by a scan. etcd itself saves no free list. */
export const noFreeList = 2n ** 64n - 1n;

/** The keys of `entries` must be in ascending order, and above every key in the bucket. */
export async function appendBoltEntries(
  readAt: ReadAt,
  bucket: string,
  entries: readonly NewBoltEntry[],
): Promise<BoltOverlay> {
  const file = await BoltFile.open(readAt);
  const { pageBytes, end, root } = file.meta;
  const last = await file.lastLeaf(bucket);
  const leaf = encodeLeafPage([...last.entries, ...entries], end, pageBytes);
  const pointer = Buffer.alloc(8);
  pointer.writeBigUInt64LE(BigInt(end));
  const { bytes, patches } = await appendPages(readAt, file, leaf, root);
  return { bytes, patches: [...patches, { offset: last.pointerOffset, data: pointer }] };
}

/** Replaces or creates top-level buckets. The keys of each must be in ascending order. */
export async function replaceBoltBuckets(
  readAt: ReadAt,
  replaced: ReadonlyMap<string, readonly NewBoltEntry[]>,
): Promise<BoltOverlay> {
  const file = await BoltFile.open(readAt);
  const { pageBytes } = file.meta;
  const buckets: NewBoltEntry[] = [];
  for await (const { key, value } of file.entries(file.root))
    if (!replaced.has(Buffer.from(key).toString('latin1'))) buckets.push({ key, value });
  const leaves: Buffer[] = [];
  let id = file.meta.end;
  for (const [name, entries] of replaced) {
    const leaf = encodeLeafPage(entries, id, pageBytes);
    leaves.push(leaf);
    buckets.push(bucketEntry(name, id));
    id += leaf.length / pageBytes;
  }
  return appendPages(readAt, file, Buffer.concat([...leaves, encodeBucketList(buckets, id, pageBytes)]), id);
}

async function appendPages(
  readAt: ReadAt,
  file: BoltFile,
  pages: Buffer,
  root: number,
): Promise<BoltOverlay> {
  const { pageBytes, end, offset: metaOffset } = file.meta;
  const meta = Buffer.from(await readAt(metaOffset + pageHeadBytes, boltMetaBytes));
  meta.writeBigUInt64LE(BigInt(root), 16);
  meta.writeBigUInt64LE(noFreeList, 32);
  meta.writeBigUInt64LE(BigInt(end + pages.length / pageBytes), 40);
  meta.writeBigUInt64LE(fnv1a(meta.subarray(0, boltMetaBytes - 8)), boltMetaBytes - 8);
  return {
    bytes: end * pageBytes + pages.length,
    patches: [
      { offset: pageHeadBytes, data: meta },
      { offset: pageBytes + pageHeadBytes, data: meta },
      { offset: end * pageBytes, data: pages },
    ],
  };
}

/** The entry of the root bucket for a bucket whose top page is `root`. */
export function bucketEntry(name: string, root: number): NewBoltEntry {
  const header = Buffer.alloc(16);
  header.writeBigUInt64LE(BigInt(root));
  return { key: Buffer.from(name, 'latin1'), value: header };
}

/** Encodes the root bucket, in which every entry has the flag of a bucket. */
export function encodeBucketList(buckets: readonly NewBoltEntry[], id: number, pageBytes: number): Buffer {
  const sorted = buckets.toSorted((a, b) => Buffer.compare(a.key, b.key));
  const list = encodeLeafPage(sorted, id, pageBytes);
  for (const index of sorted.keys()) list.writeUInt32LE(1, pageHeadBytes + index * pageElementBytes);
  return list;
}

/** Reads the original file as if the overlay had been written to it. */
export function withOverlay(
  readAt: ReadAt,
  { bytes, patches }: BoltOverlay,
): (offset: number, length: number) => Promise<Buffer> {
  return async (offset, length) => {
    const result = Buffer.alloc(Math.max(Math.min(length, bytes - offset), 0));
    result.set(await readAt(offset, result.length));
    for (const patch of patches) {
      const from = Math.max(offset, patch.offset);
      const to = Math.min(offset + result.length, patch.offset + patch.data.length);
      if (from < to) result.set(patch.data.subarray(from - patch.offset, to - patch.offset), from - offset);
    }
    return result;
  };
}

/** The leaf may span several pages. bbolt splits it when it next writes to it. */
export function encodeLeafPage(entries: readonly NewBoltEntry[], id: number, pageBytes: number): Buffer {
  if (entries.length > entriesMax) throw new BoltError(`cannot add ${entries.length} entries to one page`);
  let dataOffset = pageHeadBytes + entries.length * pageElementBytes;
  const usedBytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, dataOffset);
  const pages = Math.ceil(usedBytes / pageBytes);
  const leaf = Buffer.alloc(pages * pageBytes);
  leaf.writeBigUInt64LE(BigInt(id), 0);
  leaf.writeUInt16LE(pageFlags.leaf, 8);
  leaf.writeUInt16LE(entries.length, 10);
  leaf.writeUInt32LE(pages - 1, 12);
  for (const [index, { key, value }] of entries.entries()) {
    const element = pageHeadBytes + index * pageElementBytes;
    leaf.writeUInt32LE(dataOffset - element, element + 4);
    leaf.writeUInt32LE(key.length, element + 8);
    leaf.writeUInt32LE(value.length, element + 12);
    leaf.set(key, dataOffset);
    leaf.set(value, dataOffset + key.length);
    dataOffset += key.length + value.length;
  }
  return leaf;
}
