/** Certificates and keys in the agent's state directory. */
import { join } from 'node:path';
import {
  createCsr,
  generateKey,
  isCertificateFile,
  isKeyPair,
  isLeafKey,
  type KeyRequest,
  readCertificateRequest,
} from '@etcd-agent/pki';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';
import { readOptionalText } from '../host/read-optional-text.js';
import type { NodePems } from '../member/config/etcd-files.js';
import { adoptedKeyOf } from './adopted-keys.js';
import { offeredKeyOf } from './offered-keys.js';

type Host = Pick<AgentHost, 'files' | 'paths'>;

/** `etcd` is the server key, `peer` is the peer key, and `etcd-client` is the agent's etcd client key. */
export const keyNames = ['etcd', 'peer', 'etcd-client'] as const;
export type KeyName = (typeof keyNames)[number];

/** The agent's copies of etcd's certificates and keys. A field is undefined if its file is missing. */
type StoredPems = { readonly [K in keyof NodePems]: string | undefined };

/** Returns the agent's copies of etcd's certificates and keys, or undefined if any is missing. */
export async function readCompletePems(host: AgentHost): Promise<NodePems | undefined> {
  return asCompletePems(await storedPems(host));
}

/** Returns the PEM files if all six are present, or undefined otherwise. */
function asCompletePems({ etcdCa, etcd, etcdKey, peerCa, peer, peerKey }: StoredPems): NodePems | undefined {
  if (!etcdCa || !etcd || !etcdKey || !peerCa || !peer || !peerKey) return undefined;
  return { etcdCa, etcd, etcdKey, peerCa, peer, peerKey };
}

async function storedPems(host: AgentHost): Promise<StoredPems> {
  const copy = (name: string) => readCertificateFile(host, name);
  const [etcdCa, etcd, peerCa, peer] = await Promise.all(
    ['etcd-root-ca.pem', 'etcd.pem', 'peer-ca.pem', 'peer.pem'].map(copy),
  );
  const [etcdKey, peerKey] = await Promise.all([
    keyForCertificate(host, 'etcd', etcd),
    keyForCertificate(host, 'peer', peer),
  ]);
  return { etcdCa, etcd, etcdKey, peerCa, peer, peerKey };
}

/** Returns the key to use with a server or peer certificate: the imported key if the certificate was adopted. */
export async function keyForCertificate(
  host: AgentHost,
  purpose: 'etcd' | 'peer',
  certificate: string | undefined,
): Promise<string | undefined> {
  return (await adoptedKeyOf(host, purpose, certificate)) ?? generatedKeyFor(host, purpose, certificate);
}

/** Returns the current key, unless the certificate is for a key that is about to replace it. */
export async function generatedKeyFor(
  host: Host,
  name: KeyName,
  certificate: string | undefined,
): Promise<string | undefined> {
  const current = await readKey(host, name);
  if (certificate === undefined || isPair(JSON.stringify([certificate, current ?? '']))) return current;
  const next = await readOptionalText(host.files, nextKeyPath(host, name));
  if (next !== undefined && isKeyPair(certificate, next)) return next;
  // The replacement may have finished since the first read.
  return offeredKeyOf(host, certificate) ?? readKey(host, name);
}

/** Returns the existing key if it has the requested algorithm and size. Otherwise, generates a new key. */
export async function ensureNodeKey(host: AgentHost, name: KeyName, keyRequest: KeyRequest): Promise<string> {
  const existing = await readKey(host, name);
  if (existing !== undefined && (await isOfKind(existing, keyRequest))) return existing;
  const key = await generateKey(keyRequest);
  await host.files.writeAtomic(keyPath(host, name), key, { mode: 0o600 });
  return key;
}

async function isOfKind(existing: string, keyRequest: KeyRequest): Promise<boolean> {
  const { key } = await readCertificateRequest(
    await createCsr({ key: existing, subject: { CN: 'x', names: [] } }),
  );
  return key.algo === keyRequest.algo && key.size === keyRequest.size;
}

export function keyPath(host: Host, name: KeyName): string {
  return join(host.paths.keysDir, `${name}-key.pem`);
}

export function nextKeyPath(host: Host, name: KeyName): string {
  return join(host.paths.keysDir, `${name}-next-key.pem`);
}

/**
 * Reads a private key. Returns undefined if the file is missing or corrupt, in which case bootstrap generates a new
 * key.
 */
export async function readKey(host: Host, name: KeyName): Promise<string | undefined> {
  const text = await readOptionalText(host.files, keyPath(host, name));
  return text !== undefined && isKey(text) ? text : undefined;
}

/** Reads a stored certificate. Returns undefined if it is missing or corrupt. */
export async function readCertificateFile(host: Host, name: string): Promise<string | undefined> {
  const text = await readOptionalText(host.files, join(host.paths.certificatesDir, name));
  return text !== undefined && isCertificate(text) ? text : undefined;
}

const isPair = memoizeByText((json) => isKeyPair(...(JSON.parse(json) as [string, string])));
const isKey = memoizeByText(isLeafKey);
const isCertificate = memoizeByText(isCertificateFile);
