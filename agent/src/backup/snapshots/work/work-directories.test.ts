import { mkdirSync, readdirSync, symlinkSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import * as platform from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { DirectoryGate } from '../../directory/directory-gate.js';
import { hungDirectory } from '../../directory/inspect-directory.js';
import { BackupNode } from '../../testing/backup-node.js';
import { createFile, sha256Of, snapshotBytes } from '../../testing/data-files.js';
import { Snapshots } from '../snapshots.js';

const bytes = snapshotBytes();
const sha256 = sha256Of(bytes);

/** A node with a share, and with separate state and data disks. `free` is in MiB. */
function setUp() {
  const node = new BackupNode();
  const dirs = { share: join(node.directory, 'share'), state: node.host.paths.stateDir, data: node.dataDir };
  const free = { share: 1_000, state: 1_000, data: 1_000 };
  const diskOf = (path: string) => path.slice(node.directory.length).split('/')[1] as keyof typeof dirs;
  for (const path of Object.values(dirs)) mkdirSync(path);
  node.changeSpec({ snapshots: { dir: dirs.share } });
  node.healState.fileSystem = { dataDir: dirs.data, id: 'disk' };
  Object.assign(node.host.store, { identity: async () => ({ tokenId: '' }) });
  node.files.freeBytes = async (path) => free[diskOf(path)] * 1024 ** 2;
  node.files.stat = async (path) => ({
    ...(await platform.linuxFiles.stat(path)),
    dev: Object.keys(dirs).indexOf(diskOf(path)),
  });
  vi.spyOn(platform, 'isOnLocalDisk').mockResolvedValue(false);
  const snapshots = new Snapshots(node.host);
  /** Each step runs in a new agent process. Returns the disk that has the file. */
  const receive = async () => {
    await new Snapshots(node.host).beginUpload({ sha256, bytes: bytes.length });
    await new Snapshots(node.host).receivePiece({ sha256, offset: 0, attachment: bytes });
    await new Snapshots(node.host).verify(sha256, false);
    return diskOf((await snapshots.finder.require(sha256)).store.directory);
  };
  return { node, dirs, free, snapshots, receive };
}

test.each([
  ['state', {}],
  ['data', { state: 300 }],
  ['share', { state: 300, data: 300 }],
])('a file is received, found and deleted on the %s disk', async (expected, sizes) => {
  const { node, free, snapshots, receive } = setUp();
  Object.assign(free, sizes);
  expect(await receive()).toBe(expected);
  expect(await snapshots.forget(sha256)).toEqual({ removed: true });
  expect(node.listFiles(/received|part|probe/)).toEqual([]);
});

test('without space on any disk, the refusal says how much each needs', async () => {
  const { node, dirs, free, receive } = setUp();
  Object.assign(free, { share: 1, state: 300, data: 500 });
  truncateSync(createFile(join(dirs.data, 'member', 'snap', 'db')), 200 * 1024 ** 2);
  await expect(receive()).rejects.toThrow(
    /share has 1.00 MiB free, but needs 128.*state has 300.*needs 384.*data has 500.*needs 584/,
  );
  expect(node.listFiles(/part/)).toEqual([]);
});

test('nothing is written below an unmounted data disk', async () => {
  const { node, dirs, free, receive } = setUp();
  free.state = 0;
  node.healState.fileSystem = { dataDir: dirs.data, id: 'another disk' };
  expect([await receive(), readdirSync(dirs.data)]).toEqual(['share', []]);
});

test('a symlink in the data directory is not used', async () => {
  const { dirs, free, receive } = setUp();
  free.state = 0;
  symlinkSync(dirs.state, join(dirs.data, '.etcd-agent-work'));
  expect(await receive()).toBe('share');
});

test('a disk that rejects writes is passed over', async () => {
  const { node, dirs, receive } = setUp();
  const { writeAtomic } = node.files;
  node.files.writeAtomic = (path, ...rest) =>
    path.startsWith(dirs.state)
      ? Promise.reject(new platform.FileError('write', path, 'EROFS', 'read-only'))
      : writeAtomic(path, ...rest);
  expect(await receive()).toBe('data');
});

test('a large share that rejects writes does not count as space for working files', async () => {
  const { dirs, free, snapshots } = setUp();
  Object.assign(free, { share: 9_000, state: 300, data: 0 });
  expect(await snapshots.work.capacity({ isWritable: true })).toMatchObject({ directory: dirs.share });
  expect(await snapshots.work.capacity({ isWritable: false })).toEqual({
    directory: dirs.state,
    freeBytes: 44 * 1024 ** 2,
  });
});

describe('a 2 GiB snapshot on a share, with no local space for a copy of it', () => {
  const mib = 1024 ** 2;
  const denied = new Fault('failed', 'permission denied');

  function testWith(errors: { share?: Fault; data?: Fault }, dataMiB = 5_120) {
    const { dirs, free, snapshots } = setUp();
    Object.assign(free, { share: 99_000, state: 0, data: dataMiB });
    truncateSync(createFile(join(dirs.data, 'member', 'snap', 'db')), 2_048 * mib);
    const request = { bytes: 2_176 * mib, extraBytes: 2_048 * mib, isRoutine: true };
    return snapshots.work.useForTest(request, async ({ directory }, reserveBytes) => {
      const disk = directory === dirs.share ? 'share' : 'data';
      if (errors[disk] !== undefined) throw errors[disk];
      return { disk, reserveBytes };
    });
  }

  test('is tested on the share if that works', async () => {
    expect(await testWith({})).toEqual({ disk: 'share' });
  });

  test("is otherwise tested on a local disk, which keeps etcd's reserve", async () => {
    expect(await testWith({ share: denied })).toEqual({ disk: 'data', reserveBytes: 2_304 * mib });
  });

  test.each([
    ["would take etcd's reserve", { share: denied }, 4_400],
    ['fails too', { share: denied, data: denied }, 5_120],
  ])('fails with the required space if the local test %s', async (_, errors, dataMiB) => {
    await expect(testWith(errors, dataMiB)).rejects.toThrow(/permission denied.*data has .* needs 6.38 GiB/);
  });

  test('is not tested again if etcd rejects it', async () => {
    const rejected = new Fault('refused', 'invalid database');
    await expect(testWith({ share: rejected })).rejects.toBe(rejected);
  });
});

test('work that is stuck on a hung share blocks that directory, but no other', async () => {
  const { dirs, free, snapshots } = setUp();
  Object.assign(free, { state: 0, data: 0 });
  const probe = vi.fn(async () => {});
  const gate = new DirectoryGate(platform.systemClock, probe);
  gate.add(dirs.share);
  platform.setFileGate(gate);
  onTestFinished(() => platform.setFileGate(undefined));
  let release = () => {};
  const stuck = snapshots.withWorkDirectory('testing', { bytes: 1 }, async () => {
    probe.mockRejectedValueOnce(hungDirectory(dirs.share));
    gate.refresh(dirs.share).catch(() => {});
    await new Promise<void>((resolve) => {
      release = resolve;
    });
  });
  await expect(stuck).rejects.toThrow('not responding');
  await gate.refresh(dirs.share);
  const next = () => snapshots.withWorkDirectory('testing', { bytes: 1 }, async ({ directory }) => directory);
  await expect(next()).rejects.toThrow('not responding');
  free.state = 1_000;
  expect(await next()).toContain(dirs.state);
  free.state = 0;
  release();
  await expect.poll(next).toBe(dirs.share);
});

test('no directory is created below a mount that has disappeared since the last probe', async () => {
  const { dirs } = setUp();
  const probe = vi.fn().mockResolvedValueOnce(undefined).mockRejectedValue(hungDirectory(dirs.share));
  const gate = new DirectoryGate(platform.systemClock, probe);
  gate.add(dirs.share);
  platform.setFileGate(gate);
  onTestFinished(() => platform.setFileGate(undefined));
  await expect(
    platform.linuxFiles.makeDirectory(join(dirs.share, 'etcd'), { mode: 0o700 }),
  ).rejects.toThrow();
  expect(readdirSync(dirs.share)).toEqual([]);
});
