import { setImmediate } from 'node:timers/promises';
import { beforeEach, expect, it } from 'vitest';
import { FakeCluster } from '../../testing/fake-cluster.js';
import { snapshotContent } from '../../testing/fake-node.js';
import { testCopies } from './test-copies.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
});

function testBackup(binary?: string) {
  const { sha256 } = fake.nodes[0].store('backup');
  const distributeSlowly = async () => {
    for (let turn = 0; turn < 10; turn++) await setImmediate();
    for (const node of fake.nodes) node.store('backup');
  };
  const copies = { sha256, source: fake.nodes[0].link, distributed: distributeSlowly() };
  return testCopies(copies, fake.connections.links, { note() {} }, binary);
}

it('accepts a snapshot that each etcd version restores with the same result', async () => {
  fake.nodes[2].version = '3.6.0';
  expect(await testBackup()).toEqual(snapshotContent);
});

it.each([
  ['fewer keys', { content: { ...snapshotContent, keys: 4 } }],
  ['another revision', { content: { ...snapshotContent, revision: '49' } }],
  ['no result', null],
])('rejects a snapshot if another etcd version reports %s', async (_, verified) => {
  fake.nodes[2].version = '3.6.0';
  fake.nodes[2].amend('snapshot.test', { verified });
  await expect(testBackup()).rejects.toThrow('different results');
});

it('rejects a snapshot if the next etcd binary fails on any node', async () => {
  fake.nodes[2].fail('snapshot.verifyWith');
  await expect(testBackup('b'.repeat(64))).rejects.toThrow('snapshot.verifyWith failed');
});
