/**
 * Manages the private keys for etcd's server and peer certificates. The keys are generated and stored on this host, and
 * the coordinator issues the certificates. Existing keys are reused unless the coordinator asks for new ones.
 */
import { join } from 'node:path';
import {
  certificateSha256,
  createCsr,
  keyMatches,
  readCertificate,
  splitCertificates,
  verifyChain,
} from '@etcd-agent/pki';
import { localAddresses } from '@etcd-agent/platform';
import {
  type AgentMethods,
  caNames,
  clientCertificateName,
  Fault,
  type NodeObservation,
  type RpcParams,
  type RpcResult,
} from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';
import { backUpForeignPems, installPems, type NodePems } from '../member/config/etcd-files.js';
import { extendRevocationLists } from '../member/config/revocation-files.js';
import { adoptedKeyOf } from './adopted-keys.js';
import { createAgentClientCsr, installAgentClientCertificate } from './client-certificate.js';
import { beginKeyReplacement, finishKeyReplacement } from './key-replacement.js';
import { loadedCaBundles, saveLoadedCaBundles } from './loaded-ca-bundles.js';
import { offerKey } from './offered-keys.js';
import { ensureNodeKey, keyForCertificate, readCertificateFile, readCompletePems } from './stored-pems.js';

const purposes = ['etcd', 'peer'] as const;
type Purpose = (typeof purposes)[number];

/** Returns CSRs for the node's keys. Any keys that are missing or of the wrong type are generated first, in parallel. */
export async function requestCertificates(
  host: AgentHost,
  { key, names, newKeys }: RpcParams<AgentMethods, 'pki.request'>,
): Promise<RpcResult<AgentMethods, 'pki.request'>> {
  // After a failed installation, a renewal must not return to the replaced keys.
  await finishKeyReplacement(host);
  const keyOf = newKeys ? offerKey : ensureNodeKey;
  const [client, etcd, peer] = await Promise.all([
    createAgentClientCsr(host, newKeys),
    ...purposes.map(async (purpose) =>
      requestFor(purpose, await keyOf(host, purpose, key), names?.[purpose]),
    ),
  ]);
  const present = await readCertificateFile(host, 'peer.pem');
  const addresses = [...new Set(localAddresses().map(({ address }) => address))].slice(0, 256);
  return {
    etcd: etcd!,
    peer: peer!,
    client,
    ...(present === undefined ? {} : { present: { peer: present, addresses } }),
  };
}

export interface IssuedCertificates {
  readonly etcdCa: string;
  readonly etcd: string;
  readonly peerCa: string;
  readonly peer: string;
  /** The agent's etcd client certificate. A node may lack one; see `clientCredentials`. */
  readonly client?: string | undefined;
}

/** Throws a Fault if the server or peer certificate does not match its private key or fails verification against its CA. */
export async function checkCertificates(host: AgentHost, issued: IssuedCertificates): Promise<void> {
  const now = host.clock.now();
  for (const purpose of purposes) {
    const key = await keyForCertificate(host, purpose, issued[purpose]);
    if (key === undefined)
      throw new Fault('refused', `this node has no private key for the ${purpose} certificate`);
    const authority = purpose === 'etcd' ? issued.etcdCa : issued.peerCa;
    const isExisting = (await adoptedKeyOf(host, purpose, issued[purpose])) !== undefined;
    for (const usage of ['server auth', 'client auth'] as const) {
      // Only etcd's JSON gateway uses the server certificate as a client, so an adopted one may lack that usage.
      if (isExisting && purpose === 'etcd' && usage === 'client auth') continue;
      const verdict = verifyChain({ leaf: issued[purpose], authority, now, usage, isExisting });
      if (!verdict.ok) {
        throw new Fault(
          'refused',
          `the ${purpose} certificate is not usable: ${verdict.message}`,
          clockHint(verdict.kind),
        );
      }
    }
    if (!keyMatches(issued[purpose], key)) {
      throw new Fault('refused', `the ${purpose} certificate does not match this node's key`);
    }
  }
}

export async function installedCertificates(host: AgentHost): Promise<IssuedCertificates | undefined> {
  const pems = await readCompletePems(host);
  if (pems === undefined) return undefined;
  const { etcdCa, etcd, peerCa, peer } = pems;
  return { etcdCa, etcd, peerCa, peer, client: await readCertificateFile(host, 'etcd-client.pem') };
}

/** Validates the certificates, saves copies in the agent's state directory, and installs the certificates for etcd. */
export async function installCertificates(host: AgentHost, issued: IssuedCertificates): Promise<void> {
  await beginInstallation(host, issued);
  await saveLoadedCaBundles(host);
  // On the first installation, back up any existing PEM files, because the agent did not create them.
  if (!(await host.files.exists(join(host.paths.certificatesDir, 'etcd.pem')))) await backUpForeignPems(host);
  await writeCertificates(host, issued);
}

