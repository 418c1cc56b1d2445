/** Issues P-256 certificates, which are valid for a day. */
import { createPublicKey, randomUUID } from 'node:crypto';
import { type Authority, createAuthority, generateKey, issueCertificate } from '@etcd-agent/pki';
import type { AgentHost } from '../../host/agent-host.js';
import type { StoredIdentity } from '../../host/state/store.js';
import { keyPath } from '../stored-pems.js';

const keyRequest = { algo: 'ecdsa', size: 256 } as const;

export function newAuthority(CN: string, expiry = '24h'): Promise<Authority> {
  return createAuthority({ subject: { CN, names: [] }, key: keyRequest, expiry, now: new Date() });
}

export const testCa = await newAuthority('test');
export const otherCa = await newAuthority('other');

type LeafRequest = Partial<Parameters<typeof issueCertificate>[0]> & { readonly key?: string };

export async function newLeaf({ key: existingKey, ...request }: LeafRequest = {}) {
  const key = existingKey ?? (await generateKey(keyRequest));
  const certificate = await issueCertificate({
    authority: testCa,
    publicKey: createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString(),
    subject: { CN: 'leaf', names: [] },
    hosts: ['127.0.0.1'],
    uris: [],
    usages: ['signing', 'server auth', 'client auth'],
    expiry: '24h',
    now: new Date(),
    ...request,
  });
  return { certificate, key };
}

/** An identity for etcd0 of cluster `c`, the node of `FakeHost`. */
export async function newIdentity(request: LeafRequest = {}): Promise<StoredIdentity> {
  const leaf = await newLeaf({ uris: ['etcd-agent://c/agent/etcd0'], ...request });
  const agentCa = (request.authority ?? testCa).certificate;
  return { cluster: 'c', node: 'etcd0', agentCa, tokenId: randomUUID(), ...leaf };
}

export const testIdentity = await newIdentity();
export const serverLeaf = await newLeaf();
export const peerLeaf = await newLeaf();

export const nodeCertificates = {
  etcdCa: testCa.certificate,
  etcd: serverLeaf.certificate,
  peerCa: testCa.certificate,
  peer: peerLeaf.certificate,
};

/** Stores the keys of `nodeCertificates`, as if the agent had generated them. */
export async function saveNodeKeys(host: AgentHost): Promise<void> {
  await host.files.writeAtomic(keyPath(host, 'etcd'), serverLeaf.key, { mode: 0o600 });
  await host.files.writeAtomic(keyPath(host, 'peer'), peerLeaf.key, { mode: 0o600 });
}
