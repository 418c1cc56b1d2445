/**
 * Appends entries to a bbolt bucket by replacing its last leaf with a longer one at the end of the file. Nothing is
 * written here: the result describes the bytes that differ from the original.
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
  const { pageBytes, end, offset: metaOffset } = file.meta;
  const last = await file.lastLeaf(bucket);
  const leaf = encodeLeafPage([...last.entries, ...entries], end, pageBytes);
  const pointer = Buffer.alloc(8);
  pointer.writeBigUInt64LE(BigInt(end));

  const meta = Buffer.from(await readAt(metaOffset + pageHeadBytes, boltMetaBytes));
  meta.writeBigUInt64LE(noFreeList, 32);
  meta.writeBigUInt64LE(BigInt(end + leaf.length / pageBytes), 40);
  meta.writeBigUInt64LE(fnv1a(meta.subarray(0, boltMetaBytes - 8)), boltMetaBytes - 8);
  return {
    bytes: end * pageBytes + leaf.length,
    patches: [
      { offset: pageHeadBytes, data: meta },
      { offset: pageBytes + pageHeadBytes, data: meta },
      { offset: last.pointerOffset, data: pointer },
      { offset: end * pageBytes, data: leaf },
    ],
  };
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
