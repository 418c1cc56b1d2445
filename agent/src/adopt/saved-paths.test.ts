import { existsSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { chownData, originalOwner, restorePath, savePath } from './saved-paths.js';
import { bareHost } from './testing/layouts.js';

test('a file is restored if only its content, mode, owner or type has changed, or its directory is gone', async () => {
  const { fake, host } = bareHost({ 'etc/etcd/conf': 'old', twin: 'old' });
  const { files } = host;
  const path = fake.path('etc/etcd/conf');
  const inspect = () => fake.footprint((each) => each === path);
  const original = inspect();
  const { mode } = (await files.stat(path)) as { mode: number };
  const saved = await savePath(host, path);
  expect(await files.stat(fake.path(`agent/adoption/files${path}`))).toMatchObject({ mode: 0o600 });
  for (const change of [
    () => files.writeAtomic(path, 'new', { mode }),
    () => files.writeAtomic(path, 'old', { mode: 0o666 }),
    () => files.writeAtomic(path, 'old', { mode, owner: { uid: 1, gid: 0 } }),
    () => files.writeAtomic(path, 'old', { mode, owner: { uid: 0, gid: 1 } }),
    () => files.writeLink(path, fake.path('twin')),
    () => rmSync(fake.path('etc/etcd'), { recursive: true }),
  ]) {
    await change();
    await restorePath(host, saved);
    expect(inspect()).toEqual(original);
  }
});

test('a directory that the agent created is removed only if it is empty', async () => {
  const { fake, host } = bareHost({ 'new/foreign': '', link: '->new' });
  for (const name of ['link', 'new']) await restorePath(host, { kind: 'absent', path: fake.path(name) });
  expect([existsSync(fake.path('link')), existsSync(fake.path('new/foreign'))]).toEqual([false, true]);
  rmSync(fake.path('new/foreign'));
  await restorePath(host, { kind: 'absent', path: fake.path('new') });
  expect(existsSync(fake.path('new'))).toBe(false);
});

test('a linked directory is saved with its permissions, and an inaccessible path is refused', async () => {
  const { fake, host } = bareHost({ link: '->data' });
  expect(await savePath(host, fake.path('link'))).toMatchObject({ kind: 'directory' });
  Object.assign(host.files, { stat: async () => ({ kind: 'unknown' }) });
  await expect(savePath(host, fake.dataDir)).rejects.toThrow('cannot back up');
});

test.each([
  { uid: 1, gid: 0 },
  { uid: 0, gid: 1 },
])("only etcd's files get the owner %j, and symlinks among them are not followed", async (owner) => {
  const { fake, host, system } = bareHost({
    'data/notes': '',
    'data/member/snap/db.bak': '',
    'etc/shadow': '',
    'data/member/link': '->../../etc',
    wal: '->data/member/wal',
  });
  await chownData(host.files, system, { dataDir: fake.dataDir, walDir: fake.path('wal') }, () => owner);
  for (const name of ['data', 'data/member/snap/db', 'wal'])
    expect(await host.files.stat(fake.path(name))).toMatchObject(owner);
  for (const name of ['data/notes', 'data/member/snap/db.bak', 'data/member/link', 'data/member/link/shadow'])
    expect(await host.files.stat(fake.path(name))).toMatchObject({ uid: 0, gid: 0 });
});

test('a file that etcd created after the takeover gets the original owner of its directory', () => {
  const owners = { '/data': { uid: 1, gid: 1 }, '/data/wal': { uid: 2, gid: 2 } };
  expect(originalOwner(owners, '/data/wal/new.wal')).toEqual({ uid: 2, gid: 2 });
  expect(originalOwner(owners, '/other')).toBeUndefined();
});

test('restoring a file does not open up its private directory', async () => {
  const { fake, host } = bareHost({ 'private/key': 'old' });
  await host.files.setAccess(fake.path('private'), { mode: 0o700 });
  await restorePath(host, await savePath(host, fake.path('private/key')));
  expect(await host.files.stat(fake.path('private'))).toMatchObject({ mode: 0o700 });
});

test("a file and a directory of etcd's user are restored with their owner and mode", async () => {
  const { fake, host } = bareHost();
  const original = { mode: 0o750, owner: { uid: 7, gid: 8 } };
  const changed = { mode: 0o700, owner: { uid: 0, gid: 0 } };
  const paths = [fake.path('ssl'), fake.path('ssl/key')] as const;
  await host.files.makeDirectory(paths[0], original);
  await host.files.writeAtomic(paths[1], 'old', original);
  const saved = await Promise.all(paths.map((path) => savePath(host, path)));
  await host.files.setAccess(paths[0], changed);
  await host.files.writeAtomic(paths[1], 'new', changed);
  for (const each of saved) await restorePath(host, each);
  for (const path of paths)
    expect(await host.files.stat(path)).toMatchObject({ mode: 0o750, uid: 7, gid: 8 });
});
