import { copyFileSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { BackupNode } from '../../testing/backup-node.js';
import { Snapshots } from '../snapshots.js';
import { reconnectMsMax } from './plan/copy-use.js';

const operation = crypto.randomUUID();

async function setUp() {
  const node = new BackupNode({ generation: 3 });
  await node.files.makeDirectory(node.host.paths.stateDir, { mode: 0o700 });
  const snapshots = new Snapshots(node.host);
  const { copies } = snapshots;
  const backup = node.addSnapshot();
  const { sha256, name } = node.addSnapshot({ origin: 'received' });
  const path = (await snapshots.store()).pathOf({ name });
  const connect = (command?: string) => {
    const listeners: (() => void)[] = [];
    const connection = { onClose: (listener: () => void) => void listeners.push(listener) };
    if (command !== undefined) copies.begin(connection, command);
    return {
      create: (hash = sha256, finished: Promise<void> = Promise.resolve()) =>
        copies.use(
          connection,
          { read: [], created: [] },
          () => finished,
          () => [hash],
        ),
      read: () =>
        copies.use(
          connection,
          { read: [sha256], created: [] },
          async () => {},
          () => [],
        ),
      close: () => void listeners.map((listener) => listener()),
    };
  };
  const uses = async (of = copies) => (await of.list()).map(({ use }) => use);
  return { node, snapshots, copies, backup, sha256, connect, uses, exists: () => existsSync(path) };
}

test('a copy is deleted when the last command that created it ends, and a backup never is', async () => {
  const { snapshots, copies, backup, connect } = await setUp();
  for (const command of ['a', 'b']) await connect(command).create();
  await connect('a').create(backup.sha256);
  await copies.end('a');
  expect(await (await snapshots.store()).list()).toHaveLength(2);
  await copies.end('b');
  expect(await (await snapshots.store()).list()).toEqual([backup]);
});

test('a command that only reads a leftover protects it, and does not delete it', async () => {
  const { copies, connect, exists } = await setUp();
  await connect('a').read();
  expect(await copies.evict()).toBe(false);
  await copies.end('a');
  expect(exists()).toBe(true);
});

test('a copy that is finished after its command has ended is deleted too', async () => {
  const { copies, connect, exists, sha256 } = await setUp();
  let finish = () => {};
  const creating = connect('a').create(sha256, new Promise((resolve) => (finish = resolve)));
  await copies.end('a');
  finish();
  await creating;
  expect(exists()).toBe(false);
});

test.each([
  ['a command', 'a'],
  ['a connection that names no command', undefined],
])('the copy of %s outlasts a dropped connection, and then becomes a leftover', async (_, command) => {
  const { node, copies, connect, uses, exists } = await setUp();
  const connection = connect(command);
  await connection.create();
  node.nowMs += 10 * reconnectMsMax;
  expect(await uses()).toEqual(['command']);
  connection.close();
  expect(await uses()).toEqual(['disconnected']);
  node.nowMs += reconnectMsMax;
  expect([await uses(), exists()]).toEqual([['leftover'], true]);
  expect([await copies.evict(), exists()]).toEqual([true, false]);
});

test('a command that lacks disk space gets that of a killed one', async () => {
  const { node, snapshots, connect, exists } = await setUp();
  const connection = connect('killed');
  await connection.create();
  connection.close();
  await snapshots.work.choose({ bytes: 1 });
  node.freeBytes = 1_000;
  await snapshots.work.choose({ bytes: 1, isRoutine: true });
  expect(exists()).toBe(true);
  await snapshots.work.choose({ bytes: 1 });
  expect(exists()).toBe(false);
});

test.each([
  ['operation', 'leftover'],
  ['survivor', 'survivor'],
] as const)(
  'a kept %s copy outlasts its command and the agent, and is a %s after the operation',
  async (reason, after) => {
    const { node, copies, connect, uses, sha256 } = await setUp();
    await connect('a').create();
    await copies.keep(operation, [{ sha256, reason }]);
    await copies.end('a');
    const restarted = new Snapshots(node.host).copies;
    node.nowMs += reconnectMsMax;
    expect([await restarted.evict(), await uses(restarted)]).toEqual([false, [reason]]);
    const cluster = { ...node.spec.cluster, bootstrapId: operation };
    node.changeSpec({ generation: 4, cluster, hold: { kind: 'undo', id: operation } });
    expect(await uses(restarted)).toEqual([reason]);
    node.changeSpec({ generation: 5, hold: undefined });
    expect(await uses(restarted)).toEqual([after]);
  },
);

test('the snapshot of an unfinished restore is kept without a request', async () => {
  const { node, copies, sha256, uses } = await setUp();
  node.changeSpec({ hold: { kind: 'restore', id: operation, snapshot: { sha256 } } });
  expect([await copies.evict(), await uses()]).toEqual([false, ['operation']]);
});

test.each([
  ['missing', (path: string) => rmSync(path)],
  ['empty', (path: string) => writeFileSync(path, '')],
])('a copy whose metadata is %s is a leftover, and an upload replaces it', async (_, damage) => {
  const { node, snapshots, copies, backup, uses } = await setUp();
  const store = await snapshots.store();
  await copies.evict();
  const { sha256, at } = backup;
  const name = `received-${sha256.slice(0, 12)}.snapshot.db`;
  const receive = async () => {
    const part = `${store.directory}/upload.part`;
    copyFileSync(store.pathOf(backup), part);
    await store.add(part, { name, at, origin: 'received' });
    damage(store.pathOf({ name }).replace(/db$/, 'json'));
  };
  await receive();
  await receive();
  damage(store.pathOf(backup).replace(/db$/, 'json'));
  node.nowMs += reconnectMsMax;
  expect(await uses()).toEqual(['leftover']);
  node.changeSpec({ hold: { kind: 'restore', id: operation, snapshot: { sha256 } } });
  expect(await uses()).toEqual(['operation']);
  node.changeSpec({ hold: undefined });
  await copies.evict();
  expect(node.listFiles(/\.db$/)).toEqual([expect.stringContaining(backup.name)]);
});
