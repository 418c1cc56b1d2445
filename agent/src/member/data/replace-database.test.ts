import { chmodSync, existsSync, readdirSync, renameSync, statSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { testPermit } from '../testing/fake-gate.js';
import { FakeNode, readFile, writeFile } from '../testing/fake-node.js';
import { trackSyncs } from '../testing/track-syncs.js';
import { linuxDatabaseFile as database } from './replace-database.js';

let node: FakeNode;
let staging: string;
beforeEach(async () => {
  node = new FakeNode();
  node.writeData();
  utimesSync(node.database, 1, 1);
  staging = join(node.dataDir, 'member/defrag.tmp');
  await database.stage(node.dataDir);
});

/** Runs a script that replaces the database in its data directory, as etcdutl does. */
function defragment({ before = ':', after = ':' } = {}) {
  const tool = join(node.root, 'etcdutl');
  const rewrite = 'read keys <db; printf "compact $keys" >new; mv new db';
  writeFile(tool, `#!/bin/sh\ncd "\${2#*=}/member/snap" || exit 9\n${before}\n${rewrite}\n${after}\n`, 0o755);
  return database.defragment(
    node.host,
    tool,
    node.dataDir,
    {
      timeoutMs: 60_000,
      signal: new AbortController().signal,
    },
    testPermit('defrag'),
  );
}

it('the database is replaced only in the final step, by a synced copy with the same mode', async () => {
  const wasSynced = await trackSyncs();

  chmodSync(node.database, 0o640);
  // Opening a database updates its modification time.
  const replace = await defragment({ before: 'touch -c db' });
  expect(readFile(node.database)).toBe('keys');
  expect(wasSynced(join(staging, 'member/snap/db'))).toBe(true);
  await replace();
  expect(wasSynced(join(node.dataDir, 'member/snap'))).toBe(true);
  expect(readFile(node.database)).toBe('compact keys');
  expect(statSync(node.database).mode & 0o777).toBe(0o640);
});

it('a database that was written to after the copy is not replaced', async () => {
  const replace = await defragment();
  writeFile(node.database, 'KEYS');
  await expect(replace()).rejects.toThrow('changed during');
  expect(readFile(node.database)).toBe('KEYS');
});

it('another database with the same modification time is not replaced', async () => {
  const replace = await defragment();
  renameSync(node.database, `${node.database}.old`);
  writeFile(node.database, 'KEYS');
  utimesSync(node.database, 1, 1);
  await expect(replace()).rejects.toThrow('changed during');
  expect(readFile(node.database)).toBe('KEYS');
});

it('the output of a failed tool is not used', async () => {
  await expect(defragment({ after: 'exit 1' })).rejects.toThrow('etcdutl');
  expect(readFile(node.database)).toBe('keys');
});

it('a removed staging directory or data directory is not recreated', async () => {
  await database.unstage(node.dataDir);
  await expect(defragment()).rejects.toThrow('ENOENT');
  renameSync(node.dataDir, `${node.dataDir}.old`);
  await expect(database.stage(node.dataDir)).rejects.toThrow('ENOENT');
  expect(existsSync(node.dataDir)).toBe(false);
});

it.each(['stage', 'discardCopy'] as const)(
  '%s leaves an empty staging directory and the database',
  async (method) => {
    writeFile(join(staging, 'member/snap/db'), 'partial');
    await database[method](node.dataDir);
    expect(readdirSync(staging)).toEqual([]);
    expect(await database.isStaged(node.dataDir)).toBe(true);
    await database.unstage(node.dataDir);
    expect(await database.isStaged(node.dataDir)).toBe(false);
    expect(readFile(node.database)).toBe('keys');
  },
);

it('only a leftover db.tmp is deleted before an online defragmentation', async () => {
  writeFile(`${node.database}.tmp`);
  await database.beforeOnline(node.dataDir, testPermit('defrag'));
  expect(readdirSync(join(node.dataDir, 'member/snap'))).toEqual(['db']);
});

it('a database that is a symlink is not defragmented offline', async () => {
  renameSync(node.database, `${node.database}.real`);
  symlinkSync('db.real', node.database);
  await expect(database.findTool(node.host, node.dataDir)).rejects.toThrow('is a symlink');
});

it('a database on a separate file system is not defragmented offline', async () => {
  const { stat } = node.host.files;
  node.host.files.stat = async (path) => ({ ...(await stat(path)), dev: -1 });
  await expect(database.findTool(node.host, node.dataDir)).rejects.toThrow('separate file system');
});

it.each([
  ['stage', 'member'],
  ['afterOnline', 'member/snap'],
] as const)('%s syncs the directory %s', async (method, directory) => {
  await database.unstage(node.dataDir);
  const wasSynced = await trackSyncs();
  await database[method](node.dataDir);
  expect(wasSynced(join(node.dataDir, directory))).toBe(true);
});
