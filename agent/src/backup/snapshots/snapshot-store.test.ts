import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FileError } from '@etcd-agent/platform';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { BackupNode } from '../testing/backup-node.js';
import { createFile, sha256Of, snapshotBytes } from '../testing/data-files.js';
import { SnapshotStore } from './snapshot-store.js';

const about = { name: 'a.snapshot.db', at: '2026-01-01T00:00:00.000Z', origin: 'scheduled' } as const;
const wrong = { kind: 'wrong', reason: 'a key differs' } as const;
let node: BackupNode;
let store: SnapshotStore;

const incoming = (bytes: Buffer) => createFile(join(store.uploadDir, 'part'), bytes);
const disown = () => vi.spyOn(store.layout, 'ownershipOf').mockResolvedValue({ kind: 'uncertain' } as never);

beforeEach(async () => {
  node = new BackupNode();
  store = new SnapshotStore(node.files, node.host.paths.snapshotsDir);
  await store.prepare();
});

test('preparing the store creates private directories, and deletes nothing', async () => {
  for (const path of [store.directory, store.uploadDir]) expect(statSync(path).mode & 0o777).toBe(0o700);
  node.addSnapshot();
  incoming(snapshotBytes());
  const before = node.listFiles();
  await store.prepare();
  expect(node.listFiles()).toEqual(before);
});

test("a snapshot with damaged or missing metadata is reported, unless it is another cluster's", async () => {
  const names = ['a', 'b', 'c'].map((name) => `${name}.snapshot.db`);
  for (const name of names) await store.add(incoming(snapshotBytes()), { ...about, name });
  writeFileSync(join(store.directory, 'a.snapshot.json'), '{"name');
  rmSync(join(store.directory, 'b.snapshot.json'));
  expect(await store.listWithoutMetadata()).toEqual(names.slice(0, 2));
  vi.spyOn(store.layout, 'ownershipOf').mockResolvedValue({ kind: 'foreign' });
  expect(await store.listWithoutMetadata()).toEqual([]);
});

describe('adding a snapshot', () => {
  test.each([
    ['another SHA-256', snapshotBytes(1), sha256Of(snapshotBytes(2)), undefined],
    ['a wrong embedded checksum', snapshotBytes(1).fill(1, 0, 1), undefined, undefined],
    ['a wrong digest from the caller', snapshotBytes(1), undefined, { sha256: '', bytes: 1, seal: 'wrong' }],
  ] as const)('refuses a file with %s, and leaves it in place', async (_, bytes, sha256, digest) => {
    await expect(store.add(incoming(bytes), about, sha256, digest)).rejects.toMatchObject({
      kind: 'refused',
    });
    expect(node.listFiles()).toEqual([expect.stringMatching(/part$/)]);
  });

  test('never overwrites other contents, but reuses the name of a missing file', async () => {
    const first = await store.add(incoming(snapshotBytes(1)), about);
    await expect(store.add(incoming(snapshotBytes(2)), about)).rejects.toThrow('other contents');
    expect(await store.list()).toEqual([first]);
    expect(sha256Of(readFileSync(store.pathOf(about)))).toBe(first.sha256);
    rmSync(store.pathOf(about));
    await store.add(incoming(snapshotBytes(2)), about);
    expect(await store.list()).toMatchObject([{ sha256: sha256Of(snapshotBytes(2)), verified: null }]);
  });

  test('does not inherit the mark of a deleted file with the same name', async () => {
    const snapshot = await store.add(incoming(snapshotBytes()), about);
    writeFileSync(store.pathOf(snapshot), 'altered');
    expect(await store.isIntact(snapshot)).toBe(false);
    rmSync(store.pathOf(snapshot));
    await store.add(incoming(snapshotBytes()), about);
    expect([await store.isIntact(snapshot), await store.listDefective()]).toEqual([true, []]);
  });

  test.each(['writeAtomic', 'move'] as const)(
    'lists nothing and keeps the file if %s fails',
    async (method) => {
      node.files[method] = () => Promise.reject(new Error('ENOSPC'));
      const file = incoming(snapshotBytes());
      await expect(store.add(file, about)).rejects.toThrow('ENOSPC');
      expect([await store.list(), existsSync(file)]).toEqual([[], true]);
    },
  );
});

describe('a failed verification', () => {
  test.each([
    ['keeps a scheduled snapshot', 'scheduled', true, true],
    ["keeps another owner's received copy", 'received', false, true],
    ["deletes this node's received copy", 'received', true, false],
  ] as const)('%s', async (_, origin, isOwn, isKept) => {
    const snapshot = node.addSnapshot({ origin });
    if (!isOwn) disown();
    writeFileSync(store.pathOf(snapshot), 'altered');
    await expect(store.verifyStored(snapshot)).rejects.toMatchObject({ kind: 'refused' });
    expect(existsSync(store.pathOf(snapshot))).toBe(isKept);
    expect((await store.markOf(snapshot))?.kind).toBe(isKept ? 'altered' : undefined);
  });

  test.each([new FileError('read', 'file', 'EMFILE', 'EMFILE'), new Error('aborted')])(
    'neither marks nor deletes a snapshot after %s',
    async (error) => {
      const snapshot = node.addSnapshot({ origin: 'received' });
      vi.spyOn(store, 'verify').mockRejectedValue(error);
      await expect(store.verifyStored(snapshot)).rejects.toBe(error);
      expect(await store.listUnmarked()).toEqual([snapshot]);
    },
  );

  test('marks a snapshot that the disk cannot read', async () => {
    const snapshot = node.addSnapshot();
    vi.spyOn(store, 'verify').mockRejectedValue(new FileError('read', 'file', 'EIO', 'EIO'));
    expect(await store.isIntact(snapshot)).toBe(false);
    expect(await store.listDefective()).toMatchObject([{ name: snapshot.name, verified: null }]);
  });
});

describe('removing a snapshot', () => {
  test('deletes its files and no others', async () => {
    node.addSnapshot();
    const before = node.listFiles();
    await store.remove(await store.markDefective(node.addSnapshot(), wrong));
    expect(node.listFiles()).toEqual(before);
  });

  test('does nothing unless this node owns it', async () => {
    const snapshot = node.addSnapshot();
    const before = node.listFiles();
    disown();
    await store.remove(snapshot);
    expect(node.listFiles()).toEqual(before);
  });

  test('keeps its metadata and mark if the file cannot be deleted', async () => {
    const snapshot = await store.markDefective(node.addSnapshot(), wrong);
    const { remove } = node.files;
    node.files.remove = (path) => (path.endsWith('.db') ? Promise.reject(new Error('EBUSY')) : remove(path));
    await expect(store.remove(snapshot)).rejects.toThrow('EBUSY');
    expect(await store.listDefective()).toMatchObject([{ name: snapshot.name }]);
  });
});
