import { rmSync } from 'node:fs';
import { expect, it } from 'vitest';
import { packagedEtcdPath } from '../binary/etcd-binary.js';
import { FakeNode, readFile } from '../testing/fake-node.js';
import { activateEtcdBinary, resolveBinarySelector } from './activate-binary.js';

it('the unit runs the selected binary as a member of an existing cluster', async () => {
  const node = new FakeNode();
  node.writeBinary('3.5.16');
  for (const binary of [node.writeBinary('3.5.30'), undefined]) {
    await activateEtcdBinary(node.host, node.spec, binary);
    expect(readFile(node.unit!.binary)).toBe('3.5.30');
  }
  expect(readFile(node.paths.etcdConf)).toMatch(/CLUSTER_STATE="?existing/);
  await activateEtcdBinary(node.host, node.spec, 'package');
  expect(node.unit?.binary).toBe(packagedEtcdPath);
});

it('a binary cannot be selected if it was deleted or agent.yaml names another', async () => {
  const node = new FakeNode();
  const sha256 = node.writeBinary('3.5.30');
  const { path } = await resolveBinarySelector(node.host, sha256);
  expect(readFile(path)).toBe('3.5.30');
  rmSync(`${node.paths.privateEtcdDir}/3.5.30/etcd`);
  await expect(resolveBinarySelector(node.host, sha256)).rejects.toThrow('not installed');
  node.host.config.etcdBinary = '/opt/etcd';
  await expect(resolveBinarySelector(node.host, sha256)).rejects.toThrow('agent.yaml');
});
