import { expect, it } from 'vitest';
import { type Cluster, openCluster } from '../../cluster/record/open-cluster.js';
import { observeLostFiles } from './lost-files.js';
import { lostCluster } from './testing/lost-cluster.js';

it("never replaces the agents' restricted credentials with the operator's", async () => {
  const { fake, request } = await lostCluster();
  const cluster = await openCluster(fake.context.stateDir);
  const paths = {
    credentialsFile: cluster.state.file('agents'),
    stateCredentialsFile: cluster.state.file('operator'),
  };
  const s3 = { ...cluster.topology.snapshots?.s3, ...paths };
  const topology = { ...cluster.topology, snapshots: { s3 } } as Cluster['topology'];
  expect((await observeLostFiles({ ...cluster, topology }, request)).files).toMatchObject([
    { path: paths.stateCredentialsFile },
  ]);
});

it('refuses a rebuild if the external signer is missing', async () => {
  const { fake, request } = await lostCluster();
  const pki = { etcdCa: { signer: [fake.cluster.state.file('signer')] } };
  const topology = { ...fake.cluster.topology, pki } as Cluster['topology'];
  await expect(observeLostFiles({ ...fake.cluster, topology }, request)).rejects.toThrow('pki.etcdCa.signer');
});
