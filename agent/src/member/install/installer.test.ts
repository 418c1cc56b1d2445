import { createHash } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { linuxFiles, type TransientUnits } from '@etcd-agent/platform';
import { pack } from 'tar-stream';
import { beforeEach, expect, it } from 'vitest';
import { journal } from '../../heal/plan/testdata/observed-states.js';
import { partialUploadPath } from '../../host/file-upload.js';
import { Mutex } from '../../host/mutex.js';
import { recordDataDir } from '../data/data-dir.js';
import { FakeNode, readFile, restoreHold, writeFile } from '../testing/fake-node.js';
import { selectEtcdBinary } from './activate-binary.js';
import { Installer } from './installer.js';

const script = '#!/bin/sh\necho "etcd Version: 3.6.5"\n';
let node: FakeNode;
let mutex: Mutex;
let installer: Installer;
const at = (name: string) => join(node.paths.privateEtcdDir, name);

beforeEach(async () => {
  node = new FakeNode();
  node.service = 'inactive';
  // The script must pass for a binary of this architecture, and is not relabeled.
  node.host.files.readHead = (path, bytes) =>
    linuxFiles.readHead(path.endsWith('/etcd') ? process.execPath : path, bytes);
  node.host.files.exists = async (path) => path.startsWith(node.root) && linuxFiles.exists(path);
  await node.host.store.saveSpec(node.spec);
  await selectEtcdBinary(node.host, node.writeBinary('3.5.30'));
  mutex = new Mutex();
  installer = new Installer(node.host, mutex, {} as TransientUnits);
});

async function upload(content = script, claimedSha256?: string): Promise<string> {
  const tar = pack();
  tar.entry({ name: 'etcd', mtime: new Date(0) }, content);
  tar.finalize();
  const bytes = gzipSync(await buffer(tar));
  const sha256 = claimedSha256 ?? createHash('sha256').update(bytes).digest('hex');
  writeFile(partialUploadPath(at('incoming'), sha256), bytes);
  return sha256;
}

it('an installation activates the new binary, keeps the old one and is safe to repeat', async () => {
  const sha256 = await upload();
  writeFile(at('incoming/unpacked/etcdutl'), 'from an interrupted installation');
  expect(await installer.file(sha256)).toMatchObject({ version: '3.6.5', changed: true });
  expect(node.activeBinary).toBe(script);
  expect(readdirSync(at('.'))).toEqual(['3.5.30', '3.6.5', 'current']);
  expect(existsSync(at('current/etcdutl'))).toBe(false);
  expect(await installer.file(sha256)).toMatchObject({ changed: false });
});

it.each<[string, () => unknown]>([
  ...(['active', 'activating', 'deactivating', 'restarting'] as const).map((kind): [string, () => void] => [
    `etcd is ${kind}`,
    () => {
      node.service = kind;
    },
  ]),
  ['a repair is in progress', () => node.host.heal.saveJournal(journal())],
  ['a restore is in progress', () => node.host.store.saveSpec({ ...node.spec, hold: restoreHold })],
  ['the member has a WAL', () => node.writeData()],
  [
    'the member has lost its data',
    () =>
      node.host.store.saveDataDirRecord({
        path: node.dataDir,
        dev: 1,
        ino: 2,
        bootstrapId: node.spec.cluster.bootstrapId,
        stage: 'begun',
      }),
  ],
])('the binary is not replaced if %s', async (_, arrange) => {
  const sha256 = 'b'.repeat(64);
  await arrange();
  await expect(installer.beginUpload({ sha256, bytes: 1 })).rejects.toThrow('cannot replace etcd');
  await expect(installer.file(sha256)).rejects.toThrow('cannot replace etcd');
});

it('the binary is not replaced if etcd starts while the installer waits for the mutex, and a retry succeeds', async () => {
  mutex.run = (act) => {
    node.service = 'active';
    return act();
  };
  const sha256 = await upload();
  await expect(installer.file(sha256)).rejects.toThrow('etcd is running');
  expect(node.activeBinary).toBe('3.5.30');
  node.service = 'inactive';
  await new Installer(node.host, new Mutex(), {} as TransientUnits).file(sha256);
  expect(node.activeBinary).toBe(script);
  expect(readdirSync(at('.'))).toEqual(['3.5.30', '3.6.5', 'current']);
});

it.each<[string, () => Promise<string>]>([
  ['has SHA-256', () => upload(script, 'b'.repeat(64))],
  ['cannot run', () => upload('#!/bin/sh\nexit 1\n')],
  [
    'is built for',
    () => {
      node.host.files.readHead = linuxFiles.readHead;
      return upload();
    },
  ],
])('a file that is rejected with "%s" is deleted instead of being activated', async (message, send) => {
  await expect(installer.file(await send())).rejects.toThrow(message);
  expect(node.activeBinary).toBe('3.5.30');
  expect(readdirSync(at('incoming'))).toEqual([]);
});

it('staging for an upgrade changes neither the active binary nor another build of the same version', async () => {
  node.service = 'active';
  node.writeBinary('3.6.5');
  expect(await installer.beginUpload({ sha256: 'b'.repeat(64), bytes: 1, forLater: true })).toEqual({
    received: 0,
  });
  const { path } = await installer.fileForLater(await upload());
  expect([readFile(path), readFile(at('3.6.5/etcd')), node.activeBinary]).toEqual([
    script,
    '3.6.5',
    '3.5.30',
  ]);
});

it('a package is not installed over a broken binary, or for a member whose binary is missing', async () => {
  await expect(installer.package()).rejects.toMatchObject({ kind: 'refused' });
  rmSync(at('current/etcd'));
  node.writeData();
  await expect(installer.package()).rejects.toThrow('contains member data');
});

it('installing the same file again restores a deleted binary', async () => {
  await installer.file(await upload());
  rmSync(at('current/etcd'));
  await installer.file(await upload());
  expect(node.activeBinary).toBe(script);
});

it("a retired node's data does not block an installation", async () => {
  const { spec, host } = node;
  node.writeData();
  await recordDataDir(host, spec, 'begun');
  await host.store.retire({ at: host.clock.now().toISOString(), by: 'ann', memberId: spec.memberId, spec });
  expect(await installer.file(await upload())).toMatchObject({ version: '3.6.5', changed: true });
});
