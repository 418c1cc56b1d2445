/** Tests that the file layer makes its changes durable. */
import { existsSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { recordSyncs } from '../testing/file-handles.js';
import { needsRoot } from '../testing/prerequisites.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { chownAndSyncTree } from './fsync.js';
import { appendAt, replaceSymlink, syncFile } from './large-file.js';
import { linuxFiles as files } from './linux-files.js';

function createTree(): (name: string) => string {
  const directory = temporaryDirectory();
  for (const name of ['a', 'b']) mkdirSync(join(directory, name));
  writeFileSync(join(directory, 'a/file'), '');
  return (name) => join(directory, name);
}

test.each<[string, string[], (at: (name: string) => string) => Promise<unknown>]>([
  ['removing a file', ['a'], (at) => files.remove(at('a/file'))],
  ['moving a directory', ['b', '.'], (at) => files.move(at('a'), at('b/a'))],
  ['appending to a new file', ['b/log', 'b'], (at) => files.appendDurable(at('b/log'), 'line')],
  ['writing a symlink', ['b'], (at) => files.writeLink(at('b/link'), 'target')],
  ['replacing a symlink', ['b'], (at) => replaceSymlink(at('b/link'), 'target')],
  ['appending a chunk', ['a/file'], (at) => appendAt(at('a/file'), 0, Buffer.of(1))],
  ['finishing an upload', ['a/file'], (at) => syncFile(at('a/file'))],
  ["taking over another program's tree", ['a/file', 'a'], (at) => chownAndSyncTree(at('a'))],
])('%s syncs %j', async (_, expected, change) => {
  const at = createTree();
  const synced = await recordSyncs(at('.'));
  await change(at);
  expect(synced).toEqual(expected);
});

test('a moved file keeps its old name until the new one is durable', async () => {
  const at = createTree();
  const synced = await recordSyncs(
    at('.'),
    () => `: ${['a', 'b'].filter((each) => existsSync(at(`${each}/file`)))}`,
  );
  await files.move(at('a/file'), at('b/file'));
  expect([synced[0], synced.at(-1)]).toEqual(['b: a,b', 'a: b']);
});

test('a tree that contains a symlink is rejected', async () => {
  const at = createTree();
  symlinkSync(at('b'), at('a/link'));
  await expect(chownAndSyncTree(at('a'))).rejects.toMatchObject({ code: 'ELOOP' });
});

test.runIf(needsRoot())('every entry of a tree gets the new owner', async () => {
  const at = createTree();
  const owner = { uid: 1234, gid: 2345 };
  await chownAndSyncTree(at('a'), owner);
  for (const name of ['a', 'a/file']) expect(statSync(at(name))).toMatchObject(owner);
});
