/** Turns the read errors of a failing disk into damage that the surveys recognize. */

import { open } from 'node:fs/promises';
import type { ReadAt } from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';

/** The page cache fails a read in units of this size. */
const blockBytes = 4096;
/** Zeros would look like the unwritten end of a WAL. */
const filler = 0xff;
const copyChunkBytes = 1024 ** 2;
const pageSizes = [4096, 8192, 16_384, 32_768, 65_536];
/** The flags of bbolt's branch, leaf and freelist pages. */
const pageFlags = [0x01, 0x02, 0x10];
const pageHeadBytes = 16;

/** A `.catch` handler that returns undefined for a read error of the disk. */
export function ifBadSector(error: unknown): undefined {
  if (error instanceof FileError && error.damaged) return undefined;
  throw error;
}

/** Fills each unreadable block with invalid bytes, and adds its offset to `badBlocks`. */
export function skippingBadSectors(readAt: ReadAt, fileBytes: number, badBlocks = new Set<number>()): ReadAt {
  return async (offset, length) => {
    const whole = await readAt(offset, length).catch(ifBadSector);
    if (whole !== undefined) return whole;
    const start = offset - (offset % blockBytes);
    const end = Math.min(offset + length, fileBytes);
    const blocks: Uint8Array[] = [];
    for (let at = start; at < end; at += blockBytes) {
      const block = await readAt(at, blockBytes).catch(ifBadSector);
      if (block === undefined) badBlocks.add(at);
      blocks.push(block ?? Buffer.alloc(blockBytes, filler));
    }
    return Buffer.concat(blocks).subarray(offset - start, end - start);
  };
}

/**
 * Copies a database, and returns the number of unreadable bytes. A hole in a value would go unnoticed, so the copy also
 * lacks the header of each page that has one.
 */
export async function copyReadablePages(readAt: ReadAt, fileBytes: number, path: string): Promise<number> {
  const badBlocks = new Set<number>();
  const read = skippingBadSectors(readAt, fileBytes, badBlocks);
  const copy = await open(path, 'wx', 0o600);
  try {
    let page = { start: 0, end: 0 };
    for (let offset = 0; offset < fileBytes; offset += copyChunkBytes) {
      const chunk = Buffer.from(await read(offset, copyChunkBytes));
      await copy.writeFile(chunk);
      for (let at = offset; at + pageHeadBytes <= offset + chunk.length; at += blockBytes) {
        page = pageAt(at, chunk.subarray(at - offset)) ?? page;
        if (badBlocks.has(at) && at < page.end)
          await copy.write(Buffer.alloc(pageHeadBytes), 0, pageHeadBytes, page.start);
      }
    }
  } finally {
    await copy.close();
  }
  return badBlocks.size * blockBytes;
}

/** A page begins with its own number, so it can be recognized even if the file's header is unreadable. */
function pageAt(start: number, head: Buffer): { start: number; end: number } | undefined {
  const pageBytes = start / Number(head.readBigUInt64LE(0));
  if (!pageSizes.includes(pageBytes) || !pageFlags.includes(head.readUInt16LE(8))) return undefined;
  return { start, end: start + (1 + head.readUInt32LE(12)) * pageBytes };
}
