/** Certificates and keys as the agent keeps them. */
import { join } from 'node:path';
import {
  createRequest,
  generateKey,
  isLeafKey,
  type KeyRequest,
  PkiError,
  readCertificate,
  readRequest,
} from '@etcd-agent/pki';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';
import { optionalText } from '../host/optional-text.js';
import type { NodePems } from '../member/etcd-files.js';

/** etcd: for its clients. peer: between members. etcd-client: of the agent itself. */
export type KeyName = 'etcd' | 'peer' | 'etcd-client';

/** Each of the six undefined where it is missing. */
export type StoredPems = { readonly [K in keyof NodePems]: string | undefined };

/** The certificates and keys that the agent keeps for its etcd; undefined where one of them is missing. */
export async function completePems(host: AgentHost): Promise<NodePems | undefined> {
  return ifComplete(await storedPems(host));
}

/** All six, or undefined. */
export function ifComplete({
  etcdCa,
  etcd,
  etcdKey,
  peerCa,
  peer,
  peerKey,
}: StoredPems): NodePems | undefined {
  if (!etcdCa || !etcd || !etcdKey || !peerCa || !peer || !peerKey) return undefined;
  return { etcdCa, etcd, etcdKey, peerCa, peer, peerKey };
}

/** What there is of them. */
export async function storedPems(host: AgentHost): Promise<StoredPems> {
  const copy = (name: string) => readCertificateFile(host, name);
  const [etcdCa, etcd, etcdKey, peerCa, peer, peerKey] = await Promise.all([
    copy('etcd-root-ca.pem'),
    copy('etcd.pem'),
    readKey(host, 'etcd'),
    copy('peer-ca.pem'),
    copy('peer.pem'),
    readKey(host, 'peer'),
  ]);
  return { etcdCa, etcd, etcdKey, peerCa, peer, peerKey };
}

/** The key that there is, or, where there is none of this kind, a new one. */
export async function keyOf(host: AgentHost, name: KeyName, wanted: KeyRequest): Promise<string> {
  const existing = await readKey(host, name);
  if (existing !== undefined && (await isOfKind(existing, wanted))) return existing;
  const key = await generateKey(wanted);
  await host.files.writeAtomic(keyPath(host, name), key, { mode: 0o600 });
  return key;
}

async function isOfKind(existing: string, wanted: KeyRequest): Promise<boolean> {
  const { key } = await readRequest(await createRequest({ key: existing, subject: { CN: 'x', names: [] } }));
  return key.algo === wanted.algo && key.size === wanted.size;
}

function keyPath(host: AgentHost, name: KeyName): string {
  return join(host.paths.keysDir, `${name}-key.pem`);
}

/** Undefined also where what is there is no key any more: the bootstrap makes another then, as for one that is missing. */
export async function readKey(host: AgentHost, name: KeyName): Promise<string | undefined> {
  const text = await optionalText(host.files, keyPath(host, name));
  return text !== undefined && isKey(text) ? text : undefined;
}

/** A certificate that the agent keeps; undefined also where what is there is none any more. */
export async function readCertificateFile(host: AgentHost, name: string): Promise<string | undefined> {
  const text = await optionalText(host.files, join(host.paths.certificatesDir, name));
  return text !== undefined && isCertificate(text) ? text : undefined;
}

const isKey = memoizeByText(isLeafKey);
const isCertificate = memoizeByText((text) => {
  try {
    readCertificate(text);
    return true;
  } catch (error) {
    if (error instanceof PkiError) return false;
    throw error;
  }
});
