/** Lists of certificates that a CA has taken back, which etcd reads at every connection. */
import crypto from 'node:crypto';
import { type Authority, openAuthority } from './authority.js';
import { children, DerError, expectTag, readOnly, tags, wholeBitString } from './der-read.js';
import { parseCertificates } from './read-certificate.js';
import { signatureAlgorithmFor } from './signature-algorithm.js';
import { type Revoked, signRevocationList } from './to-be-signed.js';

/** In DER. It is good for as long as its CA: etcd does not ask when the next one comes. */
export async function createRevocationList(
  authority: Authority,
  revoked: readonly Revoked[],
  now: Date,
): Promise<Buffer> {
  const { certificate, key, notAfter } = openAuthority(authority, now);
  const number = Buffer.from(now.getTime().toString(16).padStart(12, '0'), 'hex');
  return signRevocationList(certificate, { revoked, number, validity: { notBefore: now, notAfter } }, key);
}

/** Whether these bytes are a CRL of one of these CAs: etcd turns every client away where its file is anything else. */
export function isRevocationListOf(authorities: string, der: Uint8Array): boolean {
  return parseCertificates(authorities, 'the CA certificate').some(({ x509 }) =>
    isSignedBy(x509.publicKey, der),
  );
}

/** The serial numbers in a CRL of `createRevocationList`, in the form of `serialsOf`. Undefined if the list is damaged. */
export function revokedSerials(der: Uint8Array): string[] | undefined {
  try {
    const [body] = children(readOnly(Buffer.from(der), tags.sequence));
    // After the version, the algorithm, the issuer and two dates.
    const entries = children(expectTag(body, tags.sequence))[5];
    if (entries?.tag !== tags.sequence) return [];
    return children(entries).map((entry) =>
      magnitude(expectTag(children(entry)[0], tags.integer).content.toString('hex')),
    );
  } catch (error) {
    if (error instanceof DerError) return undefined;
    throw error;
  }
}

/** The serial numbers in a chain, which may be empty, as etcd compares them: without sign and leading zero bytes. */
export function serialsOf(chain: string): string[] {
  return chain === ''
    ? []
    : parseCertificates(chain, 'the certificate').map(({ x509 }) => magnitude(x509.serialNumber));
}

function magnitude(hex: string): string {
  const digits = BigInt(`0x0${hex.replace('-', '')}`).toString(16);
  return digits.length % 2 === 0 ? digits : `0${digits}`;
}

function isSignedBy(publicKey: crypto.KeyObject, der: Uint8Array): boolean {
  const algorithm = signatureAlgorithmFor(publicKey);
  // A company's root may have a key that no CA here has.
  if (algorithm === undefined) return false;
  try {
    const [body, , signature] = children(readOnly(Buffer.from(der), tags.sequence));
    return crypto.verify(
      algorithm.hash,
      expectTag(body, tags.sequence).der,
      publicKey,
      wholeBitString(signature),
    );
  } catch (error) {
    if (error instanceof DerError) return false;
    throw error;
  }
}