/** Like `installCertificates`, for a caller that has already backed up etcd's files. */
export async function installCertificatesWithoutBackup(
  host: AgentHost,
  issued: IssuedCertificates,
): Promise<void> {
  await beginInstallation(host, issued);
  await writeCertificates(host, issued);
  // etcd checks for revocation only if it starts with revocation lists.
  await extendRevocationLists(host, { etcd: [], peer: [] });
}

async function beginInstallation(host: AgentHost, issued: IssuedCertificates): Promise<void> {
  await checkCertificates(host, issued);
  await beginKeyReplacement(host, { etcd: issued.etcd, peer: issued.peer, 'etcd-client': issued.client });
  await installAgentClientCertificate(host, issued);
}

async function writeCertificates(host: AgentHost, issued: IssuedCertificates): Promise<void> {
  await Promise.all(
    Object.entries(certificateFiles(issued)).map(([name, text]) =>
      host.files.writeAtomic(join(host.paths.certificatesDir, name), text, { mode: 0o600 }),
    ),
  );
  await installPems(host, await pemsOf(host, issued));
}

/**
 * Returns the name, fingerprint and validity period of each installed certificate. If a CA is still trusted but no
 * longer issues certificates, its name is prefixed with `former`.
 */
export async function certificateViews(
  host: Pick<AgentHost, 'files' | 'paths'> & { readonly store: Pick<AgentHost['store'], 'identity'> },
): Promise<NodeObservation['certificates']> {
  const [identity, running, etcd, peer, client, etcdCa, peerCa] = await Promise.all([
    host.store.identity(),
    loadedCaBundles(host),
    ...['etcd.pem', 'peer.pem', 'etcd-client.pem', 'etcd-root-ca.pem', 'peer-ca.pem'].map((name) =>
      readCertificateFile(host, name),
    ),
  ]);
  const inUse = running?.isPrevious === true ? running : undefined;
  const shown = { agent: identity?.certificate, etcd, peer, [clientCertificateName]: client };
  const trusted = [
    [caNames.agent.current, caNames.agent.previous, identity?.agentCa],
    [caNames.etcd.current, caNames.etcd.previous, etcdCa],
    [caNames.peer.current, caNames.peer.previous, peerCa],
    [caNames.etcd.loaded, caNames.etcd.previousLoaded, inUse?.etcd],
    [caNames.peer.loaded, caNames.peer.previousLoaded, inUse?.peer],
  ] as const;
  return [
    ...Object.entries(shown).flatMap(([name, pem]) => (pem === undefined ? [] : [{ name, ...shownIn(pem) }])),
    ...trusted.flatMap(([first, others, pem]) =>
      pem === undefined
        ? []
        : factsIn(pem).map((facts, at) => ({ name: at === 0 ? first : others, ...facts })),
    ),
  ];
}

function shownIn(pem: string): Omit<NodeObservation['certificates'][number], 'name'> {
  const [leaf, follower] = factsIn(pem);
  return { ...leaf!, ...(follower === undefined ? {} : { follower: follower.sha256 }) };
}

const factsIn = memoizeByText((text: string) =>
  splitCertificates(text).map((pem) => {
    const { fingerprint256: sha256, notBefore, notAfter } = readCertificate(pem);
    return { sha256, notBefore: notBefore.toISOString(), notAfter: notAfter.toISOString() };
  }),
);

export function fingerprints(issued: IssuedCertificates): { etcdSha256: string; peerSha256: string } {
  return { etcdSha256: certificateSha256(issued.etcd), peerSha256: certificateSha256(issued.peer) };
}

function requestFor(
  purpose: Purpose,
  key: string,
  named: NonNullable<RpcParams<AgentMethods, 'pki.request'>['names']>[Purpose] | undefined,
): Promise<string> {
  const unnamed = { subject: { CN: purpose === 'etcd' ? 'etcd' : 'etcd-peer', names: [] } };
  return createCsr({ key, ...(named ?? unnamed) });
}

async function pemsOf(host: AgentHost, issued: IssuedCertificates): Promise<NodePems> {
  const [etcdKey, peerKey] = await Promise.all(
    purposes.map((purpose) => keyForCertificate(host, purpose, issued[purpose])),
  );
  return { ...issued, etcdKey: etcdKey!, peerKey: peerKey! };
}

function certificateFiles(issued: IssuedCertificates): Record<string, string> {
  return {
    'etcd-root-ca.pem': issued.etcdCa,
    'etcd.pem': issued.etcd,
    'peer-ca.pem': issued.peerCa,
    'peer.pem': issued.peer,
  };
}

function clockHint(kind: string): string | undefined {
  return kind === 'notYetValid' || kind === 'expired'
    ? "Compare this host's clock with the coordinator's."
    : undefined;
}
