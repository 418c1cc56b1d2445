import { createHash } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { FakeNode, otherBootstrapId, readFile, writeFile } from '../../../member/testing/fake-node.js';
import { BackupNode } from '../../testing/backup-node.js';
import {
  ensureDirectory,
  listDirectory,
  listHistories,
  markSegmentDamaged,
  readIntactSegment,
} from './layout.js';

function failingFiles(code: string) {
  const fail = (path: string) => Promise.reject(new FileError('read', path, code, code));
  return { ...linuxFiles, list: fail, readRange: fail };
}

test('directories with other names are not listed as histories', async () => {
  const { root, host } = new FakeNode();
  const history = `${otherBootstrapId}-0123456789abcdef`;
  for (const name of [history, `${history}.bak`, `copy-${history}`, 'lost+found'])
    writeFile(join(root, name, 'file'));
  expect(await listHistories(root, host.files)).toEqual([history]);
});

test('a missing directory counts as empty, but an unreadable one does not', async () => {
  expect(await listDirectory('log', failingFiles('ENOENT'))).toEqual([]);
  await expect(listDirectory('log', failingFiles('EIO'))).rejects.toThrow('EIO');
});

test('a segment counts as damaged only after a checksum mismatch or an I/O error', async () => {
  const { root, host } = new FakeNode();
  const path = join(root, 'segment.log');
  const bytes = Buffer.concat([createHash('sha256').update('body').digest(), Buffer.from('body')]);
  writeFile(path, bytes);
  expect(await readIntactSegment(path, host.files)).toHaveLength(bytes.length);
  writeFile(path, bytes.subarray(0, -1));
  expect(await readIntactSegment(path, host.files)).toBeUndefined();
  expect(await readIntactSegment(path, failingFiles('EIO'))).toBeUndefined();
  await expect(readIntactSegment(path, failingFiles('EMFILE'))).rejects.toThrow('EMFILE');
});

test('a damaged segment replaces an earlier damaged copy, and is kept if it is marked twice', async () => {
  const { root, host } = new FakeNode();
  const path = join(root, 'etcd.log/segment.log');
  const marked = join(root, 'etcd.log/segment.damaged');
  writeFile(path, 'new');
  writeFile(marked, 'old');
  await markSegmentDamaged(path, host.files);
  await markSegmentDamaged(path, host.files);
  expect([readFile(path), readFile(marked)]).toEqual([undefined, 'new']);
});

test('a new directory and its missing parent are private', async () => {
  const { root } = new FakeNode();
  await ensureDirectory(join(root, 'log/history'), linuxFiles);
  for (const name of ['log', 'log/history']) expect(statSync(join(root, name)).mode & 0o777).toBe(0o700);
});

test("the worker does not recreate a node's directory, whose mount may have disappeared", async () => {
  const { directory, files } = new BackupNode();
  await expect(ensureDirectory(join(directory, 'etcd', '.etcd-agent-n0-1', 'log'), files)).rejects.toThrow(
    'disappeared',
  );
  expect(readdirSync(directory)).toEqual([]);
});
