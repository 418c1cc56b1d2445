import { expect, it } from 'vitest';
import { FakeCluster } from '../testing/fake-cluster.js';
import { observeDisks } from './observe.js';
import { clusterWithoutQuorum, recoveryContext } from './testing/lost-quorum.js';

const observe = async (fake: FakeCluster, giveUp: string[] = []) =>
  observeDisks(await recoveryContext(fake, { giveUp }));

it('notices a running etcd on each node whose agent is unreachable, even if its TLS handshake fails', async () => {
  const fake = await FakeCluster.create();
  for (const node of fake.nodes) node.isAgentUp = false;
  fake.tlsFailures.add(fake.nodes[1]);
  fake.nodes[2].powerOff();
  expect(await observe(fake, ['etcd0', 'etcd1', 'etcd2'])).toMatchObject({
    nodes: [true, true, false].map((etcdAnswers) => ({ kind: 'silent', etcdAnswers })),
    reads: ['etcd0'],
  });
});

it("reports each node's own disk, and does not mistake a failed report for an empty disk", async () => {
  const fake = await clusterWithoutQuorum();
  const damage = { kind: 'startsFail', reason: 'a hole in the WAL' } as const;
  fake.nodes[0].damage = damage;
  fake.nodes[1].fail('disk.report');
  expect(await observe(fake)).toMatchObject({
    nodes: [
      { kind: 'reported', report: { node: 'etcd0' }, damage },
      { kind: 'silent', etcdAnswers: false },
      { kind: 'reported', report: { node: 'etcd2' }, damage: { kind: 'none' } },
    ],
    reads: [],
  });
});

it('reports TLS errors between the members, and ignores a removed node', async () => {
  const fake = await clusterWithoutQuorum();
  await fake.updateRecord({ unwanted: ['etcd2'] });
  fake.nodes[0].amend('pki.peerError', { error: 'expired' });
  expect(await observe(fake)).toMatchObject({
    nodes: [{ name: 'etcd0' }, { name: 'etcd1' }],
    contacts: [{ tlsError: 'peer port: expired' }, { tlsError: undefined }],
  });
});
