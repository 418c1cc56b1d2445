import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { findRestoreTool } from '../../member/binary/restore-tool.js';
import { trackSyncs } from '../../member/testing/track-syncs.js';
import { BackupNode, testedContent } from '../testing/backup-node.js';
import { createFile, sha256Of, snapshotBytes } from '../testing/data-files.js';
import * as restoring from './restore-snapshot.js';
import { type RestoreDataDirRequest, Snapshots } from './snapshots.js';
import * as testing from './test-restore.js';

async function setUp() {
  const node = new BackupNode();
  const snapshots = new Snapshots(node.host);
  vi.spyOn(testing, 'testRestore').mockResolvedValue(testedContent);
  const upload = async (sha256: string, attachment: Buffer) => {
    const { received } = await snapshots.beginUpload({ sha256, bytes: attachment.length });
    if (received === 0) await snapshots.receivePiece({ sha256, offset: 0, attachment });
  };
  return { node, snapshots, store: await snapshots.store(), upload };
}

test('a request can delete a received or partial copy, but never a scheduled snapshot', async () => {
  const { node, snapshots, store, upload } = await setUp();
  const scheduled = node.addSnapshot();
  const received = node.addSnapshot({ origin: 'received' });
  await upload('abc', Buffer.of(1));
  expect(await snapshots.forget(scheduled.sha256)).toEqual({ removed: false });
  expect(await snapshots.forget(received.sha256)).toEqual({ removed: true });
  expect(await snapshots.forget('abc')).toEqual({ removed: false });
  expect([await store.list(), readdirSync(store.uploadDir)]).toEqual([[scheduled], []]);
});

test("other requests cannot touch a task's files, which are removed even if it fails", async () => {
  const { node, snapshots, store, upload } = await setUp();
  const { sha256 } = node.addSnapshot({ origin: 'received' });
  const task = snapshots.withWorkDirectory('replaying', { bytes: 0 }, async () => {
    const file = createFile(join(store.testRestoreDir, 'db'));
    for (const request of [
      () => snapshots.forget(sha256),
      () => snapshots.verify(sha256, true),
      () => snapshots.testOnce(sha256),
      () => snapshots.copyDatabase(),
      () => snapshots.withWorkDirectory('replaying', { bytes: 0 }, async () => {}),
      () => upload('abc', Buffer.of(1)),
    ])
      await expect(request()).rejects.toMatchObject({ kind: 'busy' });
    await snapshots.removeInterrupted();
    expect(existsSync(file)).toBe(true);
    throw new Error('the replay failed');
  });
  await expect(task).rejects.toThrow('the replay failed');
  expect([existsSync(store.testRestoreDir), snapshots.activity()]).toEqual([false, undefined]);
});

test('an upload is stored only if it matches its checksum, and survives a disk error', async () => {
  const { node, snapshots, upload } = await setUp();
  const sha256 = sha256Of(snapshotBytes(1));
  await upload(sha256, snapshotBytes(2));
  await expect(snapshots.verify(sha256, false)).rejects.toMatchObject({ kind: 'refused' });
  expect(node.listFiles()).toEqual([]);
  await upload(sha256, snapshotBytes(1));
  vi.spyOn(node.files, 'move').mockRejectedValueOnce(new Error('I/O error'));
  await expect(snapshots.verify(sha256, false)).rejects.toThrow('I/O error');
  expect(await snapshots.verify(sha256, false)).toMatchObject({ sha256, origin: 'received', verified: null });
});

