import {
  type Authority,
  createAuthority,
  createCsr,
  crossCertify,
  generateKey,
  issueCertificate,
  type KeyUsage,
  readCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';
import type { ExistingTls } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import type { AdoptedPkiFacts } from './pki-facts.js';
import { planAdoptedPki } from './plan-pki.js';

const now = new Date();
const key = { algo: 'ecdsa', size: 256 } as const;
const authority = (CN: string, expiry = '1000h') =>
  createAuthority({ subject: { CN, names: [] }, key, expiry, now });
const [ours, ourPeer, previous, other] = await Promise.all([
  authority('ours'),
  authority('our peer'),
  authority('previous'),
  authority('other'),
]);

async function leaf(
  ca: Authority,
  {
    hosts = ['10.0.0.1', '*.example.org'],
    usages = ['server auth', 'client auth'] as KeyUsage[],
    trusted = ca.certificate,
  } = {},
) {
  const subject = { CN: 'etcd', names: [] };
  const { publicKey } = await readCertificateRequest(
    await createCsr({ key: await generateKey(key), subject }),
  );
  const input = { authority: ca, publicKey, subject, hosts, uris: [], expiry: '24h', now };
  return {
    path: '/etc/etcd/etcd.pem',
    chain: await issueCertificate({ ...input, usages: ['signing', ...usages] }),
    trusted,
  };
}

const keyOf = ({ certificate }: Authority) => [
  { path: '/etc/etcd/ca-key.pem', publicKeySha256: readCertificate(certificate).publicKeySha256 },
];

function plan(tls: Partial<ExistingTls>, facts: Partial<AdoptedPkiFacts> = {}) {
  const nodeAddress = { name: 'a', address: '10.0.0.1', peerAddress: '10.0.0.1', dns: [], ips: [] };
  return planAdoptedPki({
    nodes: [{ nodeAddress, tls: { etcd: null, peer: null, caKeys: [], problems: [], warnings: [], ...tls } }],
    signing: { etcd: ours.certificate, peer: ourPeer.certificate },
    own: {},
    now,
    ...facts,
  });
}

const shared = await leaf(previous);

describe('the certificate plan for adopting an existing cluster', () => {
  it("keeps issuing certificates from the cluster's existing client CA if its key is found on a host", () => {
    const { adopted, caKey, record, warnings } = plan({
      etcd: shared,
      peer: shared,
      caKeys: keyOf(previous),
    });
    expect(adopted).toEqual({ keepCertificates: true, trustPeerCa: true });
    expect(caKey).toMatchObject({ node: 'a', chain: previous.certificate });
    expect(record.previous).toEqual({ etcd: [], peer: [previous.certificate] });
    expect(record.nodes).toMatchObject([{ needsCaKey: false, hosts: ['*.example.org'] }]);
    expect(warnings).toEqual([]);
  });

  it('copies no CA key from a host if the topology already configures the existing client CA for signing', () => {
    const facts = {
      signing: { etcd: previous.certificate, peer: ourPeer.certificate },
      own: { etcd: { certificates: previous.certificate, key: { program: ['sign'] } } },
    };
    expect(plan({ etcd: shared, caKeys: keyOf(previous) }, facts)).toMatchObject({
      caKey: undefined,
      record: { previous: { etcd: [] }, nodes: [{ needsCaKey: false }] },
    });
  });

  it("trusts the old CA alongside a new one if the old CA's key is missing or does not match, or the CA is about to expire", async () => {
    const expiring = await authority('expiring', '48h');
    for (const tls of [
      { etcd: shared },
      { etcd: { ...shared, trusted: previous.certificate + other.certificate }, caKeys: keyOf(other) },
      { etcd: await leaf(expiring), caKeys: keyOf(expiring) },
    ])
      expect(plan(tls)).toMatchObject({
        adopted: { keepCertificates: true, trustClientCa: true },
        caKey: undefined,
        record: { nodes: [{ needsCaKey: true }] },
      });
  });

  it('keeps trusting an intermediate CA that applications may not send', async () => {
    const intermediate = {
      key: other.key,
      certificate: await crossCertify(previous, other.certificate, now),
    };
    const etcd = await leaf(other, { trusted: intermediate.certificate + previous.certificate });
    const { caKey, record } = plan({ etcd, caKeys: keyOf(intermediate) });
    expect(caKey?.chain).toBe(intermediate.certificate + previous.certificate);
    expect(record.previous.etcd).toEqual([intermediate.certificate]);
    expect(() => plan({ etcd: { ...etcd, trusted: intermediate.certificate } })).toThrow(refused);
  });

  it('keeps no certificates or CA key if the cluster does not use TLS', () => {
    expect(plan({})).toMatchObject({ adopted: undefined, caKey: undefined, warnings: [] });
  });

  it('accepts a server certificate without the client auth usage, but refuses such a peer certificate', async () => {
    const serverOnly = await leaf(previous, { usages: ['server auth'] });
    expect(plan({ etcd: serverOnly }).adopted?.keepCertificates).toBe(true);
    expect(() => plan({ peer: serverOnly })).toThrow(refused);
  });

  it('refuses certificates that the agents and the coordinator could not verify', async () => {
    for (const tls of [
      { etcd: { ...shared, trusted: null } },
      { etcd: { ...shared, trusted: other.certificate } },
      { etcd: await leaf(previous, { hosts: ['10.0.0.2'] }) },
      { problems: ['peer-auto-tls'] },
    ])
      expect(() => plan(tls)).toThrow(refused);
    expect(() => plan({ etcd: shared }, { now: new Date(now.getTime() + 48 * 3_600_000) })).toThrow(refused);
  });
});

const refused = expect.objectContaining({ exitCode: 6 });
