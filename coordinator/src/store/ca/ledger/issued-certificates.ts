/** Tracks application certificates in order to determine which ones depend on a previous CA and which can be revoked. */
import { chainToRoot, readCertificate, verifyChain } from '@etcd-agent/pki';
import { type IssuedCertificatesRecord, issuedCertificatesRecordSchema } from '../../state/records.js';
import type { StateDir } from '../../state/state-dir.js';
import { readAuthority } from '../signing-authority.js';
import { type CertificateRow, certificateRowOf, clientRowLabel } from './certificate-row.js';

export type IssuedCertificate = IssuedCertificatesRecord['certificates'][number];

const file = ['ca', 'issued.json'] as const;

export async function readIssuedCertificates(state: StateDir): Promise<readonly IssuedCertificate[]> {
  return (await state.json(issuedCertificatesRecordSchema, ...file))?.certificates ?? [];
}

export function saveIssuedCertificates(
  state: StateDir,
  certificates: readonly IssuedCertificate[],
): Promise<void> {
  return state.writeJson({ certificates }, ...file);
}

/** Returns each application's latest certificate, unless that certificate has been revoked. */
function inUse(all: readonly IssuedCertificate[]): IssuedCertificate[] {
  return all.filter(
    ({ name, revokedAt }, at) =>
      revokedAt === undefined && !all.slice(at + 1).some((each) => each.name === name),
  );
}

/** Returns each application's latest certificate, unless that certificate has been revoked or has expired. */
export function validCertificates(all: readonly IssuedCertificate[], now: Date): IssuedCertificate[] {
  return inUse(all).filter(({ certificate }) => readCertificate(certificate).notAfter > now);
}

/** Returns the applications whose certificates chain only to a previous CA. */
export async function clientsOnPreviousCa(state: StateDir): Promise<string[]> {
  const now = new Date();
  const { known } = await readAuthority(state, 'etcd', now, true);
  const authority = chainToRoot(known).at(-1)!;
  return validCertificates(await readIssuedCertificates(state), now)
    .filter(({ certificate: leaf }) => !verifyChain({ leaf, authority, now, usage: 'client auth' }).ok)
    .map(({ name }) => name);
}

/**
 * Lists all application certificates, noting whether each has been replaced and whether it chains to a trusted CA. Does
 * not require the CA key.
 */
export async function readClientCertificates(state: StateDir, now: Date) {
  const all = await readIssuedCertificates(state);
  const authority = (await state.text('ca', 'etcd-root-ca.pem')) ?? '';
  // Deduplicate by name and serial number. With an offline CA, a certificate is reused until it is due for renewal, so
  // it may have been recorded twice.
  const bySerial = new Map(
    all.map((each) => [`${each.name} ${readCertificate(each.certificate).serial}`, each]),
  );
  return [...bySerial.values()].map((issued) => {
    const verdict = verifyChain({ leaf: issued.certificate, authority, now, usage: 'client auth' });
    return {
      ...issued,
      isReplaced: all.findLast(({ name }) => name === issued.name) !== issued,
      isTrusted: verdict.ok || verdict.kind !== 'foreign',
      isAccepted: verdict.ok && issued.revokedAt === undefined,
    };
  });
}

/**
 * Returns the certificates to monitor. A replaced certificate may still be deployed, so it is included for as long as
 * etcd accepts it.
 */
export async function clientCertificateRows(state: StateDir, now: Date): Promise<CertificateRow[]> {
  return (await readClientCertificates(state, now)).flatMap(
    ({ name, certificate, revokedAt, isReplaced, isTrusted, isAccepted }): CertificateRow[] => {
      if (revokedAt !== undefined) return [];
      const row = { ...certificateRowOf(clientRowLabel, name, certificate), isClient: true } as const;
      if (!isReplaced) return [isTrusted ? row : { ...row, isUntrusted: true }];
      const { serial } = readCertificate(certificate);
      return isAccepted ? [{ ...row, name: `${name} (replaced)`, replacedSerial: serial }] : [];
    },
  );
}
