import { beforeEach, expect, it } from 'vitest';
import { readLostClusterRecord } from '../../../cluster/record/bootstrapped-record.js';
import { readLedger, recordCertificates } from '../../../store/ca/ledger/ledger.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { testTopology } from '../testing/test-state.js';
import { openLostClusterState, rebuildChange } from './rebuild-change.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
  for (const node of fake.nodes) node.powerOff();
});

const rebuild = () => fake.run(rebuildChange(fake.context));

it.each([
  ['agent', { isAgentUp: true }],
  ['etcd', { isRunning: true }],
])('refuses while one %s responds', async (_, change) => {
  Object.assign(fake.nodes[1], change);
  await expect(rebuild()).rejects.toThrow('etcd1 still responds');
});

it('refuses a cluster that was never bootstrapped', async () => {
  await fake.updateRecord({ completedAt: undefined });
  await expect(rebuild()).rejects.toThrow('never bootstrapped');
});

it("copies the state, then forgets the hosts and revokes their certificates, but not the operator's", async () => {
  const { state } = fake.cluster;
  await recordCertificates(state, { node: 'etcd0' }, [{ list: 'etcd', pem: fake.nodes[0].certificate }]);
  await recordCertificates(state, 'operator', [{ list: 'etcd', pem: fake.nodes[1].certificate }]);
  await state.makeDirectory('tokens');
  await state.write('{}', 'tokens', 'etcd0.json');
  const record = await fake.record();
  const before = await readStateFiles(state);
  await rebuild();

  const after = await readStateFiles(state);
  expect(Object.keys(before).filter((path) => !(path in after))).toEqual([
    'bootstrap.json',
    'nodes/etcd0.json',
    'nodes/etcd1.json',
    'nodes/etcd2.json',
    'tokens/etcd0.json',
  ]);
  expect(await readLostClusterRecord(state)).toEqual(record);
  const { certificates, revoked } = await readLedger(state);
  expect(revoked.etcd).toEqual([certificates[0]?.serial]);
  expect(await readStateFiles((await openLostClusterState(state.path, record))!.state)).toEqual(before);
  expect(await openLostClusterState(state.path, { ...record, bootstrapId: 'another' })).toBeUndefined();
});

it('keeps the topology of an unfinished address change', async () => {
  const topology = `${testTopology}# changed\n`;
  await fake.updateRecord({ readdressing: { topology, sources: ['etcd0'], quorum: 1 } });
  await rebuild();
  expect(await fake.cluster.state.text('cluster.yaml')).toBe(topology);
});

it("asks for the cluster's name, and has nothing to do the second time", async () => {
  const change = rebuildChange(fake.context);
  const first = await fake.plan(change);
  expect(change.outline(first.plan, first.observed)).toMatchObject({
    confirmation: { name: 'c1' },
    steps: { length: 2 },
  });
  await first.execute();
  const second = await fake.plan(change);
  expect(change.outline(second.plan, second.observed).steps).toEqual([]);
});
