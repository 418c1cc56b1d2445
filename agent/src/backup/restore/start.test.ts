import { expect, test } from 'vitest';
import { fakeGate, permitAnyStart } from '../../member/testing/fake-gate.js';
import { FakeNode, readFile, writeFile } from '../../member/testing/fake-node.js';
import { BackupNode, ownIds } from '../testing/backup-node.js';
import { writeWal } from '../testing/data-files.js';
import { startForOperation } from './start.js';

test('a restore starts etcd only on the restored data, and only without a blocker', async () => {
  const node = new BackupNode({ hold: { kind: 'restore', id: 'one' } });
  const start = (id: string, blocker?: string) =>
    startForOperation(node.host, id, () => fakeGate(() => blocker).permitStart('restore'));
  node.isRunning = false;
  await expect(start('one')).rejects.toThrow('contains no data');
  writeWal(node.dataDir, ownIds);
  await expect(start('two')).rejects.toThrow('not active');
  await expect(start('one', 'the log is behind')).rejects.toThrow('the log is behind');
  expect(node.isRunning).toBe(false);
  await start('one');
  expect(node.isRunning).toBe(true);
});

test('etcd does not start if its unit cannot be installed', async () => {
  const node = new BackupNode({ hold: { kind: 'undo', id: 'one' } });
  node.isRunning = false;
  writeWal(node.dataDir, ownIds);
  node.host.services.install = () => Promise.reject(new Error('masked'));
  await expect(startForOperation(node.host, 'one', permitAnyStart)).rejects.toThrow('masked');
  expect(node.isRunning).toBe(false);
});

test('damaged TLS files are restored before etcd starts', async () => {
  const node = new FakeNode();
  node.service = 'inactive';
  node.writeData();
  node.host.store.spec = async () => ({ ...node.spec, hold: { kind: 'restore', id: 'one' } as never });
  const { certificate } = await node.writeCertificates();
  writeFile(node.paths.peerCert, 'damaged');
  let loaded: string | undefined;
  node.beforeChange = (target) => {
    if (target === 'start') loaded = readFile(node.paths.peerCert);
  };
  await startForOperation(node.host, 'one', permitAnyStart);
  expect(loaded).toBe(certificate);
});
