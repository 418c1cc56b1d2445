import { randomUUID } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { historyIdOf, type StoredSnapshot } from '@etcd-agent/protocol';
import { beforeEach, expect, test } from 'vitest';
import {
  listArchives,
  listBaseSnapshots,
  pruneBaseSnapshots,
  writeBaseMarker,
} from '../../history/base-snapshots.js';
import { readDiskCapacity } from '../../space/file-systems.js';
import { BackupNode, testedContent } from '../../testing/backup-node.js';
import { createFile, snapshotBytes } from '../../testing/data-files.js';
import { listedSnapshots } from '../listed-snapshots.js';
import { SnapshotStore } from '../snapshot-store.js';
import { Snapshots } from '../snapshots.js';

let dir: string;
let node: BackupNode;
let history: string;

beforeEach(() => {
  node = new BackupNode();
  dir = join(node.directory, 'shared');
  history = historyIdOf(node.spec.cluster);
});

/** Starts an agent on the shared directory. */
function storeOf(host: BackupNode): Promise<SnapshotStore> {
  host.changeSpec({ snapshots: { dir } });
  Object.assign(host.host.store, { identity: async () => ({ tokenId: host.directory }) });
  mkdirSync(host.host.paths.stateDir, { recursive: true });
  return new Snapshots(host.host).store();
}

const peerStore = (name = 'etcd1') => storeOf(new BackupNode({ node: name, cluster: node.spec.cluster }));
const nameOf = (revision: number, cluster = 'prod') =>
  `${cluster}-20250101T000000Z-rev${revision}.snapshot.db`;
const modeOf = (path: string) => statSync(path).mode & 0o7777;

async function add(store: SnapshotStore, version: number, changes: Partial<StoredSnapshot> = {}) {
  await store.prepare();
  const file = createFile(join(store.uploadDir, 'own.part'), snapshotBytes(version));
  const at = new Date(version).toISOString();
  const added = await store.add(file, { name: nameOf(version), at, origin: 'scheduled', ...changes });
  return store.markVerified(added, testedContent, at);
}

async function addWithLog(store: SnapshotStore, version: number, ofHistory = history) {
  const snapshot = await add(store, version);
  await writeBaseMarker(
    store,
    { ...snapshot, history: ofHistory, index: version, revision: version },
    linuxFiles,
  );
  return snapshot;
}

function restoreCluster(): void {
  const { cluster } = node.spec;
  node.changeSpec({ cluster: { ...cluster, bootstrapId: randomUUID(), previous: [cluster] } });
}

test("a node can restore a peer's backup, ignores a cluster of the same name, and deletes only its own", async () => {
  const store = await storeOf(node);
  const peer = await peerStore();
  const other = await storeOf(new BackupNode());
  const own = await addWithLog(store, 1);
  const ofPeer = await addWithLog(peer, 2);
  const ofOther = await addWithLog(other, 3);
  expect(await store.list()).toEqual([own]);
  const { fileSystems } = await readDiskCapacity(node.files, node.dataDir, dir, store);
  expect(fileSystems).toMatchObject([{ availableBytes: node.freeBytes + own.bytes }]);
  expect([await store.find(ofPeer.sha256), await store.find(ofOther.sha256)]).toEqual([ofPeer, undefined]);
  expect(await listArchives(store, await store.listRestorable())).toMatchObject([
    { logDir: store.logDir },
    { logDir: peer.logDir },
  ]);

  await store.markVerified(ofPeer, testedContent, new Date().toISOString());
  for (const snapshot of [own, ofPeer, ofOther]) await store.remove(snapshot);
  await pruneBaseSnapshots(store, undefined);

  expect([await peer.list(), await other.list()]).toEqual([[ofPeer], [ofOther]]);
  expect([store, peer, other].map(({ logDir }) => readdirSync(logDir).length)).toEqual([0, 1, 1]);
  expect(node.listFiles(/rev1/)).toEqual([]);
});