test('an altered snapshot is not restored until an intact copy has been uploaded', async () => {
  const { node, snapshots, store, upload } = await setUp();
  vi.spyOn(restoring, 'restoreSnapshot').mockImplementation(async (_, { file, dataDir }) => {
    createFile(join(dataDir, 'db'), readFileSync(file));
  });
  const { name, sha256 } = node.addSnapshot();
  const restore = () => snapshots.restore(sha256, { dataDir: node.dataDir } as RestoreDataDirRequest);
  const intact = readFileSync(store.pathOf({ name }));
  createFile(store.pathOf({ name }), snapshotBytes(9));
  await expect(restore()).rejects.toThrow('has SHA-256');
  await expect(snapshots.verify(sha256, false)).rejects.toThrow('has SHA-256');
  expect(existsSync(node.dataDir)).toBe(false);
  await upload(sha256, intact);
  await snapshots.verify(sha256, false);
  await restore();
  expect(sha256Of(readFileSync(join(node.dataDir, 'db')))).toBe(sha256);
});

test('a snapshot with a damaged database does not pass verification', async () => {
  const { node, snapshots } = await setUp();
  const verifyNew = () => snapshots.verify(node.addSnapshot({ verified: null }).sha256, true);
  expect((await verifyNew()).verified).not.toBeNull();
  node.verdict = { kind: 'damaged', reason: 'page 3' };
  await expect(verifyNew()).rejects.toMatchObject({ kind: 'refused' });
});

test('a test restore is skipped only if the same etcd version has passed it', async () => {
  const { node, snapshots } = await setUp();
  const { sha256 } = node.addSnapshot();
  await snapshots.testOnce(sha256);
  vi.mocked(testing.testRestore).mockRejectedValue(new Error('cannot read this data'));
  await snapshots.testOnce(sha256);
  node.tool.etcd.version = { ...node.tool.etcd.version, text: '3.6.0' };
  await expect(snapshots.testOnce(sha256)).rejects.toThrow('cannot read this data');
});

test('each reader gets the snapshot that it names, which then counts as in use for 30 s', async () => {
  const { node, snapshots, store } = await setUp();
  const first = node.addSnapshot();
  const second = node.addSnapshot();
  await snapshots.read(first.sha256, 0);
  const { attachment } = await snapshots.read(second.sha256, 1);
  expect(readFileSync(store.pathOf(second)).subarray(1).equals(attachment)).toBe(true);
  node.nowMs += 29_999;
  expect(snapshots.isBeingRead(second.sha256)).toBe(true);
  node.nowMs += 1;
  expect(snapshots.isBeingRead(second.sha256)).toBe(false);
});

test('each chunk of a slow upload postpones scheduled snapshots, except the last', async () => {
  const { node, snapshots } = await setUp();
  await snapshots.beginUpload({ sha256: 'abc', bytes: 2 });
  for (const offset of [0, 1]) {
    node.nowMs += 20_000;
    expect(snapshots.activity()).toBeDefined();
    await snapshots.receivePiece({ sha256: 'abc', offset, attachment: Buffer.of(1) });
  }
  expect(snapshots.activity()).toBeUndefined();
});

test('a host without a restore tool accepts no upload', async () => {
  const { upload } = await setUp();
  vi.mocked(findRestoreTool).mockRejectedValue(new Error('no etcdutl'));
  await expect(upload('abc', Buffer.of(1))).rejects.toThrow('no etcdutl');
});

test('the cleanup after an interrupted test restore removes only its files', async () => {
  const { node, snapshots, store } = await setUp();
  const snapshot = node.addSnapshot();
  const file = createFile(join(store.testRestoreDir, 'db'));
  await snapshots.removeInterrupted();
  expect([existsSync(file), await store.list()]).toEqual([false, [snapshot]]);
});

test('a received file is synced before it enters the store', async () => {
  const { snapshots, store, upload } = await setUp();
  const sha256 = sha256Of(snapshotBytes());
  await upload(sha256, snapshotBytes());
  const isSynced = await trackSyncs();
  const add = store.add.bind(store);
  store.add = (part, ...rest) => {
    expect(isSynced(part)).toBe(true);
    return add(part, ...rest);
  };
  await snapshots.receiver.accept(store, sha256);
  expect(await store.list()).toMatchObject([{ sha256 }]);
});
