import { execSync } from 'node:child_process';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type DirectoryProbe, linuxFiles, systemClock } from '@etcd-agent/platform';
import { historyIdOf } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { ActiveConditions } from '../../heal/active-conditions.js';
import { BackupNode } from '../testing/backup-node.js';
import { SnapshotDirectoryWatch } from './directory-watch.js';

function setUp() {
  const node = new BackupNode();
  mkdirSync(node.host.paths.stateDir, { recursive: true });
  node.host.store.identity = async () => undefined;
  const mountPoint = join(node.directory, 'mnt');
  const dir = join(mountPoint, 'etcd');
  const mounted = {
    kind: 'responds',
    path: dir,
    mountPoint,
    freeBytes: 1024 ** 3,
    isWritable: true,
  } as const;
  const world = { found: mounted as DirectoryProbe, fstab: '' };
  node.files.readText = async (path) => (path === '/etc/fstab' ? world.fstab : linuxFiles.readText(path));
  const conditions = new ActiveConditions(systemClock);
  const healer = { conditions, events: { record: async () => {} } as never };
  const onUnavailable = vi.fn(async () => {});
  /** Each check uses a new watch, as after a restart. */
  async function check(directory = dir) {
    node.changeSpec({ snapshots: { dir: directory } });
    const watch = new SnapshotDirectoryWatch(
      { ...node.host, clock: systemClock },
      healer,
      async () => world.found,
    );
    watch.onUnavailable = onUnavailable;
    await watch.checkCurrent();
    await watch.checkPrevious();
    return conditions.waiting().map(({ reason }) => reason);
  }
  const remedy = () => String(conditions.waiting()[0]?.evidence?.remedy);
  return { node, dir, mounted, world, check, remedy, onUnavailable };
}

test('a mount that disappears is reported until it returns or the operator accepts the disk below', async () => {
  const { dir, mounted, world, check, remedy } = setUp();
  const unmounted = { ...mounted, mountPoint: '/' };
  world.found = unmounted;
  expect(await check()).toEqual([]);
  for (let round = 0; round < 2; round += 1) {
    world.found = mounted;
    expect(await check()).toEqual([]);
    world.found = unmounted;
    expect(await check()).toEqual([`cannot use ${dir}: ${mounted.mountPoint} is not mounted`]);
  }
  execSync(remedy().split('that mount: ')[1]!);
  expect(await check()).toEqual([]);
});

test("a new directory does not need the previous one's mount", async () => {
  const { node, mounted, world, check } = setUp();
  await check();
  world.found = { ...mounted, mountPoint: '/' };
  expect(await check(join(node.directory, 'local'))).toEqual([]);
});

test('a mount that the agent has never seen is found in fstab', async () => {
  const { mounted, world, check } = setUp();
  world.fstab = `server:/backups ${mounted.mountPoint} nfs defaults 0 0\n`;
  world.found = { ...mounted, mountPoint: '/' };
  expect(await check()).toEqual([expect.stringContaining('is not mounted')]);
});

test('a full or read-only directory is reported but stays usable, unlike a stale one', async () => {
  const { dir, mounted, world, check, onUnavailable } = setUp();
  world.found = { ...mounted, freeBytes: 0 };
  expect(await check()).toEqual([`the file system of ${dir} is full`]);
  world.found = { ...mounted, isWritable: false };
  expect(await check()).toEqual([`${dir} is not writable`]);
  expect(onUnavailable).not.toHaveBeenCalled();
  world.found = { kind: 'failed', reason: 'Stale file handle' };
  expect(await check()).toEqual([`cannot use ${dir}: Stale file handle`]);
  expect(onUnavailable).toHaveBeenCalledOnce();
});

test("the gate never covers etcd's data or the default directory", async () => {
  const { node, world, check } = setUp();
  world.found = { kind: 'hung' };
  expect(await check()).toHaveLength(1);
  for (const directory of [node.dataDir, node.directory, node.host.paths.snapshotsDir])
    expect(await check(directory)).toEqual([]);
});

test("snapshots in a previous directory are reported until they are moved, and another cluster's stay", async () => {
  const { node, dir, check, remedy } = setUp();
  const { name } = node.addSnapshot();
  const foreign = node.addSnapshot({ name: `${node.spec.cluster.name}-2-20250101T000000Z-rev1.snapshot.db` });
  await check();
  expect(await check()).toEqual([expect.stringContaining(`${node.host.paths.snapshotsDir} still has 1 of`)]);
  execSync(remedy());
  expect(await check()).toEqual([]);
  expect(readdirSync(dir)).toContain(name);
  expect(readdirSync(dir)).not.toContain(foreign.name);

  const setHistory = (history: string) =>
    writeFileSync(
      join(dir, name.replace('snapshot.db', 'owner.json')),
      JSON.stringify({ node: node.spec.node, history }),
    );
  setHistory(historyIdOf(node.spec.cluster));
  expect(await check(`${dir}2`)).toEqual([expect.stringContaining(`${dir} still has 1 of`)]);
  setHistory('of a cluster with the same name');
  expect(await check(`${dir}2`)).toEqual([]);
});

test('another path to the same directory leaves nothing behind', async () => {
  const { node, check } = setUp();
  node.addSnapshot();
  const link = join(node.directory, 'link');
  symlinkSync(node.host.paths.snapshotsDir, link);
  expect(await check(link)).toEqual([]);
});

test('the copy from a restore counts as left behind, because it no longer expires', async () => {
  const { node, check } = setUp();
  node.addSnapshot({ name: 'received-1.snapshot.db', origin: 'received' });
  expect(await check()).toEqual([expect.stringContaining('still has 1 of')]);
});

test('a file in place of the directory points to the setting', async () => {
  const { dir, world, check, remedy } = setUp();
  world.found = { kind: 'notDirectory' };
  expect(await check()).toEqual([`cannot use ${dir}: it is not a directory`]);
  expect(remedy()).toContain('snapshots.dir');
});
