import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BackupNode } from '../testing/backup-node.js';
import { testSnapshotDirectory } from './test-directory.js';

const watch = { including: <T>(_: unknown, act: () => Promise<T>) => act() };

test('the test of a new directory creates nothing', async () => {
  const { host, directory } = new BackupNode();
  expect(await testSnapshotDirectory(host, watch, join(directory, 'new'))).toEqual({
    isReadableByOthers: false,
  });
  expect(readdirSync(directory)).toEqual([]);
});

test.each([
  ['makeDirectory', 'create a directory'],
  ['writeAtomic', 'write and sync a file'],
  ['move', 'create a hard link'],
  ['readHead', 'read a file back'],
] as const)('a failure of %s is named', async (method, operation) => {
  const { host, files, directory } = new BackupNode();
  files[method] = () => Promise.reject<never>(new Error('not supported'));
  await expect(testSnapshotDirectory(host, watch, directory)).rejects.toThrow(
    `cannot ${operation} in ${directory}: not supported`,
  );
  expect(readdirSync(directory)).toEqual([]);
});
