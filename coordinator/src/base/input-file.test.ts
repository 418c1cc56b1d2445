import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readInputFile, readInputText } from './input-file.js';

test.each([
  [process.execPath, 'larger than 4'],
  ['/dev/zero', 'larger than 4'],
  ['/nonexistent', 'ENOENT'],
  ['/', 'EISDIR'],
])('%s is rejected with the reason', async (path, reason) => {
  await expect(readInputFile(path, (why) => new Error(why), 4 * 1024)).rejects.toThrow(reason);
});

async function textOf(bytes: Buffer): Promise<string> {
  const directory = await mkdtempDisposable(join(tmpdir(), 'input-'));
  const path = join(directory.path, 'file');
  await writeFile(path, bytes);
  return readInputText(path, (why) => new Error(why)).finally(directory.remove);
}

test('a text file may have a byte order mark, be UTF-16, or have a comment in Latin-1', async () => {
  expect(await textOf(Buffer.from('\ufeffkey'))).toBe('key');
  expect(await textOf(Buffer.from('\ufeffkey', 'utf16le'))).toBe('key');
  expect(await textOf(Buffer.from('key # Müller', 'latin1'))).toMatch(/^key # M/);
});

test('a file that is not text is rejected with the cause', async () => {
  await expect(textOf(Buffer.from('key', 'utf16le'))).rejects.toThrow('binary or not UTF-8');
});
