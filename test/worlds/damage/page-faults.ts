/** Finds and damages the pages of a sound etcd database, without the parser under test. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

interface RawPage {
  readonly offset: number;
  /** A view into the file. */
  readonly bytes: Buffer;
  /** Empty for the list of buckets. */
  readonly bucket: string;
}

/** Lists each branch before its children, in key order. */
export function pagesInUse(file: Buffer): RawPage[] {
  const pageBytes = file.readUInt32LE(24);
  const meta = file.readBigUInt64LE(64) > file.readBigUInt64LE(pageBytes + 64) ? 0 : pageBytes;
  const pages: RawPage[] = [];
  function visit(id: number, bucket: string): void {
    const offset = id * pageBytes;
    const bytes = file.subarray(offset, offset + (1 + file.readUInt32LE(offset + 12)) * pageBytes);
    pages.push({ offset, bytes, bucket });
    for (let element = 16; element <= 16 * bytes.readUInt16LE(10); element += 16) {
      if (bytes.readUInt16LE(8) === 1) visit(bytes.readUInt32LE(element + 8), bucket);
      else if (bucket === '') {
        const key = element + bytes.readUInt32LE(element + 4);
        const value = key + bytes.readUInt32LE(element + 8);
        if (bytes.readUInt32LE(value) !== 0)
          visit(bytes.readUInt32LE(value), bytes.toString('latin1', key, value));
      }
    }
  }
  visit(file.readUInt32LE(meta + 32), '');
  return pages;
}

export const keyPages = (file: Buffer): RawPage[] =>
  pagesInUse(file).filter(({ bucket }) => bucket === 'key');

/** The root is first. */
export const branchPages = (file: Buffer): RawPage[] =>
  keyPages(file).filter(({ bytes }) => bytes.readUInt16LE(8) === 1);

/** The target keeps its page ID, as a stale page would. */
function copyPage(source: RawPage, target: RawPage): void {
  source.bytes.copy(target.bytes, 8, 8);
}

/** Each fault changes the buffer. The `key` bucket must have several leaves. */
export const pageFaults = {
  /** etcd starts, and serves only the newest keys. */
  staleTop: (file: Buffer): void => copyPage(keyPages(file).at(-1)!, keyPages(file)[0]!),
  /** etcd panics at each start (etcd#15498). */
  bucketListInLeaf: (file: Buffer): void => copyPage(pagesInUse(file)[0]!, keyPages(file).at(-1)!),
  /** As in etcd#11949. */
  zeroedLeaf: (file: Buffer): void => void keyPages(file).at(-2)!.bytes.fill(0),
};

/** Returns the damaged content. etcd must be stopped or suspended. */
export function damageDatabase(dataDir: string, fault: keyof typeof pageFaults): Buffer {
  const path = join(dataDir, 'member', 'snap', 'db');
  const file = readFileSync(path);
  pageFaults[fault](file);
  writeFileSync(path, file, { flag: 'r+' });
  return file;
}
