/** Creates the cluster's three CAs and manages the coordinator and operator certificates. */
import type { Login } from '@etcd-agent/etcd';
import {
  type Authority,
  createAuthority,
  createCsr,
  generateKey,
  isCertificateFile,
  isPrivateKey,
  readCertificateRequest,
  verifyChain,
} from '@etcd-agent/pki';
import { linuxFiles } from '@etcd-agent/platform';
import { importStateAdvice, refusalAdvice } from '../../base/advice/refusals.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { DamagedStateFailure } from '../state/damaged-file.js';
import type { StateDir } from '../state/state-dir.js';
import type { PkiSettings } from '../topology/schema/pki-settings.js';
import { readApplicationUserPaths } from './application-users.js';
import { loginFile, readLogin } from './etcd-login-file.js';
import {
  agentCaExpiry,
  issueCoordinatorCertificate,
  issueOperatorCertificate,
  operatorSubject,
} from './issue.js';
import { readOwnCa } from './own-ca.js';
import type { AuthorityName } from './plan/renewal.js';
import { authorityKeyFiles, readAuthority, saveAuthority } from './signing-authority.js';

/**
 * The key type for TLS between the coordinator and agents. It is always P-256, regardless of the type configured for
 * etcd, because no external tool uses these connections.
 */
export const linkKeyRequest = { algo: 'ecdsa', size: 256 } as const;

export interface LinkCredentials {
  readonly certificate: string;
  readonly key: string;
  readonly agentCa: string;
}

/**
 * Creates the three CAs, the operator's etcd client certificate and the certificate that the coordinator presents to
 * agents.
 */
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
  const creatingEtcd = initialAuthority(state, 'etcd', settings, now);
  // Import user-provided CAs sequentially, because each import updates the same file.
  if (settings.own?.etcd !== undefined) await creatingEtcd;
  const [etcd, peer, agent, adminKey, coordinatorKey] = await Promise.all([
    creatingEtcd,
    initialAuthority(state, 'peer', settings, now),
    createAuthority({
      subject: { CN: shortened(`${cluster} agents`), names: [] },
      key: linkKeyRequest,
      expiry: agentCaExpiry,
      now,
    }),
    generateKey(leaf.key),
    generateKey(linkKeyRequest),
  ]);
  for (const [name, each] of Object.entries({ etcd, peer, agent }) as [AuthorityName, Authority][])
    await saveAuthority(state, name, each);
  const [ofEtcd, ofAgents] = await Promise.all([
    readAuthority(state, 'etcd', now),
    readAuthority(state, 'agent', now),
  ]);
  await state.write(adminKey, 'admin', 'etcd-client-key.pem');
  const operator = { name: 'operator', request: await createOperatorCsr(adminKey, settings) };
  // With an external signer, the operator certificate is not issued until bootstrap. In the meantime, store a
  // placeholder certificate that etcd does not trust.
  const signing = ofEtcd.signer === undefined ? ofEtcd : ofAgents;
  await state.write(
    await issueOperatorCertificate(signing, settings, operator, now),
    'admin',
    'etcd-client.pem',
  );
  const certificate = await issueCoordinatorCertificate(
    ofAgents,
    cluster,
    await publicKeyOf(coordinatorKey),
    now,
  );
  await state.write(coordinatorKey, 'link', 'coordinator-key.pem');
  await state.write(certificate, 'link', 'coordinator.pem');
}

/** Returns the CA configured in the topology, or generates one. */
export function initialAuthority(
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

/**
 * Reads the certificate and key that the coordinator presents to agents, and verifies the certificate against the agent
 * CA.
 */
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
        ? { next: `${coordinator()} certs renew` }
        : {
            cause:
              'the certificate is corrupt, has expired, or was not issued by the agent CA in this state directory',
            next: `restore the state directory from a backup, or ${importStateAdvice}`,
          }),
    });
  }
  requirePrivateKey(state, 'link/coordinator-key.pem', key!);
  return { certificate: certificate!, key: key!, agentCa };
}

/**
 * Returns the private keys in the state directory that other local users can read. File modes are often lost
 * when the directory is copied or restored from a backup.
 */
export async function exposedKeyFiles(state: StateDir): Promise<string[]> {
  const keys = [
    ...authorityKeyFiles.map((name) => state.file('ca', name)),
    state.file('admin', 'etcd-client-key.pem'),
    state.file(...loginFile),
    ...(await readApplicationUserPaths(state)).map((path) => state.file(path)),
    state.file('link', 'coordinator-key.pem'),
  ];
  const seen = await Promise.all(keys.map((path) => linuxFiles.stat(path)));
  return keys.filter((_, at) => {
    const status = seen[at]!;
    return status.kind === 'file' && (status.mode & 0o077) !== 0;
  });
}

/** Reads the operator's etcd client credentials. */
export async function readAdminCredentials(
  state: StateDir,
): Promise<{ ca: string; cert: string; key: string; login?: Login }> {
  const [login, ca, cert, key] = await Promise.all([
    readLogin(state),
    state.text('ca', 'etcd-root-ca.pem'),
    state.text('admin', 'etcd-client.pem'),
    state.text('admin', 'etcd-client-key.pem'),
  ]);
  if (ca === undefined || cert === undefined || key === undefined) {
    throw new Failure({
      exit: 'identity',
      what: "the operator's etcd certificate is missing",
      where: [state.file('ca', 'etcd-root-ca.pem'), state.file('admin')],
      ...refusalAdvice.stateFileUnusable(),
    });
  }
  requirePrivateKey(state, 'admin/etcd-client-key.pem', key);
  for (const [path, text] of Object.entries({ 'ca/etcd-root-ca.pem': ca, 'admin/etcd-client.pem': cert }))
    if (!isCertificateFile(text))
      throw new DamagedStateFailure(state.path, [{ path, why: 'it is not a valid certificate' }], 'identity');
  return { ca, cert, key, ...(login && { login }) };
}

/** With a damaged key, every connection would fail as if the cluster were down. */
function requirePrivateKey(state: StateDir, path: string, key: string): void {
  if (!isPrivateKey(key))
    throw new DamagedStateFailure(state.path, [{ path, why: 'it is not a valid private key' }], 'identity');
}

export function createOperatorCsr(key: string, { leaf }: PkiSettings): Promise<string> {
  return createCsr({ key, subject: operatorSubject(leaf) });
}

// Derives the public key from a private key. This creates a temporary CSR, because the pki package has no direct way to
// extract the public key.
export async function publicKeyOf(key: string): Promise<string> {
  return (await readCertificateRequest(await createCsr({ key, subject: { CN: 'self', names: [] } })))
    .publicKey;
}

/** Truncates to the 64-character CN limit without splitting a code point. */
function shortened(CN: string): string {
  return Array.from(CN).slice(0, 64).join('');
}
