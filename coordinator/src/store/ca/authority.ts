/** Makes the three CAs of a cluster, and keeps the certificates that this coordinator and its operator show. */
import {
  type Authority,
  createAuthority,
  createRequest,
  generateKey,
  readRequest,
  verifyChain,
} from '@etcd-agent/pki';
import { linuxFiles } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import { shellWord } from '../../base/advice/shell-word.js';
import { Failure } from '../../base/failure.js';
import type { StateDir } from '../state/state-dir.js';
import type { PkiSettings } from '../topology/pki-settings.js';
import { agentCaExpiry, issueCoordinator, issueOperator, operatorSubject } from './issue.js';
import { readOwnCa } from './own-ca.js';
import type { AuthorityName } from './plan/renewal.js';
import { authorityKeyFiles, keepAuthority, readAuthority } from './signing-authority.js';

/** Keys of the link: P-256 whatever etcd's own keys are, since nothing of the runbook reads them. */
export const linkKey = { algo: 'ecdsa', size: 256 } as const;

export interface LinkCredentials {
  readonly certificate: string;
  readonly key: string;
  readonly agentCa: string;
}

/** Makes the three CAs, the operator's etcd client certificate and the coordinator's link certificate. */
export async function createAuthorities(
  state: StateDir,
  cluster: string,
  settings: PkiSettings,
  now: Date,
): Promise<void> {
  await state.makeDirectory('ca');
  await state.makeDirectory('link');
  await state.makeDirectory('admin');
  const { leaf } = settings;
  const creatingEtcd = firstAuthority(state, 'etcd', settings, now);
  // Each company CA rewrites the same record.
  if (settings.own?.etcd !== undefined) await creatingEtcd;
  const [etcd, peer, agent, adminKey, coordinatorKey] = await Promise.all([
    creatingEtcd,
    firstAuthority(state, 'peer', settings, now),
    createAuthority({
      subject: { CN: shortened(`${cluster} agents`), names: [] },
      key: linkKey,
      expiry: agentCaExpiry,
      now,
    }),
    generateKey(leaf.key),
    generateKey(linkKey),
  ]);
  for (const [name, each] of Object.entries({ etcd, peer, agent }) as [AuthorityName, Authority][])
    await keepAuthority(state, name, each);
  const [ofEtcd, ofAgents] = await Promise.all([
    readAuthority(state, 'etcd', now),
    readAuthority(state, 'agent', now),
  ]);
  await state.write(adminKey, 'admin', 'etcd-client-key.pem');
  const operator = { name: 'operator', request: await operatorRequest(adminKey, settings) };
  // If the key of the etcd CA is elsewhere, the bootstrap has the operator certified. Until then this is a placeholder, which etcd refuses.
  const signing = ofEtcd.signer === undefined ? ofEtcd : ofAgents;
  await state.write(await issueOperator(signing, settings, operator, now), 'admin', 'etcd-client.pem');
  const coordinator = await issueCoordinator(ofAgents, cluster, await publicKeyOf(coordinatorKey), now);
  await state.write(coordinatorKey, 'link', 'coordinator-key.pem');
  await state.write(coordinator, 'link', 'coordinator.pem');
}

/** The CA that the topology names, or a generated one. */
export function firstAuthority(
  state: StateDir,
  name: 'etcd' | 'peer',
  { ca, own }: PkiSettings,
  now: Date,
): Promise<Authority> {
  if (own?.[name] !== undefined) return readOwnCa(state, own[name]);
  const subject =
    name === 'etcd' ? ca.subject : { CN: shortened(`${ca.subject.CN}-peer`), names: ca.subject.names };
  return createAuthority({ subject, key: ca.key, expiry: ca.expiry, now });
}

/** What the coordinator shows on links, checked against the agent CA of the same state. */
export async function readLinkCredentials(state: StateDir, now: Date): Promise<LinkCredentials> {
  const { known: agentCa } = await readAuthority(state, 'agent', now);
  const [certificate, key] = await Promise.all([
    state.text('link', 'coordinator.pem'),
    state.text('link', 'coordinator-key.pem'),
  ]);
  const verdict =
    certificate === undefined || key === undefined
      ? { ok: false as const, message: 'a file is missing' }
      : verifyChain({ leaf: certificate, authority: agentCa, now, usage: 'client auth' });
  if (!verdict.ok) {
    throw new Failure({
      exit: 'identity',
      what: `the coordinator's own certificate cannot be used: ${verdict.message}`,
      where: [state.file('link', 'coordinator.pem')],
      ...('kind' in verdict && verdict.kind === 'expired'
        ? refusals.ownCertificateExpired()
        : refusals.ownCertificate()),
    });
  }
  return { certificate: certificate!, key: key!, agentCa };
}

/**
 * A warning for private keys of the state that other users of this host may read: a copy, or a backup that was put back, often has lost
 * their mode. Empty where there are none.
 */
export async function openKeyNotes(state: StateDir): Promise<string[]> {
  const keys = [
    ...authorityKeyFiles.map((name) => state.file('ca', name)),
    state.file('admin', 'etcd-client-key.pem'),
    state.file('link', 'coordinator-key.pem'),
  ];
  const seen = await Promise.all(keys.map((path) => linuxFiles.stat(path)));
  const open = keys.filter((_, at) => {
    const status = seen[at]!;
    return status.kind === 'file' && (status.mode & 0o077) !== 0;
  });
  return open.length === 0
    ? []
    : [
        `warning: other users of this host may read private keys of this cluster: chmod 600 ${open.map(shellWord).join(' ')}`,
      ];
}

/** What the operator's etcd client shows. */
export async function readAdminCredentials(
  state: StateDir,
): Promise<{ ca: string; cert: string; key: string }> {
  const [ca, cert, key] = await Promise.all([
    state.text('ca', 'etcd-root-ca.pem'),
    state.text('admin', 'etcd-client.pem'),
    state.text('admin', 'etcd-client-key.pem'),
  ]);
  if (ca === undefined || cert === undefined || key === undefined) {
    throw new Failure({
      exit: 'identity',
      what: "the operator's etcd certificate is missing",
      where: [state.file('ca', 'etcd-root-ca.pem'), state.file('admin')],
      ...refusals.stateFileUnusable(),
    });
  }
  return { ca, cert, key };
}

export function operatorRequest(key: string, { leaf }: PkiSettings): Promise<string> {
  return createRequest({ key, subject: operatorSubject(leaf) });
}

// A request proves nothing here, where the key was just made; it is the one way from a private key to its public half
// that the pki package offers.
export async function publicKeyOf(key: string): Promise<string> {
  return (await readRequest(await createRequest({ key, subject: { CN: 'self', names: [] } }))).publicKey;
}

/** What a CN takes, in whole characters. */
function shortened(CN: string): string {
  return Array.from(CN).slice(0, 64).join('');
}
