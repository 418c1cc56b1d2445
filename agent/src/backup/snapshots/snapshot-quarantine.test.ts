import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setSymlinkGuard } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import { walTail } from '../../heal/observe/local/local-facts.js';
import * as binaries from '../../member/binary/etcd-binary.js';
import { walParentName } from '../../member/data/wal-links.js';
import { createEtcdSymlink } from '../../member/testing/etcd-symlink.js';
import { walEncoder } from '../../member/testing/wal-segment.js';
import { BackupNode, ownIds } from '../testing/backup-node.js';
import { createFile, databaseBytes, snapshotBytes, walFile, writeWal } from '../testing/data-files.js';
import { copyMemberData, snapshotMember, snapshotQuarantinedData } from './snapshot-quarantine.js';
import { SnapshotStore } from './snapshot-store.js';
import { Snapshots } from './snapshots.js';
import * as serving from './start-serving-etcd.js';
import * as streaming from './stream-snapshot.js';
import * as temporary from './temporary-etcd.js';

test('a symlinked WAL on a separate disk is copied, so that writes to the copy do not affect it', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'aside-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const [aside, copy, logDisk] = ['aside', 'copy', 'log-disk'].map((name) => join(dir, name)) as [
    string,
    string,
    string,
  ];
  mkdirSync(join(aside, 'member', 'snap'), { recursive: true });
  mkdirSync(logDisk);
  symlinkSync(logDisk, join(aside, 'member', 'wal'));
  writeFileSync(join(logDisk, '0.wal'), 'acknowledged');
  symlinkSync('.', join(aside, 'member', walParentName));
  await copyMemberData(aside, copy);
  writeFileSync(join(copy, 'member', 'wal', '0.wal'), 'another');
  expect(readFileSync(join(logDisk, '0.wal'), 'utf8')).toBe('acknowledged');
});

function setUp() {
  const node = new BackupNode();
  writeWal(node.dataDir, ownIds, ['a', 'b'.repeat(2_000), 'c', 'd']);
  const database = createFile(join(node.dataDir, 'member/snap/db'), databaseBytes());
  const etcd = { isRunning: false };
  vi.spyOn(binaries, 'inspectActiveBinary').mockResolvedValue({ kind: 'found', path: '', version: '3.5.30' });
  vi.spyOn(temporary, 'createCredentials').mockResolvedValue({ ca: '', cert: '', key: '' });
  vi.spyOn(streaming, 'streamSnapshot').mockImplementation(
    async (_, part) => void createFile(part, snapshotBytes()),
  );
  vi.spyOn(serving, 'startServingEtcd').mockImplementation(async (_, { directory, extraFlags }) => {
    expect(node.listFiles(/stale/)).toEqual([]);
    const log = await walTail(node.host, temporary.temporaryDataDir(directory));
    Object.assign(etcd, { isRunning: true, log, extraFlags });
    return { kill: async () => Object.assign(etcd, { isRunning: false }) } as never;
  });
  const store = new SnapshotStore(node.files, node.host.paths.snapshotsDir);
  return { node, store, etcd, database, wal: join(node.dataDir, walFile) };
}

test('all entries are committed in a fresh copy, and the original stays unchanged', async () => {
  const { node, store, etcd, wal } = setUp();
  const before = readFileSync(wal, 'hex');
  createFile(join(store.testRestoreDir, 'data', 'member/snap/stale.snap'));

  const snapshot = await snapshotQuarantinedData(node.host, store, node.dataDir);
  expect(etcd).toMatchObject({ isRunning: false, log: { commit: '4' }, extraFlags: ['--force-new-cluster'] });
  expect(await snapshotMember(node.host, store)).toEqual(snapshot);
  expect(await store.list()).toEqual([snapshot]);
  expect(readFileSync(wal, 'hex')).toBe(before);
  expect(node.listFiles(/trial|incoming/)).toEqual([]);
});

test.each([
  ['a hole', 0, 'continues after the damage'],
  ['a corrupt record', 1, 'entire WAL'],
])('a WAL with %s yields no snapshot', async (_, filler, message) => {
  const { node, store, wal } = setUp();
  writeFileSync(wal, readFileSync(wal).fill(filler, 512, 1_024));
  await expect(snapshotQuarantinedData(node.host, store, node.dataDir)).rejects.toThrow(message);
  expect(node.listFiles(/^state/)).toEqual([]);
});

test('a member that commits during the copy yields no snapshot', async () => {
  const { node, store, database } = setUp();
  const { readRange } = node.files;
  node.files.readRange = (...args) => {
    if (node.listFiles(/trial/).length > 0) writeFileSync(database, databaseBytes(1));
    return readRange(...args);
  };
  await expect(snapshotMember(node.host, store)).rejects.toMatchObject({ kind: 'busy' });
  expect(node.listFiles(/^state/)).toEqual([]);
});

test('the disk must have space for the copy, its snapshot and a reserve', async () => {
  const { node, wal } = setUp();
  node.freeBytes = readFileSync(wal).length + 2 * databaseBytes().length + 128 * 1024 ** 2 - 1;
  await expect(new Snapshots(node.host).snapshotMember()).rejects.toThrow('no disk has space');
});

test.each([
  ['has entries', ['d', 'e'], '5'],
  ['has no entries yet', [], '3'],
])('all entries are committed if the second WAL segment %s', async (_, entries, commit) => {
  const { node, store, etcd, wal } = setUp();
  const encode = walEncoder();
  writeFileSync(wal, encode({ ...ownIds, entries: ['a', 'b', 'c'], commitsLate: true }));
  writeFileSync(
    join(node.dataDir, 'member/wal/0000000000000001-0000000000000004.wal'),
    encode({ ...ownIds, entries, firstIndex: 4, commitsLate: true }),
  );
  await snapshotQuarantinedData(node.host, store, node.dataDir);
  expect(etcd).toMatchObject({ log: { commit, lastIndex: commit } });
});

test.runIf(process.platform === 'linux')('a symlink that cannot be checked is not copied', async () => {
  const { node } = setUp();
  const link = join(node.dataDir, 'member/snap/link');
  createEtcdSymlink(createFile(join(node.directory, 'foreign')), link);
  setSymlinkGuard({ etcdUid: () => Promise.reject(new Error('lookup failed')), trustedDirectories: [] });
  await expect(copyMemberData(node.dataDir, join(node.directory, 'copy'))).rejects.toThrow('lookup failed');
  expect(node.listFiles(/^copy.*link/)).toEqual([]);
});
