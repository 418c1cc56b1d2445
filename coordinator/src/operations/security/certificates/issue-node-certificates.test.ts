import { coversHost, isIssuedBy } from '@etcd-agent/pki';
import { expect, it } from 'vitest';
import { issueMemberCertificate } from '../../../store/ca/issue.js';
import { revokeCertificate } from '../../../store/ca/ledger/ledger.js';
import { UnsignedRequestsFailure } from '../../../store/ca/signer/sign-externally.js';
import { caKeyId, readAuthority } from '../../../store/ca/signing-authority.js';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import {
  issueCertificatesForNodes,
  issueMissingCertificates,
  settleCertificateRequests,
} from './issue-node-certificates.js';

const report = { note() {} };

it.each([
  ['etcd', 'etcd'],
  ['peer', 'peer'],
] as const)('refuses a revoked %s certificate', async (name, list) => {
  const {
    cluster,
    state,
    nodes: [node],
  } = await certifiedCluster();
  await revokeCertificate(state, list, node.certificates[name]);
  await expect(
    issueCertificatesForNodes(cluster, [node.link], report, { keep: node.certificates }),
  ).rejects.toThrow('revoked serial number');
});

it.each(['etcd', 'peer', 'client'] as const)(
  'reissues only on the node whose %s certificate is from another CA',
  async (name) => {
    const {
      cluster,
      nodes: [node, other],
    } = await certifiedCluster();
    node.certificates = { ...node.certificates, [name]: node.identity.certificate };
    const issued = await issueMissingCertificates(cluster, [node.link, other.link], report);
    expect(issued).toHaveLength(1);
    const { certificates } = issued[0]!;
    const { etcdCa, peerCa } = node.certificates;
    expect(certificates).toMatchObject({ etcdCa, peerCa });
    expect(isIssuedBy(certificates[name]!, name === 'peer' ? peerCa : etcdCa)).toBe(true);
    expect(caKeyId(certificates[name]!)).toBe(caKeyId(node.initial.certificates[name]!));
  },
);

it.each([
  ['peer', 'n0', true],
  ['peer', 'n1', false],
  ['etcd', 'n0', false],
] as const)(
  'an extra address in a certificate that the %s CA issued to %s is kept for n0: %s',
  async (ca, name, isKept) => {
    const {
      cluster,
      state,
      nodes: [node],
    } = await certifiedCluster();
    const now = new Date();
    const { requests } = node.initial;
    const ips = ['192.0.2.1'];
    const peer = await issueMemberCertificate(
      await readAuthority(state, ca, now),
      cluster.topology.pkiSettings,
      { node: { ...node.address, name, ips }, purpose: 'peer', request: requests.peer },
      now,
    );
    node.handlers['pki.request'] = () => ({
      ...requests,
      present: { peer, addresses: ips },
    });
    const [issued] = await issueCertificatesForNodes(cluster, [node.link], report);
    expect(coversHost(issued!.certificates.peer, ips[0]!)).toBe(isKept);
  },
);

it('returns no certificates while one request is unsigned', async () => {
  await expect(
    settleCertificateRequests(['signed', Promise.reject(new UnsignedRequestsFailure([]))]),
  ).rejects.toThrow(UnsignedRequestsFailure);
});
