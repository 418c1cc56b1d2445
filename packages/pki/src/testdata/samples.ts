/** Sample keys and certificates shared by this package's tests. */

import { generateKey, type KeyRequest } from '../fields/key.js';
import type { Authority } from '../issue/authority.js';
import { createAuthority } from '../issue/authority.js';
import { createCsr, readCertificateRequest } from '../issue/certificate-request.js';
import { type IssueCertificateInput, issueCertificate } from '../issue/issue.js';

export const p256: KeyRequest = { algo: 'ecdsa', size: 256 };
export const rsa2048: KeyRequest = { algo: 'rsa', size: 2048 };

export const sampleSubjectNames = [{ C: 'CN', ST: 'Beijing', L: 'Beijing', O: 'etcd', OU: 'etcd Security' }];
export const now = new Date('2026-03-01T12:00:00Z');

const rsaKeys = new Map<number, Promise<string>>();
const rsaAuthorities = new Map<string, Promise<Authority>>();

/** Generates a key. RSA keys are cached because they take seconds to generate. */
export function sampleKey(kind: KeyRequest): Promise<string> {
  return kind.algo === 'rsa' ? once(rsaKeys, kind.size, () => generateKey(kind)) : generateKey(kind);
}

/** Creates a CA as of time `at`. RSA CAs are cached. */
export function sampleAuthority(options: { key?: KeyRequest; CN?: string; expiry?: string; at?: Date } = {}) {
  const { key = p256, CN = 'etcd-root-ca', expiry = '87600h', at } = options;
  const make = () =>
    createAuthority({ subject: { CN, names: sampleSubjectNames }, key, expiry, now: at ?? now });
  if (key.algo !== 'rsa') return make();
  return once(rsaAuthorities, [key.size, CN, expiry, at === undefined].join(), make);
}

function once<K, V>(cache: Map<K, Promise<V>>, key: K, make: () => Promise<V>): Promise<V> {
  const found = cache.get(key) ?? make();
  cache.set(key, found);
  return found;
}

/** Creates a leaf through the full flow: generate a key, create a request, parse it and issue the certificate. */
export async function sampleLeaf(
  authority: Authority,
  options: Partial<Omit<IssueCertificateInput, 'authority' | 'publicKey'>> & { key?: KeyRequest } = {},
): Promise<{ certificate: string; key: string }> {
  const { key: keyRequest, ...rest } = options;
  const key = await sampleKey(keyRequest ?? p256);
  const request = await createCsr({
    key,
    subject: { CN: 'asked for', names: [] },
    hosts: ['evil.example'],
  });
  const { publicKey } = await readCertificateRequest(request);
  const certificate = await issueCertificate({
    authority,
    publicKey,
    subject: { CN: 'etcd', names: sampleSubjectNames },
    hosts: ['127.0.0.1', 'localhost'],
    uris: [],
    usages: ['signing', 'key encipherment', 'server auth', 'client auth'],
    expiry: '8760h',
    now,
    ...rest,
  });
  return { certificate, key };
}
