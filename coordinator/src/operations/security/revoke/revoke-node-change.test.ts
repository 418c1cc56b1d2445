import { certificateSha256, readCertificate, serialsOf } from '@etcd-agent/pki';
import { expect, it } from 'vitest';
import { acceptedAgentCertificates } from '../../../cluster/link/node-records.js';
import { nodesWithRevokedConnections } from '../../../cluster/revocation/open-connections.js';
import { remainingAccess } from '../../../cluster/revocation/remaining-access.js';
import { readLedger, recordCertificates, revokeCertificate } from '../../../store/ca/ledger/ledger.js';
import { saveRotation } from '../../../store/ca/rotation-record.js';
import { type CertifiedCluster, certifiedCluster } from '../../../testing/certified-cluster.js';
import { fakeConnections } from '../../../testing/fake-agents.js';
import { failingCall } from '../../../testing/fake-node.js';
import { issueCertificatesForNodes } from '../certificates/issue-node-certificates.js';
import { renewAgentCertificates } from '../certificates/renew-nodes.js';
import { revokeNodeChange } from './revoke-node-change.js';

const keyOf = (pem: string) => readCertificate(pem).publicKeySha256;
const revoke = ({ run, context }: CertifiedCluster) => run(revokeNodeChange(context, 'n0'));

it("revokes only the node's previous certificates, pins its new agent key, and reports an agent that missed both", async () => {
  const world = await certifiedCluster();
  const [node, other, down] = world.nodes;
  down.isAgentDown = true;
  expect(await revoke(world)).toMatchObject({
    missed: [{ nodeAddress: { name: 'n2' } }],
    unmet: [],
  });
  expect(await nodesWithRevokedConnections(world.state)).toEqual(['n0', 'n1', 'n2']);
  const { etcd, peer, client } = node.initial.certificates;
  const serials = serialsOf(etcd + peer + client);
  expect(other.revoked).toEqual({ etcd: serials, peer: serials });
  expect(keyOf(node.identity.certificate)).not.toBe(keyOf(node.initial.identity.certificate));
  expect(other.spec!.agents[0]!.certificateSha256).toBe(certificateSha256(node.identity.certificate));
  expect(await acceptedAgentCertificates(world.state, 'n0')).toEqual([node.identity.certificate]);
});

it.each<[string, string, (world: CertifiedCluster) => unknown]>([
  [
    'the agent is down',
    'unreachable',
    ({ nodes }) => {
      nodes[0].isAgentDown = true;
    },
  ],
  [
    'a CA rotation was interrupted',
    'unfinished',
    ({ state }) => saveRotation(state, { startedAt: new Date().toISOString(), former: {}, stage: 'issuing' }),
  ],
  [
    'the new certificates fail their test',
    'pre-installation',
    ({ nodes }) => {
      nodes[0].handlers['pki.rehearse'] = () => ({ kind: 'failed', problems: [] });
    },
  ],
  [
    'the member rejects its new keys',
    'rolled back',
    ({ nodes }) => {
      nodes[0].handlers['pki.replace'] = () => ({ problem: 'rejected' });
    },
  ],
])('revokes nothing if %s', async (_, message, arrange) => {
  const world = await certifiedCluster();
  await arrange(world);
  await expect(revoke(world)).rejects.toThrow(message);
  expect((await readLedger(world.state)).revoked).toEqual({ etcd: [], peer: [] });
});

it.each([false, true])(
  'the agent stays accepted and renewable after two interruptions (it switched keys: %s)',
  async (hasSwitched) => {
    const world = await certifiedCluster();
    const [node] = world.nodes;
    const renew = node.handlers['link.renew']!;
    const interrupt = async (switches: boolean) => {
      node.handlers['link.renew'] = (identity) => {
        if (switches) renew(identity);
        return failingCall();
      };
      await expect(revoke(world)).rejects.toThrow('injected');
      expect(await acceptedAgentCertificates(world.state, 'n0')).toContain(node.identity.certificate);
    };
    await interrupt(true);
    await interrupt(hasSwitched);
    const key = keyOf(node.identity.certificate);
    node.handlers['link.renew'] = renew;
    await renewAgentCertificates(world.cluster, world.record, fakeConnections(world.links), ['n0']);
    expect(keyOf(node.identity.certificate)).toBe(key);
  },
);

it('reports a certificate that stays valid because another node has its serial number', async () => {
  const world = await certifiedCluster();
  await recordCertificates(world.state, { node: 'n1' }, [
    { list: 'etcd', pem: world.nodes[0].certificates.etcd },
  ]);
  expect(await revoke(world)).toMatchObject({
    unmet: [expect.stringContaining('same serial')],
  });
});

it.each([
  [false, 'warnings'],
  [true, 'unmet'],
])('reports adopted certificates, and fails if their CA is known to be trusted (%s)', (areTrusted, field) => {
  expect(remainingAccess('n0', { serials: ['01'], areTrusted }, [{ serial: '01' }])).toEqual({
    unmet: [],
    warnings: [],
    [field]: [expect.stringContaining('before its adoption')],
  });
});

it('a revoked key is not certified again', async () => {
  const { cluster, state, nodes, links } = await certifiedCluster();
  await revokeCertificate(state, 'peer', nodes[0].certificates.peer);
  const issued = await issueCertificatesForNodes(cluster, links.slice(0, 2), { note() {} });
  expect(
    issued.map(({ certificates }, at) => keyOf(certificates.peer) === keyOf(nodes[at]!.certificates.peer)),
  ).toEqual([false, true]);
});
