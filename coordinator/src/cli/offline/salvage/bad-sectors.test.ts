import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { boltFile, checkDatabase, type ReadAt } from '@etcd-agent/etcd';
import { FileError, withFileReader } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { copyReadablePages, skippingBadSectors } from './bad-sectors.js';

function failingAt(bytes: Buffer, badOffset: number, code = 'EIO'): ReadAt {
  return async (offset, length) => {
    if (offset <= badOffset && badOffset < offset + length) throw new FileError('read', 'db', code, code);
    return bytes.subarray(offset, offset + length);
  };
}

async function copyOf(bytes: Buffer, badOffset: number): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'bad-sectors-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'db');
  expect(await copyReadablePages(failingAt(bytes, badOffset), bytes.length, path)).toBe(4096);
  return path;
}

function databaseWithLargeValue(pageBytes: number): Buffer {
  const values = new Map([['large', Buffer.alloc(200_000, 'value')]]);
  const buckets = new Map([
    ['key', new Map()],
    ['meta', new Map()],
    ['other', values],
  ]);
  return Buffer.from(boltFile(buckets, { pageBytes, perPage: 64, inlineMax: 0 }));
}

test('a bad sector costs one block, which does not look like the unwritten end of a WAL', async () => {
  const read = skippingBadSectors(failingAt(Buffer.alloc(10_000, 1), 5_000), 10_000);
  expect(await read(100, 50_000)).toEqual(Buffer.alloc(10_000, 1).fill(0xff, 4096, 8192).subarray(100));
});

test('a permission error is not damage', async () => {
  await expect(skippingBadSectors(failingAt(Buffer.alloc(10), 0, 'EACCES'), 10)(0, 10)).rejects.toThrow(
    'EACCES',
  );
});

test.each([4096, 65_536])(
  'a bad sector inside a value makes a copy with %i-byte pages damaged',
  async (pageBytes) => {
    const bytes = databaseWithLargeValue(pageBytes);
    const copy = await copyOf(bytes, bytes.indexOf('value') + 100_000);
    expect((await withFileReader(copy, checkDatabase)).kind).toBe('damaged');
  },
);

test('a bad sector in unused space leaves the copy sound', async () => {
  const used = databaseWithLargeValue(4096);
  const copy = await copyOf(Buffer.concat([used, Buffer.alloc(8192)]), used.length);
  expect(used.equals(readFileSync(copy).subarray(0, used.length))).toBe(true);
  expect((await withFileReader(copy, checkDatabase)).kind).toBe('sound');
});
