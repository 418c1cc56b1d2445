import {
  DerError,
  derTags,
  expectTag,
  oidText,
  readSingleTlv,
  type Tlv,
  tlvChildren,
  wholeBitString,
} from '../encoding/der-read.js';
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
 * Returns the revoked serial numbers in the same format as `serialsOf`, or undefined if the CRL is malformed. Expects a
 * CRL created by `createRevocationList`.
 */
export function revokedSerials(der: Uint8Array): string[] | undefined {
  try {
    const list = readSingleTlv(Buffer.from(der), derTags.sequence);
    if (!listOutline.test(outlineOf(list))) return undefined;
    const [body, algorithm, signature] = tlvChildren(list);
    wholeBitString(signature);
    const [version, signedAlgorithm, , , , entries] = tlvChildren(expectTag(body, derTags.sequence));
    if (version?.content.toString('hex') !== '01') return undefined;
    if (!signedAlgorithm?.der.equals(expectTag(algorithm, derTags.sequence).der)) return undefined;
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

/** The structure of a CRL (RFC 5280, 5.1). The signature cannot show damage, because agents discard the signing key. */
const listOutline = new RegExp(
  [
    '^<<integer <oid (value )?>',
    '<(set<(<oid value >)+>)*>', // the issuer
    'time time ',
    '(<(<integer time >)+>)?', // the revoked certificates
    'extensions<<(<oid octets >)+>>>',
    '<oid (value )?>bits >$',
  ].join(''),
);

/** Lists the types of an element and its descendants. Throws DerError if one is malformed. */
function outlineOf(element: Tlv): string {
  const children = () => `<${tlvChildren(element).map(outlineOf).join('')}>`;
  switch (element.tag) {
    case derTags.sequence:
      return children();
    case derTags.set:
      return `set${children()}`;
    case derTags.explicit0:
      return `extensions${children()}`;
    case derTags.oid:
      oidText(element);
      return 'oid ';
    case derTags.integer:
      return 'integer ';
    case derTags.octetString:
      return 'octets ';
    case derTags.bitString:
      return 'bits ';
    case derTags.utcTime:
      return isTime(`20${element.content}`) ? 'time ' : 'invalid ';
    case derTags.generalizedTime:
      return isTime(`${element.content}`) ? 'time ' : 'invalid ';
    case derTags.printableString:
      return /^[A-Za-z0-9 '()+,./:=?*&-]*$/.test(`${element.content}`) ? 'value ' : 'invalid ';
    default:
      return 'value ';
  }
}

function isTime(text: string): boolean {
  const iso = text.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6.000Z');
  return new Date(iso).toJSON() === iso;
}

function magnitude(hex: string): string {
  const digits = BigInt(`0x0${hex.replace('-', '')}`).toString(16);
  return digits.length % 2 === 0 ? digits : `0${digits}`;
}
