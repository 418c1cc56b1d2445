import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { sha256OfFile } from './large-file.js';
import { createUnnamedFile, openForReading, statFile, streamFile } from './unnamed-file.js';

async function fileWith(bytes: Buffer) {
  const directory = mkdtempSync(join(tmpdir(), 'unnamed-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = await createUnnamedFile(directory);
  onTestFinished(file.close);
  await file.append(bytes);
  expect(readdirSync(directory)).toEqual([]);
  return file;
}

test('an unnamed file has no directory entry, and concurrent readers each get all of it', async () => {
  const bytes = randomBytes(2_500_000);
  const { path } = await fileWith(bytes);
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  expect(await Promise.all([sha256OfFile(path), sha256OfFile(path)])).toEqual([sha256, sha256]);
  expect((await buffer(streamFile(path))).equals(bytes)).toBe(true);
  expect(await buffer(streamFile(path, { end: 3 }))).toEqual(bytes.subarray(0, 4));
  expect(await statFile(path)).toMatchObject({ size: bytes.length, nlink: 0 });
});

test('a closed unnamed file is freed once its last reader closes', async () => {
  const file = await fileWith(Buffer.from('secret'));
  const reader = await openForReading(file.path);
  const read = () => reader.read(Buffer.alloc(10), 0, 10, 0);
  await file.close();
  await expect(openForReading(file.path)).rejects.toMatchObject({ code: 'ENOENT' });
  expect(await read()).toMatchObject({ bytesRead: 6 });
  await reader.close();
  await expect(read()).rejects.toMatchObject({ code: 'EBADF' });
});
