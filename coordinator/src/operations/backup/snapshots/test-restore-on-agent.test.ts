import { writeFileSync } from 'node:fs';
import { Fault } from '@etcd-agent/protocol';
import { beforeEach, expect, it } from 'vitest';
import { FakeCluster, onEveryNode } from '../../recovery/testing/fake-cluster.js';
import { snapshotBytes } from '../../recovery/testing/snapshot-bytes.js';
import { testRestoreFromFile } from './test-restore-on-agent.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
  for (const node of fake.nodes) {
    node.store('backup');
    node.handlers['snapshot.beginBinary'] = () => ({ received: node.store(snapshotBytes).bytes });
  }
});

function testRestore() {
  const file = fake.cluster.state.file('a.db');
  writeFileSync(file, snapshotBytes);
  return testRestoreFromFile(fake.cluster, file, {}, fake.context.progress);
}

it('skips hosts that fail or whose etcd is too old, and deletes only the uploaded copies', async () => {
  fake.nodes[0].fail('snapshot.verify');
  fake.nodes[1].version = '3.4.30';
  expect((await testRestore()).on).toBe('etcd2');
  expect(fake.nodes.map(({ snapshotContents }) => snapshotContents)).toEqual(onEveryNode(['backup']));
});

it('does not pass a snapshot that one host has rejected', async () => {
  fake.nodes[0].fail('snapshot.verify', new Fault('refused', 'etcd cannot load it'));
  await expect(testRestore()).rejects.toThrow('etcd cannot load it');
});
