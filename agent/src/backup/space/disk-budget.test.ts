import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { etcdReserveBytes, historyIdOf, snapshotReserveBytes } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { quarantinePaths } from '../../member/data/quarantine-data.js';
import { listSegments } from '../history/archive/layout.js';
import { SegmentStore } from '../history/archive/segment-store.js';
import { writeBaseMarker } from '../history/base-snapshots.js';
import { Snapshots } from '../snapshots/snapshots.js';
import { reconnectMsMax } from '../snapshots/work/plan/copy-use.js';
import { BackupNode } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import { DiskBudget } from './disk-budget.js';

const dbSizeBytes = 1024 ** 3;
const hourMs = 3_600_000;

/** The disk is full, and has two snapshots. */
async function setUp(changes: object = {}) {
  const node = new BackupNode({ snapshots: { everyMs: hourMs, minFreeBytes: 0, keep: 2 } });
  node.freeBytes = 0;
  const older = node.addSnapshot();
  const newest = node.addSnapshot();
  const observed = {
    service: { kind: 'active' },
    data: { busy: '' },
    own: { kind: 'answers', healthy: true, dbSizeBytes },
    cluster: { kind: 'known', leaderDbBytes: dbSizeBytes },
    peers: [],
    ...changes,
  };
  const snapshots = new Snapshots(node.host);
  const store = await snapshots.store();
  const archiver = { storedBytes: () => 0, whileStopped: <T>(change: () => Promise<T>) => change() };
  const healer = { lastAssessment: () => ({ spec: node.spec, observed }), events: { record() {} } };
  const budget = new DiskBudget(node.host, healer as never, snapshots, archiver);
  const enforce = async (moment: 'idle' | 'beforeSnapshot' | 'afterSnapshot' = 'afterSnapshot') => {
    await budget.enforce(await store.list(), moment);
    return store.list();
  };
  return { node, snapshots, store, archiver, older, newest, budget, enforce };
}

test("a full disk costs older snapshots, but not the newest, a received one or another cluster's", async () => {
  const { node, store, newest, enforce } = await setUp();
  const foreign = node.addSnapshot({ name: 'other-20250101T000000Z-rev1.snapshot.db' });
  const received = node.addSnapshot({ origin: 'received' });
  expect(await enforce('idle')).toEqual([newest, received]);
  expect(await store.listUncertain()).toEqual([store.pathOf(foreign)]);
});

test.each([
  ['etcd is receiving a database', { data: { busy: 'tmp' } }],
  ['the member is joining', { journal: { joining: true } }],
  ['the member is being defragmented', { maintenance: { running: 'defragment' } }],
])('nothing is deleted while %s', async (_, observed) => {
  expect(await (await setUp(observed)).enforce()).toHaveLength(2);
});

test('nothing is deleted for the space of a task that finishes during the planning', async () => {
  const { node, snapshots, enforce } = await setUp();
  let finish = () => {};
  void snapshots.task.run('replaying', () => new Promise<void>((resolve) => (finish = resolve)));
  node.files.freeBytes = async () => {
    finish();
    return 0;
  };
  expect(await enforce()).toHaveLength(2);
});

test('nothing is deleted if a restore starts during the planning', async () => {
  const { node, enforce } = await setUp();
  node.files.freeBytes = async () => {
    node.changeSpec({ hold: { kind: 'restore' } });
    return 0;
  };
  expect(await enforce()).toHaveLength(2);
});

test.each([
  [
    'the cluster is down',
    2,
    { own: { kind: 'answers', healthy: false, dbSizeBytes }, cluster: { kind: 'unknown' } },
  ],
  [
    'only this member is down',
    1,
    { own: { kind: 'silent' }, service: { kind: 'failed' }, data: { busy: 'tmp' } },
  ],
  ['this member is serving', 1, { cluster: { kind: 'unknown' } }],
])('if etcd has only the space to start and %s, %i of two snapshots remain', async (_, count, observed) => {
  const { node, enforce } = await setUp(observed);
  node.freeBytes = etcdReserveBytes(0);
  expect(await enforce()).toHaveLength(count);
});

