import { expect, it } from 'vitest';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { currentTrustedRoots, findChainVerificationError } from './rehearse-locally.js';

it('verifies the server and peer certificates against their own roots', async () => {
  const {
    state,
    cluster: { topology },
  } = await certifiedCluster();
  const oneNode = { state, topology: { ...topology, nodes: topology.nodes.slice(0, 1) } };
  const { etcd, peer } = await currentTrustedRoots(state);
  expect(await findChainVerificationError(oneNode, { etcd, peer })).toBeUndefined();
  expect(await findChainVerificationError(oneNode, { etcd: peer, peer })).toContain('OpenSSL rejects');
  expect(await findChainVerificationError(oneNode, { etcd, peer: etcd })).toContain('OpenSSL rejects');
});
