import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { StoredIdentity } from '../../host/state/store.js';
import { FakeNode, writeFile } from '../testing/fake-node.js';
import { independentLocalMember, independentMembers } from './independence.js';

it('the local member votes only while it has a database that cannot have come from the leader', async () => {
  const node = new FakeNode();
  node.host.peers.independence = async () => null;
  const voters = async () => [...(await independentMembers(node.host, node.spec, {} as StoredIdentity))];
  writeFile(`${node.database}.tmp`);
  expect(await voters()).toEqual([]);
  node.writeData();
  expect(await voters()).toEqual([node.spec.memberId]);
  writeFile(join(node.dataDir, 'member/snap/0000000000000002-0000000000000009.snap'));
  expect(await voters()).toEqual([]);
});

it('a database that is replaced during the inspection does not vote', async () => {
  const node = new FakeNode();
  node.writeData();
  node.host.files.list = async () => {
    renameSync(node.segment, node.database);
    return ['db'];
  };
  expect(await independentLocalMember(node.host, node.spec)).toBeNull();
});

it('a missing .snap file proves nothing on an unknown etcd version', async () => {
  const node = new FakeNode();
  node.writeData();
  const host = { ...node.host, installedEtcd: async () => '3.8.0' };
  expect(await independentLocalMember(host, node.spec)).toBeNull();
});