test.each([
  ['snapshots', 3],
  ['data', 2],
])(
  'with separate disks, a full %s disk leaves %i of three quarantines, and all snapshots',
  async (full, count) => {
    const { node, enforce } = await setUp();
    addQuarantines(node, ['wal/old', 'data.old', 'data.latest']);
    createFile(join(node.dataDir, 'live'));
    const diskOf = (path: string) =>
      ['data', 'wal'].find((name) => path.startsWith(join(node.directory, name))) ?? 'snapshots';
    const { stat } = node.files;
    node.files.stat = async (path) => ({ ...(await stat(path)), dev: diskOf(path).length });
    node.files.freeBytes = async (path) => (diskOf(path) === full ? 0 : 1024 ** 4);
    expect(await enforce()).toHaveLength(2);
    expect(node.listFiles(/snap\/db/)).toHaveLength(count);
  },
);

test('the log is deleted oldest first and only while the archiver is stopped, and its last segment stays', async () => {
  const { node, store, archiver, older, newest, enforce } = await setUp();
  const history = historyIdOf(node.spec.cluster);
  const segments = await SegmentStore.open(node.host as never, store.logDir, history);
  for (const after of [10, 20, 30])
    await segments.write({ history, after, last: after + 10, samples: [], entries: [] });
  await writeBaseMarker(store, { history, index: 10, revision: 1, sha256: older.sha256 }, node.files);
  await writeBaseMarker(store, { history, index: 20, revision: 2, sha256: newest.sha256 }, node.files);
  const remaining = async (moment?: 'beforeSnapshot') => ({
    snapshots: (await enforce(moment)).length,
    log: (await listSegments(store.logDir, history)).map(({ last }) => last),
  });
  node.freeBytes = snapshotReserveBytes(dbSizeBytes, 0) - 1;
  vi.spyOn(archiver, 'whileStopped').mockRejectedValueOnce(new Error('still running'));
  expect(await remaining()).toEqual({ snapshots: 2, log: [20, 30, 40] });
  expect(await remaining()).toEqual({ snapshots: 2, log: [30, 40] });
  expect(await remaining()).toEqual({ snapshots: 1, log: [30, 40] });
  expect(await remaining()).toEqual({ snapshots: 1, log: [30, 40] });
  expect(await remaining('beforeSnapshot')).toEqual({ snapshots: 1, log: [40] });
  expect(await remaining('beforeSnapshot')).toEqual({ snapshots: 1, log: [40] });
});

test.each([
  ['its command can no longer reconnect, on a full disk', reconnectMsMax - 1, 0],
  ['a day otherwise', 24 * hourMs, 1024 ** 4],
])('a leftover is deleted after %s', async (_, limitMs, freeBytes) => {
  const { node, store, newest, enforce } = await setUp();
  node.freeBytes = freeBytes;
  const startedMs = node.nowMs;
  const received = node.addSnapshot({ origin: 'received' });
  for (const name of ['upload.part', 'notes']) createFile(join(store.uploadDir, name));
  await enforce();
  node.nowMs = startedMs + limitMs;
  expect(await enforce('idle')).toContainEqual(received);
  node.nowMs += 1;
  expect((await enforce()).at(-1)).toEqual(newest);
  expect(readdirSync(store.uploadDir)).toEqual(['notes']);
});

test('a leftover gives way before any backup, and even to a member that is joining', async () => {
  for (const observed of [{}, { journal: { joining: true } }]) {
    const { node, older, newest, enforce } = await setUp(observed);
    const { bytes } = node.addSnapshot({ origin: 'received' });
    node.freeBytes = 'journal' in observed ? 0 : snapshotReserveBytes(dbSizeBytes, 0) - bytes;
    node.nowMs += reconnectMsMax;
    expect(await enforce()).toEqual([older, newest]);
  }
});

test('a forecast counts the working copies as free, and names the backups that the restored data displaces', async () => {
  const { node, store, older, newest, budget } = await setUp();
  const { bytes } = node.addSnapshot({ origin: 'received' });
  const request = { addedBytes: 5_000, dbSizeBytes: bytes };
  node.freeBytes = snapshotReserveBytes(bytes, 0) + request.addedBytes;
  expect(await budget.forecast(request)).toEqual({
    remainingBytes: node.freeBytes + bytes - 5_000,
    snapshotMissingBytes: 0,
    displaced: [],
  });
  node.freeBytes -= 1;
  expect((await budget.forecast(request)).displaced).toEqual([
    { kind: 'snapshot', path: store.pathOf(older) },
  ]);
  expect(await store.list()).toContainEqual(newest);
});

