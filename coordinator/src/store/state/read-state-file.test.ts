import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readStateFile } from './read-state-file.js';

const dir = mkdtempSync(join(tmpdir(), 'state-file-'));
afterAll(() => rmSync(dir, { recursive: true }));

function fileOf(length: number): string {
  const path = join(dir, `file-${length}`);
  writeFileSync(path, 'x'.repeat(length));
  return path;
}

test.each([0, 100, 1_000_000])('a file of %i bytes is read in full', async (length) => {
  expect((await readStateFile(fileOf(length)))?.length).toBe(length);
});

test('a missing file is undefined, even if its parent is not a directory', async () => {
  expect(await readStateFile(join(dir, 'missing'))).toBeUndefined();
  expect(await readStateFile(join(fileOf(1), 'missing'))).toBeUndefined();
});

test('a directory and an oversized file are errors', async () => {
  await expect(readStateFile(dir)).rejects.toMatchObject({ name: 'FileError', code: 'EISDIR' });
  await expect(readStateFile(fileOf(17_000_000))).rejects.toMatchObject({ name: 'FileError', code: 'EFBIG' });
});
