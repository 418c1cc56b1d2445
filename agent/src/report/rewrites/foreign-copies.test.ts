import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FakeNode, readFile } from '../../member/testing/fake-node.js';
import { foreignCopyBytesMax, saveForeignCopy } from './foreign-copies.js';

async function fiveCopies() {
  const node = new FakeNode();
  const directory = node.paths.rewrittenDir;
  let atMs = 0;
  const save = (text: string, path = 'etcd.conf') =>
    saveForeignCopy(node.host.files, directory, {
      path,
      bytes: Buffer.from(text),
      sha256: text.padEnd(64, '0'),
      at: new Date(atMs++),
    });
  for (const text of '54321') await save(text);
  const contents = () =>
    readdirSync(directory)
      .sort()
      .map((name) => readFile(join(directory, name)))
      .join('');
  return { node, directory, save, contents };
}

test('a sixth version replaces only the oldest copy of the same file, and is private', async () => {
  const { directory, save, contents } = await fiveCopies();
  await save('a', 'ca.pem');
  await save('b', 'etcd.conf-extra');
  const copy = await save('a');
  expect(contents()).toBe('ab4321a');
  expect([directory, copy!].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600]);
});

test('a repeated or oversized version displaces no copy', async () => {
  const { save, contents } = await fiveCopies();
  expect(readFile((await save('3'))!)).toBe('3');
  expect(await save('a'.repeat(foreignCopyBytesMax + 1))).toBeUndefined();
  expect(contents()).toBe('54321');
  expect(await save('a'.repeat(foreignCopyBytesMax))).toBeDefined();
});

test('no copy is deleted if the new one cannot be written', async () => {
  const { node, save, contents } = await fiveCopies();
  node.host.files = { ...node.host.files, writeAtomic: () => Promise.reject(new Error('disk full')) };
  await expect(save('6')).rejects.toThrow('disk full');
  expect(contents()).toBe('54321');
});