test('a forecast names the newest backup if its successor lacks so little space that it may fit', async () => {
  const { node, store, newest, budget } = await setUp();
  node.freeBytes = snapshotReserveBytes(dbSizeBytes, 0) - 58 * 1024 ** 2;
  const { displaced } = await budget.forecast({ addedBytes: 0, dbSizeBytes });
  expect(displaced).toContainEqual({ kind: 'snapshot', path: store.pathOf(newest) });
});

test("a forecast counts a running test restore's files as free", async () => {
  const { node, snapshots, budget } = await setUp();
  const request = { addedBytes: 0, dbSizeBytes };
  await snapshots.withWorkDirectory('testing', { bytes: 0, isRoutine: true }, async ({ testRestoreDir }) => {
    mkdirSync(testRestoreDir, { recursive: true });
    writeFileSync(join(testRestoreDir, 'db'), Buffer.alloc(65_536, 1));
    expect((await budget.forecast(request)).remainingBytes).toBeGreaterThanOrEqual(65_536);
  });
  expect((await budget.forecast(request)).remainingBytes).toBe(node.freeBytes);
});

test('if no snapshot fits, a backup gives way only to a log that has a snapshot to start from', async () => {
  const { node, store, older, newest, budget, enforce } = await setUp();
  const minFreeBytes = 1024 ** 3;
  node.changeSpec({ snapshots: { ...node.spec.snapshots, continuous: true, minFreeBytes } });
  node.freeBytes = etcdReserveBytes(dbSizeBytes) + minFreeBytes - 1;
  expect(await budget.forecast({ addedBytes: 0, dbSizeBytes })).toMatchObject({
    snapshotMissingBytes: 2 * dbSizeBytes + 1 - older.bytes - newest.bytes,
    displaced: [],
  });
  expect(await enforce()).toEqual([older, newest]);
  const history = historyIdOf(node.spec.cluster);
  await writeBaseMarker(store, { history, index: 20, revision: 2, sha256: newest.sha256 }, node.files);
  expect(await enforce()).toEqual([newest]);
});

test.each([
  ['the same', []],
  ['another', ['data.old/member/snap/db']],
])('if snapshots need space, an older quarantine on %s disk leaves %j', async (disk, expected) => {
  const { node, enforce } = await setUp();
  addQuarantines(node, ['data.old', 'data.latest']);
  node.freeBytes = snapshotReserveBytes(dbSizeBytes, 0) - 1;
  const { stat } = node.files;
  if (disk === 'another')
    node.files.stat = async (path) => ({ ...(await stat(path)), dev: Number(path.startsWith(node.dataDir)) });
  await enforce();
  expect(node.listFiles(/^data.old/)).toEqual(expected);
});

function addQuarantines(node: BackupNode, names: readonly string[]): void {
  node.healState.history = names.map((name) => {
    createFile(join(node.directory, name, 'member/snap/db'), 'data');
    return {
      quarantines: [join(node.directory, name)],
      endedAt: new Date(node.nowMs - 60_000).toISOString(),
    };
  });
}

test('without the snapshot directory, old quarantines make space for a repair, but not for a running task', async () => {
  const { node, snapshots, budget } = await setUp();
  const paths = ['old', 'new'].map((name) => quarantinePaths(node.dataDir, name).sibling);
  for (const path of paths) createFile(join(path, 'member', 'snap', 'db'));
  const endedAt = new Date(node.nowMs).toISOString();
  node.healState = { history: paths.map((path) => ({ quarantines: [path], endedAt })) };
  await snapshots.task.run('testing a snapshot', () => budget.enforceOnDataDisk());
  expect(paths.map((path) => existsSync(path))).toEqual([true, true]);
  await budget.enforceOnDataDisk();
  expect(paths.map((path) => existsSync(path))).toEqual([false, true]);
});

test('a working file in the state directory expires, also while the snapshot directory is unavailable', async () => {
  const { node, budget } = await setUp();
  node.freeBytes = 1024 ** 4;
  createFile(join(node.host.paths.stateDir, '.etcd-agent-work', 'incoming', 'abc.part'));
  await budget.enforceOnDataDisk();
  expect(node.listFiles(/abc.part/)).toHaveLength(1);
  node.nowMs += 25 * hourMs;
  await budget.enforceOnDataDisk();
  expect(node.listFiles(/abc.part/)).toEqual([]);
});
