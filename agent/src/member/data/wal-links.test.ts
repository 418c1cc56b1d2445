import { chownSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setSymlinkGuard } from '@etcd-agent/platform';
import { expect, it } from 'vitest';
import { createEtcdSymlink } from '../testing/etcd-symlink.js';
import { FakeNode, otherBootstrapId as uuid, writeFile } from '../testing/fake-node.js';
import {
  linkExistingWal,
  linkNewWal,
  modifiableWalParentDir,
  walParentDirOf,
  walPathOf,
} from './wal-links.js';

it.each([
  [`etcd-wal-${uuid}/wal`, true],
  [`etcd-wal-${uuid}/other`, false],
  [`etcd-wal-${uuid}.backup/wal`, false],
  ['shared/wal', false],
])('the parent of the WAL link target %s may be deleted: %s', async (name, isOwn) => {
  const { host, root } = new FakeNode();
  const target = join(root, name);
  mkdirSync(target, { recursive: true });
  symlinkSync(target, join(root, 'link'));
  expect(await modifiableWalParentDir(host.files, join(root, 'link'))).toBe(
    isOwn ? dirname(target) : undefined,
  );
});

it('a repeated first start reuses its WAL home only while walDir is unchanged', async () => {
  const { host, dataDir, walDisk } = new FakeNode();
  const homeFor = async (walDir: string | undefined) => {
    await linkNewWal(host, { dataDir, walDir }, undefined);
    return walParentDirOf(host.files, dataDir);
  };
  expect(await homeFor(walDisk)).toBe(await homeFor(walDisk));
  expect(await homeFor(`${walDisk}2`)).toContain(`${walDisk}2/`);
  expect(await homeFor(undefined)).toBeUndefined();
});

it("a first start keeps the operator's own WAL link", async () => {
  const { host, dataDir, walDisk } = new FakeNode();
  mkdirSync(join(dataDir, 'member'), { recursive: true });
  symlinkSync(walDisk, walPathOf(dataDir));
  await linkNewWal(host, { dataDir }, undefined);
  expect(await host.files.readLink(walPathOf(dataDir))).toBe(walDisk);
});

it("etcd's WAL path is redirected to the member's WAL only once that exists", async () => {
  const { host, dataDir, walDisk: walDir } = new FakeNode();
  const configured = join(dataDir, 'member/wal-parent/wal');
  await linkNewWal(host, { dataDir, walDir }, undefined);
  await linkExistingWal(host.files, { dataDir, walDir });
  mkdirSync(configured);
  rmSync(walPathOf(dataDir), { recursive: true });
  writeFile(join(walPathOf(dataDir), 'moved-back.wal'));
  await linkExistingWal(host.files, { dataDir, walDir });
  expect(readdirSync(configured)).toEqual(['moved-back.wal']);
});

it("the etcd user's link permits deleting a WAL home only if that user owns the home", async () => {
  const { host, root } = new FakeNode();
  const link = join(root, 'link');
  const home = join(root, `etcd-wal-${uuid}`);
  const uid = createEtcdSymlink(join(home, 'wal'), link);
  setSymlinkGuard({ etcdUid: async () => uid, trustedDirectories: [] });
  expect(await modifiableWalParentDir(host.files, link)).toBeUndefined();
  mkdirSync(home);
  chownSync(home, uid, -1);
  expect(await modifiableWalParentDir(host.files, link)).toBe(home);
});
