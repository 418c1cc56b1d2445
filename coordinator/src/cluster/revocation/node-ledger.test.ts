import { serialsOf } from '@etcd-agent/pki';
import { expect, it } from 'vitest';
import {
  addRevocations,
  readLedger,
  recordCertificates,
  updateLedger,
} from '../../store/ca/ledger/ledger.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { failingCall } from '../../testing/fake-node.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import { isNodeInLedger, revokeRemovedNodeCertificates } from './node-ledger.js';
import { enforceRevocations, syncRevocations } from './revocation.js';

it("records only leaf certificates from the cluster's CAs, so that an agent cannot have a CA revoked", async () => {
  const {
    state,
    nodes: [node],
  } = await certifiedCluster();
  await updateLedger(state, () => ({ certificates: [] }));
  node.certificates = {
    ...node.certificates,
    etcd: node.certificates.etcdCa,
    client: node.identity.certificate,
  };
  await syncRevocations(state, [node.link]);
  expect((await readLedger(state)).certificates).toMatchObject([
    { node: 'n0', list: 'peer', serial: serialsOf(node.certificates.peer)[0] },
  ]);
});

it('revokes a node only once it is missing from both the record and the topology', async () => {
  const { state, record, nodes } = await certifiedCluster();
  await state.writeJson({ ...record, members: record.members.slice(0, 1) }, 'bootstrap.json');
  await state.write(threeNodeTopology.replace(/.*name: n[02].*\n/g, ''), 'cluster.yaml');
  await recordCertificates(state, 'operator', [{ list: 'etcd', pem: nodes[0].identity.certificate }]);
  await revokeRemovedNodeCertificates(state);
  const { etcd, peer, client } = nodes[2].certificates;
  const serials = serialsOf(etcd + peer + client);
  expect((await readLedger(state)).revoked).toEqual({ etcd: serials, peer: serials });
});

it('updates an agent that lacks one peer revocation, reports failed agents, and skips an unconfigured one', async () => {
  const { state, nodes, links } = await certifiedCluster();
  await addRevocations(state, { peer: ['01', '02'] });
  nodes[0].revoked = { etcd: [], peer: ['01'] };
  nodes[1].handlers['pki.revocations'] = failingCall;
  nodes[2].handlers['pki.revoke'] = failingCall;
  expect(await enforceRevocations(state, links)).toHaveLength(2);
  nodes[2].link.hello.generation = 0;
  nodes[2].revoked = { etcd: [], peer: ['03'] };
  expect(await syncRevocations(state, links)).toHaveLength(1);
  expect(nodes[0].revoked.peer).toEqual(['01', '02']);
});

it("a node is fully recorded only with its server key and its agent's client key", async () => {
  const ledger = await readLedger((await certifiedCluster()).state);
  expect(isNodeInLedger(ledger, 'n0')).toBe(true);
  expect(isNodeInLedger({ ...ledger, certificates: ledger.certificates.slice(1) }, 'n0')).toBe(false);
});

it('revokes a removed node after an earlier one was revoked', async () => {
  const { state, nodes } = await certifiedCluster();
  for (const { address, identity } of nodes) {
    await recordCertificates(state, { node: `old-${address.name}` }, [
      { list: 'etcd', pem: identity.certificate },
    ]);
    await revokeRemovedNodeCertificates(state);
  }
  expect((await readLedger(state)).revoked.etcd).toHaveLength(3);
});
