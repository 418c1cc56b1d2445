/**
 * Manages the agent's etcd client certificate, which identifies the agent as etcd's root user so that healing still
 * works when authentication is enabled. Until the coordinator issues this certificate, the agent uses the node's server
 * certificate.
 */
import { join } from 'node:path';
import { type Login, parseLogin } from '@etcd-agent/etcd';
import {
  createCsr,
  isCertificateFile,
  isIntactCaBundle,
  isIntactChain,
  isPrivateKey,
  keyMatches,
  verifyChain,
} from '@etcd-agent/pki';
import { Fault } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { readOptionalText } from '../host/read-optional-text.js';
import { StateError } from '../host/state/state-file.js';
import { offerKey } from './offered-keys.js';
import { ensureNodeKey, generatedKeyFor, keyPath, readCertificateFile } from './stored-pems.js';

export interface ClientCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  readonly login?: Login;
}

export interface CredentialFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** Contains `name:password`. */
  readonly login: string | undefined;
}

type Host = Pick<AgentHost, 'files' | 'paths'>;

const file = 'etcd-client.pem';

/** Creates a CSR for the agent's etcd client certificate. The key is always P-256, because only the agent uses it. */
export async function createAgentClientCsr(host: AgentHost, newKey = false): Promise<string> {
  const key = await (newKey ? offerKey : ensureNodeKey)(host, 'etcd-client', { algo: 'ecdsa', size: 256 });
  return createCsr({ key, subject: { CN: 'root', names: [] } });
}

/**
 * Installs the agent's etcd client certificate. Throws a Fault if the certificate does not match the private key or
 * fails verification against the CA.
 */
export async function installAgentClientCertificate(
  host: AgentHost,
  { client, etcdCa }: { readonly client?: string | undefined; readonly etcdCa: string },
): Promise<void> {
  if (client === undefined) return;
  const now = host.clock.now();
  const verdict = verifyChain({ leaf: client, authority: etcdCa, now, usage: 'client auth' });
  const key = await generatedKeyFor(host, 'etcd-client', client);
  if (!verdict.ok || key === undefined || !keyMatches(client, key))
    throw new Fault(
      'refused',
      `the agent's client certificate is not usable: ${verdict.ok ? 'it does not match the private key' : verdict.message}`,
    );
  await host.files.writeAtomic(join(host.paths.certificatesDir, file), client, { mode: 0o600 });
}

/** Returns the agent's credentials for etcd, or undefined if no certificates are installed yet. */
export async function clientCredentials(host: Host): Promise<ClientCredentials | undefined> {
  const [tls, login] = await Promise.all([tlsCredentials(host), readLogin(host)]);
  return tls === undefined || login === undefined ? tls : { ...tls, login };
}

/** The paths of the files that `credentials` were read from, for use by another program. */
export async function credentialFiles(host: Host, credentials: ClientCredentials): Promise<CredentialFiles> {
  const { certificatesDir } = host.paths;
  const isClient = credentials.cert === (await readCertificateFile(host, file));
  return {
    ca: join(certificatesDir, 'etcd-root-ca.pem'),
    cert: join(certificatesDir, isClient ? file : 'etcd.pem'),
    key: keyPath(host, isClient ? 'etcd-client' : 'etcd'),
    login: credentials.login && loginPath(host),
  };
}

async function tlsCredentials(host: Host): Promise<ClientCredentials | undefined> {
  const [ca, cert] = await Promise.all([
    readCertificateFile(host, 'etcd-root-ca.pem'),
    readCertificateFile(host, file),
  ]);
  if (ca === undefined) return undefined;
  const key = await generatedKeyFor(host, 'etcd-client', cert);
  if (cert !== undefined && key !== undefined) return { ca, cert, key };
  const etcd = await readCertificateFile(host, 'etcd.pem');
  const etcdKey = await generatedKeyFor(host, 'etcd', etcd);
  return etcd === undefined || etcdKey === undefined ? undefined : { ca, cert: etcd, key: etcdKey };
}

/** Throws StateError if the client certificate or its key is damaged. etcd's directory has no copy of either. */
export async function checkClientCertificate(host: Host): Promise<void> {
  const path = join(host.paths.certificatesDir, file);
  const certificate = await readOptionalText(host.files, path);
  if (certificate === undefined) return;
  const afterLoss = 'then run coordinator certs renew';
  const keyFile = keyPath(host, 'etcd-client');
  const key = await readOptionalText(host.files, keyFile);
  if (key !== undefined && !isPrivateKey(key))
    throw new StateError(keyFile, 'is not a valid private key', afterLoss);
  const ca = (await readCertificateFile(host, 'etcd-root-ca.pem')) ?? '';
  const isIntact = isIntactCaBundle(ca) ? isIntactChain(certificate, ca) : isCertificateFile(certificate);
  if (!isIntact) throw new StateError(path, 'is not a valid certificate', afterLoss);
}

/** Throws StateError if the login is damaged. */
export async function checkLogin(host: Host): Promise<void> {
  const text = await readOptionalText(host.files, loginPath(host));
  if (text !== undefined && parseLogin(text) === undefined)
    throw new StateError(
      loginPath(host),
      'is not in the format name:password',
      'then run coordinator bootstrap',
    );
}

/** Returns the agent's etcd user and password, which exist only if members do not identify clients by certificate. */
export async function readLogin(host: Host): Promise<Login | undefined> {
  return parseLogin(await readOptionalText(host.files, loginPath(host)));
}

/** @param text `name:password`, or null to remove the login. */
export async function storeLogin(host: AgentHost, text: string | null): Promise<void> {
  if (text === null) await host.files.remove(loginPath(host));
  else await host.files.writeAtomic(loginPath(host), text, { mode: 0o600 });
}

function loginPath({ paths }: Host): string {
  return join(paths.keysDir, 'etcd-login');
}
