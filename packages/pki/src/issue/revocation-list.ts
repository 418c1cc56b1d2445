/**
 * Creates and parses certificate revocation lists (CRLs). A new CRL takes effect without a restart, because etcd
 * rereads the file on every new connection.
 */
import crypto from 'node:crypto';
import {
  DerError,
  derTags,
  expectTag,
  readSingleTlv,
  tlvChildren,
  wholeBitString,
} from '../encoding/der-read.js';
import { signatureAlgorithmFor } from '../encoding/signature-algorithm.js';
import { parseCertificates } from '../read/read-certificate.js';
import { type Authority, loadAuthority } from './authority.js';
import { type RevokedCertificate, signRevocationList } from './to-be-signed.js';

/** Creates a DER-encoded CRL. It is valid until the CA expires, although etcd does not check a CRL's expiry. */
export async function createRevocationList(
  authority: Authority,
  revoked: readonly RevokedCertificate[],
  now: Date,
): Promise<Buffer> {
  const { certificate, key, notAfter } = loadAuthority(authority, now);
  const number = Buffer.from(now.getTime().toString(16).padStart(12, '0'), 'hex');
  return signRevocationList(certificate, { revoked, number, validity: { notBefore: now, notAfter } }, key);
}

/**
 * Whether `der` is a CRL signed by a CA in `authorities`. Guards against an invalid CRL file, which would make etcd
 * reject all clients.
 */
export function isRevocationListOf(authorities: string, der: Uint8Array): boolean {
  return parseCertificates(authorities, 'the CA certificate').some(({ x509 }) =>
    isSignedBy(x509.publicKey, der),
  );
}

/**
 * Returns the revoked serial numbers in the same format as `serialsOf`, or undefined if the CRL is malformed. Expects a
 * CRL created by `createRevocationList`.
 */
export function revokedSerials(der: Uint8Array): string[] | undefined {
  try {
    const [body] = tlvChildren(readSingleTlv(Buffer.from(der), derTags.sequence));
    // The list of revoked certificates is the sixth field, after the version, algorithm, issuer and two dates.
    const entries = tlvChildren(expectTag(body, derTags.sequence))[5];
    if (entries?.tag !== derTags.sequence) return [];
    return tlvChildren(entries).map((entry) =>
      magnitude(expectTag(tlvChildren(entry)[0], derTags.integer).content.toString('hex')),
    );
  } catch (error) {
    if (error instanceof DerError) return undefined;
    throw error;
  }
}

/**
 * Returns the serial number of each certificate in `chain`, which may be empty. Minus signs and leading zero bytes are
 * stripped, because etcd ignores them when comparing serial numbers.
 */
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
  // Skip a CA with an unsupported key type (some corporate roots have one), because it cannot have signed our CRL.
  if (algorithm === undefined) return false;
  try {
    const [body, , signature] = tlvChildren(readSingleTlv(Buffer.from(der), derTags.sequence));
    return crypto.verify(
      algorithm.hash,
      expectTag(body, derTags.sequence).der,
      publicKey,
      wholeBitString(signature),
    );
  } catch (error) {
    if (error instanceof DerError) return false;
    throw error;
  }
}
