import { join } from 'node:path';
import { expect, test } from 'vitest';
import { confHeader } from '../../member/config/etcd-files.js';
import { FakeNode, readFile, writeFile } from '../../member/testing/fake-node.js';
import { ManagedFiles } from './managed-files.js';

async function managedKey() {
  const node = new FakeNode();
  const path = node.paths.etcdKey;
  const managed = await ManagedFiles.open(node.host, { dropIns: [] }, 1);
  const write = (text: string) => managed.files.writeAtomic(path, text, { mode: 0o600 });
  const unrestored = () => managed.check().then(() => managed.unrestored());
  await write('own secret');
  return { node, path, managed, write, unrestored };
}

test('a foreign version is copied before it is overwritten', async () => {
  const { node, path, write, unrestored } = await managedKey();
  writeFile(path, 'foreign');
  await write('new');
  const { rewrittenDir } = node.paths;
  const copies = await node.host.files.list(rewrittenDir);
  expect(copies.map((name) => readFile(join(rewrittenDir, name)))).toEqual(['foreign']);
  expect([readFile(path), await unrestored()]).toEqual(['new', []]);
});

test('a file is restored even if the foreign version cannot be copied', async () => {
  const { node, path, write, unrestored } = await managedKey();
  writeFile(path, 'foreign');
  node.failOn(node.paths.rewrittenDir);
  expect(await unrestored()).toEqual([path]);
  await write('new');
  expect(readFile(path)).toBe('new');
});

test.each(['before', 'after'])(
  'a write that fails %s the rename is not mistaken for a foreign change',
  async (when) => {
    const { node, path, write, unrestored } = await managedKey();
    node.beforeChange = () => {
      if (when === 'after') writeFile(path, 'new');
      throw new Error('I/O error');
    };
    await expect(write('new')).rejects.toThrow('I/O error');
    expect(await unrestored()).toEqual([]);
  },
);

test('a removal waits for an earlier write of the same file', async () => {
  const { path, managed, write, unrestored } = await managedKey();
  writeFile(path, 'foreign');
  await Promise.all([write('new'), managed.files.remove(path)]);
  expect([readFile(path), await unrestored()]).toEqual([undefined, []]);
});

test.each(['write', 'removal'])('the record contains no key, and is deleted before a %s', async (change) => {
  const { node, path, managed, write } = await managedKey();
  await managed.save();
  let record = readFile(node.paths.writtenFiles);
  expect(record).not.toContain('own secret');
  node.beforeChange = (target) => {
    if (target === path) record = readFile(node.paths.writtenFiles);
  };
  await (change === 'write' ? write('new') : managed.files.remove(path));
  expect(record).toBeUndefined();
});

test.each(['accepted', 'released', 'reverted'])(
  'a rewritten file needs no restoring once it is %s',
  async (how) => {
    const { path, managed, unrestored } = await managedKey();
    writeFile(path, 'foreign');
    await managed.trackExisting([]);
    expect(await unrestored()).toEqual([path]);
    if (how === 'accepted') await managed.accept(path);
    if (how === 'released') await managed.release();
    if (how === 'reverted') writeFile(path, 'own secret');
    expect(await unrestored()).toEqual([]);
  },
);

test("existing files are tracked, except for excluded files and another program's etcd.conf", async () => {
  const { node, managed } = await managedKey();
  const { etcdConf, etcdCa, peerCa } = node.paths;
  const paths = [etcdConf, etcdCa, peerCa];
  for (const path of paths) writeFile(path, 'existing');
  await managed.trackExisting([peerCa]);
  expect(paths.filter((path) => managed.lastWritten(path))).toEqual([etcdCa]);
  writeFile(etcdConf, confHeader);
  await managed.trackExisting([]);
  expect(paths.filter((path) => managed.lastWritten(path))).toEqual(paths);
});

test('a file that the agent moves into place is watched', async () => {
  const { node, path, managed, unrestored } = await managedKey();
  const { peerKey } = node.paths;
  writeFile(peerKey);
  await managed.files.remove(peerKey);
  await managed.files.move(path, peerKey);
  writeFile(peerKey, 'foreign');
  expect(await unrestored()).toEqual([peerKey]);
});