test.each([
  ['up', [2]],
  ['silent', [9, 1, 2]],
])('if a peer is %s, a node lists revisions %j', async (kind, revisions) => {
  await add(await peerStore(), 9);
  restoreCluster();
  await add(await peerStore(), 1);
  const store = await storeOf(node);
  await add(store, 2);
  const assessment = {
    spec: node.spec,
    observation: { peers: [{ node: 'etcd1', kind, view: node.spec.cluster }] },
  };
  const listed = listedSnapshots(await store.listRestorable(), assessment as never, () => false, node.nowMs);
  expect(listed.map(({ name }) => name)).toEqual(revisions.map((revision) => nameOf(revision)));
});

test('a snapshot never takes the name of an existing one', async () => {
  const store = await storeOf(node);
  const first = await add(store, 1);
  createFile(join(dir, nameOf(5)));
  await expect(add(await peerStore(), 1)).rejects.toThrow('already exists');
  await expect(add(store, 2, { name: first.name })).rejects.toThrow('already exists');
  await expect(add(store, 5)).rejects.toThrow('already exists');
  expect(await store.list()).toEqual([first]);
});

test('a name that was claimed before a power cut is free only for the same node', async () => {
  const store = await storeOf(node);
  await store.prepare();
  await store.layout.claim({ name: nameOf(1), origin: 'scheduled' });
  await expect(add(await peerStore(), 1)).rejects.toThrow('another node');
  expect([await add(store, 1)]).toEqual(await store.list());
});

test("another user's snapshot is skipped, but a read error fails the listing", async () => {
  const store = await storeOf(node);
  await add(store, 1);
  node.files.readText = (path) => Promise.reject(new FileError('read', path, 'EACCES', 'denied'));
  expect(await store.list()).toEqual([]);
  node.files.readText = (path) => Promise.reject(new FileError('read', path, 'EIO', 'failed'));
  await expect(store.list()).rejects.toMatchObject({ code: 'EIO' });
});

test('each node has its own copy of a received snapshot', async () => {
  const store = await storeOf(node);
  const peer = await peerStore();
  const received = { name: 'received-1.snapshot.db', origin: 'received' } as const;
  const ofPeer = await add(peer, 1, received);
  await store.remove(await add(store, 1, received));
  expect([await store.find(ofPeer.sha256), await peer.list()]).toEqual([undefined, [ofPeer]]);
});

test('a node keeps its backups after a restore, and a reinstalled host continues the current ones', async () => {
  const before = await addWithLog(await storeOf(node), 1);
  restoreCluster();
  const store = await storeOf(node);
  const after = await addWithLog(store, 2, historyIdOf(node.spec.cluster));
  expect(await store.list()).toEqual([before, after]);
  expect(await listBaseSnapshots(store)).toHaveLength(2);

  const reinstalled = await peerStore('etcd0');
  await reinstalled.prepare();
  expect(await reinstalled.list()).toEqual([after]);
  expect(await listArchives(reinstalled, await reinstalled.listRestorable())).toMatchObject([
    { logDir: reinstalled.logDir, bases: [{ name: after.name }] },
    { logDir: store.logDir, bases: [{ name: before.name }] },
  ]);
});

test("an earlier release's files are taken over if they are this cluster's, and kept and reported if that is uncertain", async () => {
  const earlier = new SnapshotStore(linuxFiles, dir);
  const unknownHistory = historyIdOf(new BackupNode().spec.cluster);
  const own = await addWithLog(earlier, 1);
  const uncertain = await addWithLog(earlier, 2, unknownHistory);
  const uploaded = await add(earlier, 3, { name: 'received-3.snapshot.db', origin: 'received' });
  const foreign = await add(earlier, 4, { name: nameOf(4, 'staging') });
  const part = createFile(join(dir, 'incoming', 'own.part'));
  restoreCluster();
  const store = await storeOf(node);
  await new Snapshots(node.host).removeInterrupted();

  expect(await listBaseSnapshots(store)).toMatchObject([{ file: earlier.pathOf(own) }]);
  expect(await store.find(uploaded.sha256)).toEqual({ ...uploaded, verified: null });
  for (const snapshot of await earlier.list()) await store.remove(snapshot);
  await pruneBaseSnapshots(store, undefined);
  expect(await earlier.list()).toEqual([uncertain, uploaded, foreign]);
  expect(await store.listUncertain()).toEqual([
    store.pathOf(uncertain),
    store.pathOf(uploaded),
    join(dir, 'log', unknownHistory),
    part,
  ]);
});

