import { expect, it } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { readLedger, updateLedger } from '../../../store/ca/ledger/ledger.js';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { failingCall } from '../../../testing/fake-node.js';
import { installBootstrapCertificates, rehearseAndInstallCertificates } from './install-certificates.js';

async function setUp() {
  const world = await certifiedCluster();
  const issued = world.nodes.map(({ address, certificates }) => ({
    nodeAddress: address,
    certificates: { ...certificates },
  }));
  return { ...world, issued, updated: () => world.nodes.map((node) => node.hasNewCertificates) };
}

it('installs nothing if one node fails the rehearsal', async () => {
  const { cluster, nodes, issued, links, updated } = await setUp();
  nodes[2].handlers['pki.rehearse'] = () => ({ kind: 'failed', problems: ['bad chain'] });
  await expect(rehearseAndInstallCertificates(cluster, issued, links)).rejects.toThrow(
    'pre-installation test',
  );
  expect(updated()).toEqual([false, false, false]);
});

it.each(['a renewal', 'a repeated bootstrap'])(
  '%s rolls back the node that fails, and stops',
  async (kind) => {
    const { cluster, state, nodes, issued, links, updated } = await setUp();
    nodes[2].link.hello.generation = 0;
    nodes[1].handlers['pki.replace'] = ({ certificates, rollBack }) => {
      if (!rollBack) nodes[1].certificates = certificates;
      return { problem: 'handshake failed' };
    };
    await expect(
      kind === 'a renewal'
        ? rehearseAndInstallCertificates(cluster, issued, links)
        : installBootstrapCertificates(state, issued, links),
    ).rejects.toThrow('n1 failed');
    expect(updated()).toEqual([true, false, false]);
  },
);

it.each([0, 3])(
  'at generation %i, records the previous and the new certificates even if the response is lost',
  async (generation) => {
    const {
      state,
      nodes: [node, other],
    } = await setUp();
    await updateLedger(state, () => ({ certificates: [] }));
    node.link.hello.generation = generation;
    node.handlers['pki.replace'] = failingCall;
    const issued = [{ nodeAddress: node.address, certificates: other.certificates }];
    await expect(installBootstrapCertificates(state, issued, [node.link])).rejects.toThrow(Failure);
    expect((await readLedger(state)).certificates).toHaveLength(6);
  },
);
