import { parseEtcdVersion } from '@etcd-agent/etcd';
import { beforeEach, expect, it } from 'vitest';
import { FakeCluster } from '../testing/fake-cluster.js';
import { originalClusterId } from '../testing/test-state.js';
import { observeForRestore, observeForUndo } from './observe.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
});

const otherId = 'c000000000000002';
const observe = async () =>
  observeForRestore(fake.cluster, await fake.record(), fake.connections, parseEtcdVersion('3.5.16')!);

it.each([
  [{ kind: 'missing' }, 'none'],
  [{ kind: 'unknown' }, 'unknown'],
  [{ kind: 'foreign' }, 'foreign'],
  [{ kind: 'foreign', clusterId: 'f'.repeat(16) }, 'foreign'],
  [{ kind: 'foreign', clusterId: otherId }, 'ours'],
  [{ kind: 'foreign', clusterId: originalClusterId }, 'ours'],
])('the data directory %j counts as %s', async (dataDir, kind) => {
  await fake.updateRecord({ previous: [{ bootstrapId: crypto.randomUUID(), clusterId: otherId }] });
  fake.nodes[1].amend('operation.look', { dataDir });
  expect((await observe()).nodes.slice(0, 2)).toMatchObject([{ data: { kind: 'ours' } }, { data: { kind } }]);
});

it('the highest revision includes the unapplied log entries of a stopped member', async () => {
  fake.nodes[1].isRunning = false;
  fake.nodes[1].log.more = 5;
  expect((await observe()).revisions.highest).toBe('95');
  fake.nodes[2].revision = 96;
  expect((await observe()).revisions.highest).toBe('96');
});

it("an undo sees each node's data, quarantine and unfinished repair", async () => {
  const record = await fake.record();
  fake.nodes[0].amend('operation.look', { repairOf: record.bootstrapId, fileSystem: 'other' });
  fake.nodes[1].quarantines.set('restore', fake.nodes[1].data!);
  fake.nodes[1].data = { clusterId: otherId, content: 'backup' };
  fake.nodes[2].fail('operation.look');
  expect(await observeForUndo(fake.cluster, 'restore', record, fake.connections)).toMatchObject([
    { data: originalClusterId, quarantined: null, repairing: true, fileSystem: 'other' },
    { data: otherId, quarantined: originalClusterId, repairing: false, log: { index: '100' } },
    { kind: 'silent' },
  ]);
});