test("a renamed cluster keeps an earlier release's snapshot and its log", async () => {
  const { sha256, name } = await addWithLog(new SnapshotStore(linuxFiles, dir), 1);
  restoreCluster();
  node.changeSpec({ cluster: { ...node.spec.cluster, name: 'renamed' } });
  const store = await storeOf(node);
  await store.prepare();
  await pruneBaseSnapshots(store, historyIdOf(node.spec.cluster));
  expect(await listBaseSnapshots(store)).toMatchObject([{ sha256, history }]);
  expect(await store.listUncertain()).toEqual([join(dir, name)]);
});

test('a snapshot with a damaged owner file is kept, and a copy under another name is ignored', async () => {
  const store = await storeOf(node);
  const path = store.pathOf(await addWithLog(store, 1));
  for (const extension of ['db', 'json'])
    cpSync(path.replace(/db$/, extension), join(dir, `copy.snapshot.${extension}`));
  createFile(path.replace('snapshot.db', 'owner.json'), '{');
  expect([await store.list(), await store.listUncertain()]).toEqual([[], [path]]);
});

test.each(['shared', 'state/snapshots'])('foreign files and modes in %s stay as they are', async (name) => {
  dir = join(node.directory, name);
  const directories = ['', 'trial', 'incoming', 'log'].map((each) => join(dir, each));
  const foreign = directories.map((path) => createFile(join(path, 'theirs.part')));
  for (const path of directories) chmodSync(path, 0o1777);
  node.files.makeDirectory = linuxFiles.makeDirectory;
  const store = await storeOf(node);
  const snapshots = new Snapshots(node.host);

  await snapshots.removeInterrupted();
  await snapshots.beginUpload({ sha256: 'a'.repeat(64), bytes: 1 });
  await store.remove(await addWithLog(store, 1));
  await pruneBaseSnapshots(store, undefined);

  expect(foreign.filter(existsSync)).toEqual(foreign);
  expect(directories.map(modeOf)).toEqual(Array(4).fill(0o1777));
  expect([modeOf(store.layout.workDir), await store.listUncertain()]).toEqual([0o700, []]);
});

test("an earlier release's partial upload to the default directory is resumed", async () => {
  const sha256 = 'a'.repeat(64);
  createFile(join(node.host.paths.snapshotsDir, 'incoming', `${sha256}.part`), 'abc');
  const snapshots = new Snapshots(node.host);
  await snapshots.removeInterrupted();
  expect(await snapshots.beginUpload({ sha256, bytes: 9 })).toEqual({ received: 3 });
});

test.each([
  ['shared/etcd', 0o755],
  ['shared-etcd', 0o700],
])('with data in %s, a new directory is private unless etcd must enter it', async (dataDir, mode) => {
  node.files.makeDirectory = linuxFiles.makeDirectory;
  node.changeSpec({ etcd: { dataDir: join(node.directory, dataDir) } });
  await (await storeOf(node)).prepare();
  expect(modeOf(dir)).toBe(mode);
});

test("the node's subdirectory must not be a link or another user's, but NFS may map root to another user", async () => {
  const store = await storeOf(node);
  const { homeDir } = store.layout;
  const assignToOtherUser = (matches: (path: string) => boolean) => {
    node.files.stat = async (path) => ({
      ...(await linuxFiles.stat(path)),
      ...(matches(path) && { uid: 54321 }),
    });
  };
  assignToOtherUser((path) => path === homeDir);
  await expect(store.prepare()).rejects.toThrow('another user');
  assignToOtherUser(() => true);
  await store.prepare();
  rmSync(homeDir, { recursive: true });
  symlinkSync(node.directory, homeDir);
  await expect(store.prepare()).rejects.toThrow('symbolic link');
});
