/** Reads the certificates and keys of a running etcd, so that adoption can keep them. Changes nothing. */
import { isIssuedBy, readCertificate, splitCertificates } from '@etcd-agent/pki';
import type { Files } from '@etcd-agent/platform';
import {
  type ExistingCertificate,
  type ExistingMember,
  type ExistingTls,
  Fault,
  type RunningEtcd,
} from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { inspectHost } from '../member/inspect/inspect-host.js';
import { findMatchingKey, nearbyFiles, readCertificates } from '../member/inspect/tls-files.js';

/** Each CA is reported in every observation of the node, so the bundle must stay small. */
const trustedMax = 8;

const sides = {
  etcd: { prefix: 'ETCD_', listener: 'client' },
  peer: { prefix: 'ETCD_PEER_', listener: 'peer' },
} as const;
type Purpose = keyof typeof sides;

export interface ExistingTlsFiles {
  readonly tls: ExistingTls;
  readonly keys: Readonly<Partial<Record<Purpose, string>>>;
}

export async function findExistingTls(host: AgentHost, member: ExistingMember): Promise<ExistingTlsFiles> {
  const { etcds } = await inspectHost(host);
  const found = etcds.length === 1 ? etcds : etcds.filter((etcd) => listensAt(etcd, member));
  if (found.length === 1) return readExistingTls(host.files, found[0]!);
  throw new Fault(
    'refused',
    `expected one running etcd with the peer address ${member.peerAddress} and port ${member.peerPort}, but found ${found.length}`,
  );
}

function listensAt({ listeners }: RunningEtcd, { peerAddress, peerPort }: ExistingMember): boolean {
  return listeners.some(
    ({ kind, url }) =>
      kind === 'peer' &&
      [peerAddress, `[${peerAddress}]`, '0.0.0.0', '[::]'].some((at) => url.endsWith(`//${at}:${peerPort}`)),
  );
}

export async function readExistingTls(files: Files, etcd: RunningEtcd): Promise<ExistingTlsFiles> {
  const tls: ExistingTls = { etcd: null, peer: null, caKeys: [], problems: [], warnings: [] };
  const keys: Partial<Record<Purpose, string>> = {};
  const isSet = (name: string) => etcd.settings.some((each) => each.name === name && each.value);
  const pathOf = (setting: string) => etcd.certificates.find((each) => each.setting === setting)?.path;
  for (const purpose of ['etcd', 'peer'] as const) {
    const { prefix, listener } = sides[purpose];
    if (!etcd.listeners.some(({ kind, url }) => kind === listener && url.startsWith('https:'))) continue;
    if (!isSet(`${prefix}CERT_FILE`)) {
      if (purpose === 'peer')
        tls.problems.push(
          'the peer port uses peer-auto-tls, whose self-signed certificates cannot be verified; configure peer-cert-file, peer-key-file and peer-trusted-ca-file',
        );
      else tls.warnings.push('the auto-tls certificate of the client port is replaced');
      continue;
    }
    const settings = ['CERT_FILE', 'TRUSTED_CA_FILE', 'CA_FILE'].map((name) => prefix + name);
    const unreadable = settings.filter((name) => isSet(name) && pathOf(name) === undefined);
    if (unreadable.length > 0) {
      tls.problems.push(`the agent cannot read a certificate from the file in ${unreadable.join(', ')}`);
      continue;
    }
    const [path, ...caPaths] = settings.flatMap((name) => pathOf(name) ?? []) as [string, ...string[]];
    const chain = (await readCertificates(files, path)).join('');
    const trusted = await trustedBy(files, path, caPaths);
    const key = await firstKey(files, etcd, chain);
    if (key === undefined)
      tls.problems.push(
        `no readable key matches ${path}; the key must be unencrypted RSA (2048 to 8192 bits), ECDSA (P-256, P-384 or P-521) or Ed25519`,
      );
    else if (trusted.length > trustedMax)
      tls.problems.push(
        `${caPaths.join(', ')} has ${trusted.length} CAs; at most ${trustedMax} are supported`,
      );
    else {
      keys[purpose] = key;
      tls[purpose] = { path, chain, trusted: trusted.join('') || null };
    }
    const outgoing = pathOf(`${prefix}CLIENT_CERT_FILE`);
    if (outgoing !== undefined && outgoing !== path)
      tls.warnings.push(`${outgoing} is no longer used; etcd presents ${path} on outgoing connections too`);
  }
  tls.caKeys = await findCaKeys(files, etcd, [tls.etcd, tls.peer]);
  return { tls, keys };
}

async function trustedBy(files: Files, path: string, caPaths: readonly string[]): Promise<string[]> {
  const read = async (paths: Iterable<string>) => [
    ...new Set((await Promise.all([...paths].map((each) => readCertificates(files, each)))).flat()),
  ];
  if (caPaths.length > 0) return read(caPaths);
  const [leaf, ...nearby] = await read([path, ...(await nearbyFiles(files, [path]))]);
  const issuers = [leaf!];
  for (const certificate of issuers) {
    const issuer = nearby.find((each) => readCertificate(each).isCA && isIssuedBy(certificate, each));
    if (issuer !== undefined && !issuers.includes(issuer)) issuers.push(issuer);
  }
  return issuers.slice(1);
}

async function firstKey(files: Files, { keys }: RunningEtcd, chain: string): Promise<string | undefined> {
  const found = await Promise.all(keys.map(({ path }) => findMatchingKey(files, path, [chain])));
  return found.find((each) => each !== undefined)?.key;
}

async function findCaKeys(
  files: Files,
  { certificates }: RunningEtcd,
  kept: readonly (ExistingCertificate | null)[],
): Promise<ExistingTls['caKeys']> {
  const authorities = caCertificatesOf(kept);
  const caKeys: ExistingTls['caKeys'] = [];
  if (authorities.length === 0) return caKeys;
  const paths = certificates.map(({ path }) => path);
  for (const path of await nearbyFiles(files, paths)) {
    const found = await findMatchingKey(files, path, authorities);
    if (found !== undefined)
      caKeys.push({ path, publicKeySha256: readCertificate(found.certificate).publicKeySha256 });
  }
  return caKeys;
}

/** Returns the trusted CAs and the intermediates in the certificates' chains. */
export function caCertificatesOf(kept: readonly (ExistingCertificate | null)[]): string[] {
  return kept
    .flatMap((each) => (each === null ? [] : splitCertificates(each.chain + (each.trusted ?? ''))))
    .filter((pem) => readCertificate(pem).isCA);
}
