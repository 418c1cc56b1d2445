import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Fault } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { recordDataDir } from '../../member/data/data-dir.js';
import { BackupNode, foreignIds, ownIds, previousIds } from '../testing/backup-node.js';
import { createFile, walFile, writeWal } from '../testing/data-files.js';
import { observeOperation, quarantineForOperation, stopEtcd } from './quarantine.js';

function setUp(kind = 'restore') {
  const node = new BackupNode({ hold: { kind, id: 'one' } });
  return {
    node,
    quarantine: () => quarantineForOperation(node.host, 'one'),
    movedTo: `${node.dataDir}.quarantine-one`,
  };
}

test("the previous cluster's data is moved after etcd has stopped and the move is recorded", async () => {
  const { node, quarantine, movedTo } = setUp();
  writeWal(node.dataDir, previousIds);
  node.healState.order = { reason: 'replace this member' };
  const { move } = node.files;
  node.files.move = (from, to) => {
    expect([node.isRunning, node.dataDirRecord]).toMatchObject([false, { stage: 'retired' }]);
    return move(from, to);
  };
  expect(await quarantine()).toEqual({ movedTo });
  expect(await quarantine()).toEqual({ movedTo });
  expect(node.listFiles()).toEqual([`data.quarantine-one/${walFile}`]);
  expect(node.healState).toEqual({ history: [] });
});

test.each([
  ['restore', 'the restored data', ownIds, 'done'],
  ['restore', "another cluster's data", foreignIds, 'refused'],
  ['restore', "another member's data", { ...ownIds, memberId: 'a2' }, 'refused'],
  ['undo', 'the original data of a repaired member', { ...ownIds, memberId: 'a2' }, 'done'],
  ['undo', "another cluster's data", foreignIds, 'refused'],
])('%s: etcd keeps running on %s', async (kind, _, ids, outcome) => {
  const { node, quarantine } = setUp(kind);
  writeWal(node.dataDir, ids);
  expect(
    await quarantine().then(
      () => 'done',
      (error: Fault) => error.kind,
    ),
  ).toBe(outcome);
  expect([node.isRunning, node.listFiles()]).toEqual([true, [`data/${walFile}`]]);
});

test('a data directory that cannot be inspected does not count as empty', async () => {
  const { node, quarantine } = setUp();
  node.files.stat = async () => ({ kind: 'denied', code: 'EACCES' });
  await expect(quarantine()).rejects.toThrow('cannot inspect');
  expect(node.isRunning).toBe(true);
});

test('the data stays in place if etcd cannot be stopped', async () => {
  const { node, quarantine } = setUp();
  writeWal(node.dataDir, previousIds);
  node.onStop = () => Promise.reject(new Error('stuck'));
  await expect(quarantine()).rejects.toThrow('stuck');
  expect(node.listFiles()).toEqual([`data/${walFile}`]);
});

test.each([
  ['the previous cluster', 'data.quarantine-one', previousIds],
  ['the restored cluster', 'data', ownIds],
  ['another cluster', 'data', foreignIds],
])('data of %s that appears while etcd stops ends up in %s', async (_, directory, ids) => {
  const { node, quarantine } = setUp();
  node.onStop = () => writeWal(node.dataDir, ids);
  await quarantine();
  expect(node.listFiles()).toEqual([`${directory}/${walFile}`]);
});

test('a database without a WAL is moved only if the agent set up its directory', async () => {
  const { node, quarantine, movedTo } = setUp();
  for (const name of ['member/snap/db', 'lost+found/1']) createFile(join(node.dataDir, name));
  await expect(quarantine()).rejects.toMatchObject({ kind: 'refused' });
  await recordDataDir(node.host, node.spec, 'begun');
  expect(await quarantine()).toEqual({ movedTo });
});

test('etcd has no approval to start during or after the stop', async () => {
  const { node } = setUp();
  const verified = createFile(node.host.paths.diskVerified);
  createFile(node.host.paths.firstStartPermit);
  node.onStop = () => {
    expect(existsSync(verified)).toBe(false);
    createFile(verified);
  };
  await stopEtcd(node.host);
  expect([node.isRunning, node.listFiles()]).toEqual([false, []]);
});

test('the end of a quarantined log is reported, unless the log has a hole', async () => {
  const { node, movedTo } = setUp();
  const log = async () => (await observeOperation(node.host, 'one')).quarantine!.log;
  writeWal(movedTo, previousIds, ['a', 'b'.repeat(2_000), 'c', 'd']);
  expect(await log()).toEqual({ term: '1', index: '4' });
  createFile(join(movedTo, walFile), readFileSync(join(movedTo, walFile)).fill(0, 512, 1_024));
  expect(await log()).toBeUndefined();
});

test('etcd keeps running if its data cannot be moved', async () => {
  const { node, quarantine } = setUp();
  writeWal(node.dataDir, previousIds);
  node.files.moveBlocker = async () => 'immutable';
  await expect(quarantine()).rejects.toMatchObject({ kind: 'refused' });
  expect(node.isRunning).toBe(true);
});

test('a log with a hole has no reported end if the search for the hole fails', async () => {
  const { node, movedTo } = setUp();
  writeWal(movedTo, previousIds, ['a', 'b'.repeat(2_000), 'c', 'd']);
  createFile(join(movedTo, walFile), readFileSync(join(movedTo, walFile)).fill(0, 512, 1_024));
  const { list } = node.files;
  // The first two reads find the IDs and the tail.
  let reads = 0;
  node.files.list = (path) =>
    path === join(movedTo, 'member', 'wal') && ++reads > 2 ? Promise.reject(new Error('EIO')) : list(path);
  expect((await observeOperation(node.host, 'one')).quarantine!.log).toBeUndefined();
  expect(reads).toBe(3);
});
