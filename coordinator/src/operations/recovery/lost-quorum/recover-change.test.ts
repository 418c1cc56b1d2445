import { expect, it } from 'vitest';
import { interruptRollback } from '../from-snapshot/testing/restores.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { addArchive, clusterWithoutQuorum, recovery } from './testing/lost-quorum.js';

it('refuses a cluster that has a quorum, even if TLS errors hide it', async () => {
  const fake = await FakeCluster.create();
  await expect(fake.plan(recovery(fake))).rejects.toThrow('still has a quorum');
  for (const node of fake.nodes) fake.tlsFailures.add(node);
  await expect(fake.plan(recovery(fake))).rejects.toThrow('TLS handshake fails');
});

it.each([{ giveUp: ['etcd9'] }, { from: 'etcd9' }])('refuses the unknown node in %j', async (options) => {
  const fake = await clusterWithoutQuorum();
  await expect(fake.plan(recovery(fake, options))).rejects.toThrow('there is no node etcd9');
});

it('refuses while a rollback has data left to move back', async () => {
  const fake = await FakeCluster.create();
  await interruptRollback(fake, 'operation.putBack');
  await expect(fake.plan(recovery(fake))).rejects.toThrow('has not finished');
});

it('has no steps until the operator excludes an unreachable node', async () => {
  const fake = await clusterWithoutQuorum();
  fake.nodes[2].powerOff();
  const change = recovery(fake);
  const { plan, observed } = await fake.plan(change);
  expect(change.outline(plan, observed).steps).toEqual([]);
  await fake.run(recovery(fake, { giveUp: ['etcd2'] }));
  expect(fake.running).toEqual(['etcd0 data', 'etcd0 data', 'stopped']);
});

it("asks for the cluster's name, and refuses if the survivor loses entries during the prompt", async () => {
  const fake = await clusterWithoutQuorum();
  const change = recovery(fake);
  const { plan, observed } = await fake.plan(change);
  expect(change.duringAdoption).toBe('refused');
  expect(change.outline(plan, observed).confirmation?.name).toBe('c1');
  fake.nodes[0].log.committed -= 1;
  await expect(fake.plan(change)).rejects.toThrow('changed after the plan');
});

it.each([
  ['agree', 2, undefined],
  ['have forked', 3, expect.stringContaining('different committed entries at raft index 100')],
])('finds out that the logs of the stopped members %s', async (_, term, fork) => {
  const fake = await FakeCluster.create();
  for (const node of fake.nodes) node.isRunning = false;
  fake.nodes[1].log.term = 3;
  addArchive(fake.nodes[0], 100);
  addArchive(fake.nodes[1], 100, term);
  expect((await fake.plan(recovery(fake))).plan).toMatchObject({ kind: 'start', fork });
});
