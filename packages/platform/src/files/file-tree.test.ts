import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { needsMounts } from '../testing/prerequisites.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { linuxFiles as files } from './linux-files.js';

function treeWith(...names: string[]): string {
  const root = temporaryDirectory();
  for (const name of names) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), '');
  }
  return root;
}

test.each([
  'trial',
  'incoming',
  'log',
  'etcd/incoming',
  'data.quarantine-1',
  '.etcd-agent-work/..',
  'member/backup',
])('removeTree rejects %s, which is not known to be ours', async (name) => {
  const root = treeWith(`${name}/mine`);
  await expect(files.removeTree(`${root}/${name}`)).rejects.toMatchObject({ code: 'EINVAL' });
  expect(existsSync(join(root, name, 'mine'))).toBe(true);
});

test('removeTree rejects a relative path', async () => {
  await expect(files.removeTree('.etcd-agent-missing')).rejects.toMatchObject({ code: 'EINVAL' });
});

test("removeTree deletes etcd's files, and keeps an operator's", async () => {
  const id = '0000000000000002-00000000000186a1';
  const snap = [
    'db',
    'db.tmp',
    'db.tmp.123',
    'tmp456',
    `${id}.snap`,
    `${id}.snap.broken`,
    '00000000000186a1.snap.db',
    'db.bak',
  ];
  const wal = ['0.tmp', `${id}.wal`, `${id}.wal.broken`];
  const root = treeWith(
    ...snap.map((name) => `member/snap/${name}`),
    ...wal.map((name) => `member/wal/${name}`),
    'member/defrag.tmp/any',
  );
  await files.removeTree(join(root, 'member'));
  expect(readdirSync(root, { recursive: true })).toEqual(['member', 'member/snap', 'member/snap/db.bak']);
});

test('removeIfEmpty removes nothing but an empty directory', async () => {
  const root = treeWith('full/file', 'file');
  mkdirSync(join(root, 'empty'));
  for (const name of ['full', 'file', 'empty', 'missing']) await files.removeIfEmpty(join(root, name));
  expect(readdirSync(root)).toEqual(['file', 'full']);
});

describe.runIf(process.platform === 'linux' && needsMounts())('on a bind mount', () => {
  function bindOntoItself(path: string, options = 'rw'): void {
    execFileSync('mount', ['-o', `bind,${options}`, path, path]);
    onTestFinished(() => void execFileSync('umount', [path]));
  }

  test('removeTree deletes nothing', async () => {
    const root = treeWith('member/snap/db');
    bindOntoItself(join(root, 'member/snap'));
    await expect(files.removeTree(join(root, 'member'))).rejects.toMatchObject({ code: 'EBUSY' });
    expect(existsSync(join(root, 'member/snap/db'))).toBe(true);
  });

  test.each([
    ['data', 'rw', undefined],
    ['data', 'ro', 'is on a read-only file system'],
    ['data/member', 'rw', 'is a mount point'],
  ])('with %s mounted %s, moveBlocker reports: %s', async (mounted, options, why) => {
    const root = treeWith('data/member/snap/db');
    bindOntoItself(join(root, mounted), options);
    expect(await files.moveBlocker(join(root, 'data/member'))).toBe(why && `${root}/${mounted} ${why}`);
  });
});
