/** Tests the lifecycle of a shared certificate with a real state directory and fake agents. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as pki from '@etcd-agent/pki';
import { expect, onTestFinished, test } from 'vitest';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { markAdoptedCertificate } from '../../../cluster/status/security/adopted-certificates.js';
import { certificateRows } from '../../../cluster/status/security/certificates.js';
import { readAdoptedPki } from '../../../store/ca/adopted.js';
import { createAuthorities, readAdminCredentials } from '../../../store/ca/authority.js';
import { certificateRowOf } from '../../../store/ca/ledger/certificate-row.js';
import { readLedger, revokeLedgerEntries } from '../../../store/ca/ledger/ledger.js';
import { planRenewal } from '../../../store/ca/plan/renewal.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { parseTopology } from '../../../store/topology/read.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { issueCertificatesForNodes } from '../../security/certificates/issue-node-certificates.js';
import { newNodeTrustWarnings } from '../../security/certificates/plan/retained-certificates.js';
import { localCertificateFacts } from '../../security/certificates/renew-local.js';
import { nodeCertificateFacts } from '../../security/certificates/renew-nodes.js';
import { observeAdoptedPki } from './observe-pki.js';
import { planAdoptedPki } from './plan/plan-pki.js';
import { storeAdoptedPki } from './store-pki.js';

const now = new Date();
const key = { algo: 'ecdsa', size: 256 } as const;
const subject = { CN: 'etcd', names: [] };
const request = await pki.createCsr({ key: await pki.generateKey(key), subject });
const previous = await pki.createAuthority({
  subject: { CN: 'previous', names: [] },
  key,
  expiry: '9000h',
  now,
});
const hosts = ['10.0.0.10', '10.0.0.11', '10.0.0.12', '10.0.0.99', '*.example.org'];
const shared = await pki.issueCertificate({
  ...{ authority: previous, subject, hosts, uris: [], expiry: '24h', now },
  publicKey: (await pki.readCertificateRequest(request)).publicKey,
  usages: ['signing', 'server auth', 'client auth'],
});

async function adopt(hasKey: boolean) {
  const dir = await mkdtemp(join(tmpdir(), 'adopted-pki-'));
  const { state, lock } = await StateDir.create(join(dir, 'state'), 'test');
  onTestFinished(() => lock.release().then(() => rm(dir, { recursive: true })));
  const { topology } = parseTopology(threeNodeTopology, 'cluster.yaml', () => '');
  await createAuthorities(state, topology.name, topology.pkiSettings, now);
  const kept = { path: 'etcd.pem', chain: shared, trusted: previous.certificate };
  const { publicKeySha256 } = pki.readCertificate(previous.certificate);
  const caKeys = hasKey ? [{ path: 'ca-key.pem', publicKeySha256 }] : [];
  const responses: Record<string, unknown> = {
    'pki.existing': { etcd: kept, peer: kept, caKeys, problems: [], warnings: [] },
    'pki.caKey': { key: previous.key },
    'pki.request': { etcd: request, peer: request, client: request },
    'pki.installed': { certificates: { etcd: shared, peer: shared } },
  };
  const nodeAddresses = nodeAddressesOf(topology);
  const links = nodeAddresses.map(
    (nodeAddress) =>
      ({ nodeAddress, call: async (method: string) => responses[method] }) as unknown as NodeLink,
  );
  const hardened: Cluster = { state, topology, nodeAddresses };
  const plan = planAdoptedPki(await observeAdoptedPki(hardened, links));
  await storeAdoptedPki(hardened, plan, links);
  const adopted = { ...hardened, topology: { ...topology, pki: { ...topology.pki, adopted: plan.adopted } } };
  const reissue = async (cluster: Cluster) =>
    (await issueCertificatesForNodes(cluster, [links[0]!], { note: () => {} }))[0]!.certificates;
  return { state, adopted, hardened, reissue, record: await readAdoptedPki(state) };
}

const namesIn = (pem: string) => [...pki.readCertificate(pem).dns, ...pki.readCertificate(pem).ips];

test("if the adopted cluster's CA key is available, a renewed server certificate has the same CA and all previous SANs", async () => {
  const { state, adopted, reissue } = await adopt(true);
  const { etcd, peer, etcdCa } = await reissue(adopted);
  expect([etcd === shared, etcdCa]).toEqual([false, previous.certificate]);
  const issued = [etcd, (await readAdminCredentials(state)).cert, peer];
  expect(issued.map((pem) => pki.isIssuedBy(pem, previous.certificate))).toEqual([true, true, false]);
  expect(namesIn(etcd)).toEqual(expect.arrayContaining(hosts));
});

test("a server certificate that replaces an adopted shared one keeps the load balancer's SANs, but not those of other nodes", async () => {
  const { hardened, reissue } = await adopt(true);
  const { etcd, peer } = await reissue(hardened);
  expect(hosts.filter((host) => namesIn(etcd).includes(host))).toEqual([
    '10.0.0.10',
    '10.0.0.99',
    '*.example.org',
  ]);
  expect(namesIn(peer)).toEqual(['10.0.0.10']);
});

test("without the adopted cluster's CA key, the server certificate is kept until the topology stops keeping adopted certificates", async () => {
  const { state, adopted, hardened, reissue, record } = await adopt(false);
  expect((await reissue(adopted)).etcd).toBe(shared);
  expect((await reissue(hardened)).etcd).not.toBe(shared);
  expect((await readAdminCredentials(state)).ca).toContain(previous.certificate);
  expect(newNodeTrustWarnings(adopted.topology, record, ['n3'])).not.toEqual([]);
  expect(newNodeTrustWarnings(hardened.topology, record, ['n3'])).toEqual([]);
});

test.each([
  [true, ['n0'], 'certs renew'],
  [false, [], 'apply -f FILE'],
])(
  'an adopted server certificate that is about to expire is renewed only if its CA key is available (available: %s)',
  async (hasKey, members, command) => {
    const { adopted, record } = await adopt(hasKey);
    const later = new Date(now.getTime() + 23 * 3_600_000);
    const row = { ...certificateRowOf('n0', 'etcd', shared), sha256: pki.certificateSha256(shared) };
    const nodes = [nodeCertificateFacts('n0', [row], record)];
    expect(
      planRenewal({ ...(await localCertificateFacts(adopted, now)), nodes }, false, later).members,
    ).toEqual(members);
    expect(certificateRows([markAdoptedCertificate(row, record)], later)[0]!.renewedBy).toBe(command);
  },
);

test('a shared adopted certificate is revoked only after all its nodes are removed, and only for peer connections', async () => {
  const { state } = await adopt(true);
  await revokeLedgerEntries(state, ({ node }) => node === 'n0');
  expect((await readLedger(state)).revoked).toEqual({ etcd: [], peer: [] });
  await revokeLedgerEntries(state, ({ node }) => node !== null);
  expect((await readLedger(state)).revoked).toEqual({ etcd: [], peer: pki.serialsOf(shared) });
});
