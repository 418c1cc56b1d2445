import { certificateSha256 } from '@etcd-agent/pki';
import { beforeEach, describe, expect, it } from 'vitest';
import { enrolledNodes, readNodeRecord } from '../../../cluster/link/node-records.js';
import { memberSpecs } from '../../../cluster/specs/specs.js';
import { loginFile } from '../../../store/ca/etcd-login-file.js';
import { readLedger } from '../../../store/ca/ledger/ledger.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { unknownSpecDigest } from '../../../store/state/state-digest.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { newAgentCertificate } from '../../recovery/testing/test-state.js';
import { refreshState } from './refresh-state.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
});

const refresh = () => refreshState(fake.context, {});

/** Gives the agents specs from another copy of the state directory, which knows their current certificates. */
async function publishElsewhere(generations: number[], change: Partial<ClusterRecord> = {}): Promise<void> {
  const certificates = new Map(
    fake.nodes.map(({ nodeAddress, certificate }) => [
      nodeAddress.name,
      { certificateSha256: certificateSha256(certificate), publicKeySha256: '' },
    ]),
  );
  const inputs = { ...fake.cluster, certificates, record: { ...(await fake.record()), ...change } };
  for (const [at, node] of fake.nodes.entries()) node.spec = memberSpecs(inputs, generations[at]!)[at];
}

it.each([
  ['an older generation', 2, { unwanted: ['etcd2'] }],
  ['its specs', 3, {}],
])('keeps the record if the agents have %s', async (_, generation, change) => {
  const before = await fake.record();
  await publishElsewhere([generation, generation, generation], change);
  await refresh();
  expect(await fake.record()).toEqual(before);
});

it('takes the specs that another directory has sent under the same generation', async () => {
  await publishElsewhere([3, 3, 3], { unwanted: ['etcd2'] });
  await refresh();
  expect(await fake.record()).toMatchObject({ generation: 3, unwanted: ['etcd2'] });
});

it('takes the settings and login of the newest spec, and the revocations of every agent', async () => {
  const { state } = fake.cluster;
  await publishElsewhere([4, 5, 4]);
  Object.assign(fake.nodes[1].spec!.healing, { mode: 'watch' });
  for (const [at, node] of fake.nodes.entries()) {
    node.amend('login.get', { login: `login${at}` });
    node.amend('pki.revocations', { lists: { etcd: [`1${at}`], peer: [`2${at}`] } });
  }
  await refreshState(fake.context, { dryRun: true });
  expect((await fake.record()).generation).toBe(3);
  await refresh();
  expect(await fake.record()).toMatchObject({ generation: 5, specsSha256: unknownSpecDigest });
  expect(await state.text('cluster.yaml')).toContain('watch');
  expect(await state.text(...loginFile)).toBe('login1');
  expect((await readLedger(state)).revoked).toEqual({ etcd: ['10', '11', '12'], peer: ['20', '21', '22'] });
});

it('after a restore elsewhere, keeps the previous record and regards a cluster with any data as bootstrapped', async () => {
  const bootstrapId = crypto.randomUUID();
  await publishElsewhere([5, 5, 5], { bootstrapId });
  fake.nodes[0].wipe();
  await refresh();
  expect(await fake.record()).toMatchObject({ bootstrapId, completedAt: expect.any(String) });
  expect((await fake.record()).specsSha256).not.toBe(unknownSpecDigest);
  expect(await fake.cluster.state.names()).toContain(`bootstrap.before-${bootstrapId.slice(0, 8)}.json`);
});

it('does not regard a cluster without any data as bootstrapped', async () => {
  await publishElsewhere([5, 5, 5], { bootstrapId: crypto.randomUUID() });
  for (const node of fake.nodes) node.wipe();
  await refresh();
  expect((await fake.record()).completedAt).toBeUndefined();
});

it('repeats an incomplete refresh at the same generation', async () => {
  await fake.updateRecord({ specsSha256: unknownSpecDigest });
  await publishElsewhere([3, 3, 3], { unwanted: ['etcd2'] });
  await refresh();
  expect((await fake.record()).unwanted).toEqual(['etcd2']);
});

it('copies a login that only one agent has, even if the record is current', async () => {
  await publishElsewhere([3, 3, 3]);
  fake.nodes[2].amend('login.get', { login: 'login' });
  await refresh();
  expect(await fake.cluster.state.text(...loginFile)).toBe('login');
});

it('keeps the nodes that an adoption has not taken yet in the topology', async () => {
  await fake.updateRecord({ adoption: { stage: 'taking', taken: ['etcd0'], endpoints: [] } });
  await publishElsewhere([4, 4, 4]);
  fake.nodes[0].amend('adopt.status', { stage: 'taken' });
  await refresh();
  expect(await fake.cluster.state.text('cluster.yaml')).toContain('etcd2');
});

describe('a node that was enrolled again', () => {
  const reissue = async () => {
    fake.nodes[2].certificate = await newAgentCertificate(fake.cluster.state, fake.nodes[2].nodeAddress);
  };
  const trusted = async () => [
    ...(await enrolledNodes(fake.cluster.state, ['etcd0', 'etcd1', 'etcd2'])).keys(),
  ];

  it('is trusted with the certificate that the newest spec pins, and loses its join token', async () => {
    const { state } = fake.cluster;
    await state.makeDirectory('tokens');
    await state.write('{}', 'tokens', 'etcd2.json');
    await reissue();
    await publishElsewhere([4, 4, 5]);
    expect(await refresh()).toMatchObject({ generation: 5, silent: [] });
    expect((await readNodeRecord(state, 'etcd2'))?.certificateSha256).toBe(
      certificateSha256(fake.nodes[2].certificate),
    );
    expect(await state.names('tokens')).toEqual([]);
  });

  it('is no longer trusted with its previous certificate, unlike a node that is only unreachable', async () => {
    const previous = fake.nodes[2].certificate;
    await reissue();
    await publishElsewhere([4, 4, 3]);
    fake.nodes[2].certificate = previous;
    fake.nodes[1].powerOff();
    expect((await refresh()).silent).toHaveLength(2);
    expect(await trusted()).toEqual(['etcd0', 'etcd1']);
  });

  it('cannot supply a spec with a certificate that no other agent pins', async () => {
    await publishElsewhere([3, 3, 9]);
    await reissue();
    expect(await refresh()).toMatchObject({ generation: 3, newer: false });
  });
});
