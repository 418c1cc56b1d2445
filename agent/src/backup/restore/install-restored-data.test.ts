import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { Mutex } from '../../host/mutex.js';
import { recordDataDir } from '../../member/data/data-dir.js';
import type { RestoreDataDirRequest } from '../snapshots/snapshots.js';
import { BackupNode, foreignIds, ownIds, previousIds } from '../testing/backup-node.js';
import { createFile, walFile, writeWal } from '../testing/data-files.js';
import { discardStagedData, installRestoredData, stageRestoredData } from './install-restored-data.js';
import { quarantineForOperation } from './quarantine.js';

const hold = { kind: 'restore', id: 'one', nodes: ['etcd0'], snapshot: { sha256: 'abc', bumpRevision: 9 } };
const staged = `data/.restore-one/${walFile}`;
const installed = `data/${walFile}`;

function setUp(ids: Parameters<typeof writeWal>[1] = ownIds) {
  const node = new BackupNode({ hold });
  const snapshots = {
    requests: [] as object[],
    meanwhile() {},
    async restore(sha256: string, request: RestoreDataDirRequest) {
      this.requests.push({ sha256, ...request });
      writeWal(request.dataDir, ids);
      this.meanwhile();
    },
  };
  const context = { host: node.host, snapshots, mutex: new Mutex() };
  return {
    node,
    snapshots,
    stage: () => stageRestoredData(context, 'one'),
    install: () => installRestoredData(context, 'one'),
    wals: () => node.listFiles(/\.wal$/),
  };
}

test('data is staged once alongside the old data, and installed only after that has been moved aside', async () => {
  const { node, snapshots, stage, install, wals } = setUp();
  writeWal(node.dataDir, previousIds);
  await expect(install()).rejects.toThrow('must be moved aside');
  expect(wals()).toEqual([installed]);
  expect(await stage()).toEqual({ staged: true });
  await quarantineForOperation(node.host, 'one');
  expect(await install()).toEqual({ placed: true });
  expect(snapshots.requests).toMatchObject([
    { ...hold.snapshot, token: 'token', initialCluster: [{ name: 'etcd0' }] },
  ]);
  expect(wals()).toEqual([`data.quarantine-one/${walFile}`, installed]);
  expect(readdirSync(node.dataDir)).toEqual(['member']);
  expect(statSync(node.dataDir).mode & 0o777).toBe(0o700);
  expect(node.dataDirRecord).toMatchObject({ stage: 'begun' });
  expect(readFileSync(node.host.paths.etcdConf, 'utf8')).toMatch(/CLUSTER_STATE="?existing/);
});

test.each([
  ['restored', ownIds],
  ['foreign', foreignIds],
])('nothing is staged alongside %s data', async (_, ids) => {
  const { node, stage, wals } = setUp();
  writeWal(node.dataDir, ids);
  expect([await stage(), wals()]).toEqual([{ staged: false }, [installed]]);
});

test('a second staged copy in the quarantine is deleted', async () => {
  const { node, install, wals } = setUp();
  for (const suffix of ['', '.quarantine-one']) writeWal(`${node.dataDir}${suffix}/.restore-one`, ownIds);
  await recordDataDir(node.host, node.spec, 'begun');
  await install();
  expect(wals()).toEqual([installed]);
});

test('an installation that is interrupted after the move allows no empty start, and a retry completes it', async () => {
  const { node, install } = setUp();
  const { move } = node.files;
  node.files.move = (from, to) => move(from, to).then(() => Promise.reject(new Error('power cut')));
  await expect(install()).rejects.toThrow('power cut');
  expect(node.dataDirRecord).toMatchObject({ stage: 'retired' });
  expect(await install()).toEqual({ placed: false });
  expect(node.dataDirRecord).toMatchObject({ stage: 'begun' });
});

test.each([
  ['would form another cluster', { hold: { ...hold, nodes: ['etcd0', 'etcd1'] } }],
  ['do not include this node', { node: 'etcd1' }],
])('nothing is restored if the members %s', async (_, changes) => {
  const { node, install, wals } = setUp();
  node.changeSpec(changes);
  await expect(install()).rejects.toThrow('do not match');
  expect(wals()).toEqual([]);
});

test.each(['clusterId', 'memberId'] as const)('a result with another %s is not installed', async (id) => {
  const { install, wals } = setUp({ ...ownIds, [id]: foreignIds[id] });
  await expect(install()).rejects.toThrow('unexpected restore result');
  expect(wals()).toEqual([staged]);
});

test('the WAL goes to its own disk, but only once that is mounted', async () => {
  const { node, install, wals } = setUp();
  node.changeSpec({ etcd: { ...node.spec.etcd, walDir: join(node.directory, 'wal-disk') } });
  await expect(install()).rejects.toThrow('not mounted');
  expect(wals()).toEqual([staged]);
  node.host.machine.fileSystemOf = async (path) => ({ id: path, mountPoint: path });
  await install();
  expect(await node.files.readLink(join(node.dataDir, 'member/wal'))).toContain('wal-disk');
});

test.each<[string, (node: BackupNode) => unknown]>([
  ['the restore is canceled', (node) => node.changeSpec({ hold: undefined })],
  ['other data appears', (node) => createFile(join(node.dataDir, 'other'))],
])('nothing is installed if %s while the data is being staged', async (_, change) => {
  const { node, snapshots, install, wals } = setUp();
  snapshots.meanwhile = () => change(node);
  await expect(install()).rejects.toMatchObject({ kind: 'refused' });
  expect([wals(), node.dataDirRecord]).toEqual([[staged], undefined]);
});

test('data that a concurrent request has installed is kept', async () => {
  const { node, snapshots, install } = setUp();
  snapshots.meanwhile = () => writeWal(node.dataDir, ownIds, ['acknowledged']);
  await install();
  expect(readFileSync(join(node.dataDir, walFile), 'latin1')).toContain('acknowledged');
});

test('partly discarded data does not keep the name of complete data', async () => {
  const { node, wals } = setUp();
  for (const name of ['', '.restore-one']) writeWal(join(node.dataDir, name), ownIds);
  vi.spyOn(node.files, 'removeTree').mockRejectedValueOnce(new Error('power cut'));
  await expect(discardStagedData(node.host, node.dataDir, 'one')).rejects.toThrow('power cut');
  expect(wals()).not.toContain(staged);
  await discardStagedData(node.host, node.dataDir, 'one');
  expect(wals()).toEqual([installed]);
});

test("the data directory and the restored files belong to etcd's account", async () => {
  const { node, snapshots, install } = setUp();
  const { owner, owners } = node.useEtcdAccount();
  await install();
  expect([owners.get(node.dataDir), snapshots.requests]).toMatchObject([owner, [{ owner }]]);
});
