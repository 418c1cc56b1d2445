/**
 * Issues and tracks monitor certificates, which allow reading the agents' metrics and nothing else. Their private keys
 * are never stored. A revoked serial number goes into the client revocation list, which every agent already receives.
 */
import {
  coversHost,
  generateKey,
  isDueForRenewal,
  isIssuedBy,
  PkiError,
  readCertificate,
  serialsOf,
  splitCertificates,
  verifyChain,
} from '@etcd-agent/pki';
import { nameSchema, pemSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { shellQuote } from '../../base/advice/shell-quote.js';
import type { StateDir } from '../state/state-dir.js';
import type { NodeAddress } from '../topology/node-addresses.js';
import { linkKeyRequest, publicKeyOf } from './authority.js';
import { issueMonitorCertificate } from './issue.js';
import { type CertificateRow, certificateRowOf, clientRowLabel } from './ledger/certificate-row.js';
import { readLedger } from './ledger/ledger.js';
import { agentServerName } from './plan/server-name.js';
import { readAuthority } from './signing-authority.js';

export const defaultMonitorName = 'prometheus';

const file = ['ca', 'monitors.json'] as const;

/** Oldest first. */
export const monitorsRecordSchema = z.strictObject({
  certificates: z.array(
    z.strictObject({
      name: nameSchema,
      certificate: pemSchema,
      issuedAt: z.iso.datetime(),
      directory: z.string().optional(),
    }),
  ),
});

export interface MonitorCertificateHolder {
  readonly name: string;
  /** The directory to which the certificate was exported. */
  readonly directory?: string | undefined;
}

export interface MonitorCredentials {
  readonly certificate: string;
  readonly key: string;
  /** The CA bundle that verifies the agents. */
  readonly authority: string;
  readonly serial: string;
  readonly notAfter: Date;
}

/** Issues a certificate for a new key, and records it so that it can be revoked. The caller must hold the state lock. */
export async function issueMonitorCredentials(
  state: StateDir,
  cluster: string,
  { name, directory }: MonitorCertificateHolder,
  now: Date,
): Promise<MonitorCredentials> {
  const [authority, key] = await Promise.all([
    readAuthority(state, 'agent', now),
    generateKey(linkKeyRequest),
  ]);
  const certificate = await issueMonitorCertificate(authority, cluster, name, await publicKeyOf(key), now);
  const certificates = [
    ...(await readRecord(state)),
    { name, certificate, issuedAt: now.toISOString(), directory },
  ];
  await state.writeJson({ certificates }, ...file);
  const { serial, notAfter } = readCertificate(certificate);
  return { certificate, key, authority: authority.trusted, serial, notAfter };
}

/** Returns the CA bundle that verifies the agents. */
export async function monitorAuthority(state: StateDir): Promise<string> {
  return (await readAuthority(state, 'agent', new Date())).trusted;
}

/** Returns true if this state directory issued `pem` with the current agent CA, and it is neither revoked nor due. */
export async function isMonitorCertificateUsable(state: StateDir, pem: string, now: Date): Promise<boolean> {
  const found = (await readMonitorCertificates(state, now)).find(({ certificate }) =>
    isSame(certificate, pem),
  );
  return (
    found?.isAccepted === true &&
    !found.isOnPreviousCa &&
    !isDueForRenewal(readCertificate(found.certificate), now)
  );
}

/** Lists all monitor certificates. `label` is the name that `certs list` shows and `certs revoke` accepts. */
export async function readMonitorCertificates(state: StateDir, now: Date) {
  const all = await readRecord(state);
  if (all.length === 0) return [];
  const { revoked } = await readLedger(state);
  const authority = (await state.text('ca', 'agent-ca.pem')) ?? '';
  return all.map((issued) => {
    const serial = serialsOf(issued.certificate)[0]!;
    const verdict = verifyChain({ leaf: issued.certificate, authority, now, usage: 'client auth' });
    const isRevoked = revoked.etcd.includes(serial);
    const isTrusted = verdict.ok || verdict.kind !== 'foreign';
    return {
      ...issued,
      // Application names cannot contain a slash, so the two kinds of name never collide.
      label: `monitor/${issued.name}`,
      serial,
      isRevoked,
      isReplaced: all.findLast(({ name }) => name === issued.name) !== issued,
      isTrusted,
      isOnPreviousCa: !isIssuedBy(issued.certificate, splitCertificates(authority)[0] ?? ''),
      isAccepted: verdict.ok && !isRevoked,
    };
  });
}

/** Returns the certificates to check for expiry. A replaced certificate is included while the agents accept it. */
export async function monitorCertificateRows(state: StateDir, now: Date): Promise<CertificateRow[]> {
  return (await readMonitorCertificates(state, now)).flatMap((each): CertificateRow[] => {
    if (each.isRevoked) return [];
    const row = {
      ...certificateRowOf(clientRowLabel, each.label, each.certificate),
      exportedBy: monitorExportCommand(each),
    };
    if (!each.isReplaced) return [each.isTrusted ? row : { ...row, isUntrusted: true }];
    return each.isAccepted ? [{ ...row, name: `${each.label} (replaced)`, replacedSerial: each.serial }] : [];
  });
}

/** Returns the latest certificate of each holder, unless it has been revoked. */
export async function currentMonitorCertificates(state: StateDir) {
  return (await readMonitorCertificates(state, new Date())).filter(
    ({ isRevoked, isReplaced }) => !isRevoked && !isReplaced,
  );
}

export async function hasMonitorCertificates(state: StateDir): Promise<boolean> {
  return (await readRecord(state)).length > 0;
}

/** Returns the subcommand that gives a holder a new certificate. */
export function monitorExportCommand({ name, directory = 'DIR' }: MonitorCertificateHolder): string {
  return `monitoring export ${shellQuote(directory)}${name === defaultMonitorName ? '' : ` --name ${name}`}`;
}

/** Returns the nodes that Prometheus cannot verify, because they have old-format agent certificates (formats 1 to 7). */
export function nodesWithoutServerName(
  links: readonly { readonly certificate: string; readonly nodeAddress: NodeAddress }[],
): string[] {
  return links
    .filter(({ certificate }) => !coversHost(certificate, agentServerName))
    .map(({ nodeAddress }) => nodeAddress.name);
}

async function readRecord(state: StateDir) {
  return (await state.json(monitorsRecordSchema, ...file))?.certificates ?? [];
}

function isSame(recorded: string, pem: string): boolean {
  try {
    return readCertificate(recorded).fingerprint256 === readCertificate(pem).fingerprint256;
  } catch (error) {
    if (error instanceof PkiError) return false;
    throw error;
  }
}
