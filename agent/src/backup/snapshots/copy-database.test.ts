import { statSync } from 'node:fs';
import { expect, test } from 'vitest';
import { databasePath } from '../../member/data/read-database.js';
import { BackupNode } from '../testing/backup-node.js';
import { createFile, databaseBytes, sha256Of, snapshotBytes } from '../testing/data-files.js';
import { copyDatabase } from './copy-database.js';
import { SnapshotStore } from './snapshot-store.js';

/** etcd commits a transaction during each of the first `commits` copies. */
function setUp(commits: number) {
  const node = new BackupNode();
  const path = createFile(databasePath(node.dataDir), databaseBytes());
  const { readRange } = node.files;
  let version = 0;
  node.files.readRange = async (file, offset, length) => {
    const bytes = await readRange(file, offset, length);
    if (length >= 1024 ** 2 && version < commits) createFile(path, databaseBytes(++version));
    return bytes;
  };
  const store = new SnapshotStore(node.files, node.host.paths.snapshotsDir);
  return { node, path, copy: () => copyDatabase(node.host, store, node.dataDir) };
}

test('a database that changes during the copy is copied again, and stored once', async () => {
  const { copy } = setUp(1);
  const snapshot = await copy();
  expect(snapshot).toMatchObject({ sha256: sha256Of(snapshotBytes(1)), origin: 'received' });
  expect(await copy()).toEqual(snapshot);
});

test('a database of several chunks is copied completely', async () => {
  const { path, copy } = setUp(0);
  createFile(path, Buffer.concat([databaseBytes(), Buffer.alloc(1024 ** 2)]));
  expect((await copy()).bytes).toBe(statSync(path).size + 32);
});

test('a database that keeps changing or is damaged leaves no snapshot', async () => {
  const { node, copy } = setUp(5);
  await expect(copy()).rejects.toMatchObject({ kind: 'busy' });
  node.verdict = { kind: 'damaged', reason: 'page 3' };
  await expect(copy()).rejects.toThrow('is damaged');
  expect(node.listFiles()).toEqual(['data/member/snap/db']);
});

test('a bad block in the copy is not blamed on the database, and leaves no snapshot', async () => {
  const { node, copy } = setUp(0);
  node.verdict = { kind: 'damaged', reason: 'EIO', hasBadBlock: true };
  await expect(copy()).rejects.toThrow(/^cannot read .*database\.part.*: EIO/);
  expect(node.listFiles()).toEqual(['data/member/snap/db']);
});
