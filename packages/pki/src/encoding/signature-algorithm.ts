/** Selects the signature hash based on the size of the signing key, as cfssl does. */
import type { KeyObject } from 'node:crypto';
import { oidText, type Tlv, tlvChildren } from './der-read.js';

type SignatureHash = 'sha256' | 'sha384' | 'sha512';

export interface SignatureAlgorithm {
  readonly algo: 'rsa' | 'ecdsa' | 'ed25519';
  /** The hash function to sign with. Null for Ed25519, which hashes internally. */
  readonly hash: SignatureHash | null;
  readonly oid: string;
}

/** The supported signature algorithms. SHA-1 and MD5 are omitted so that CSRs signed with them are rejected. */
const signatureAlgorithms: readonly SignatureAlgorithm[] = [
  { algo: 'rsa', hash: 'sha256', oid: '1.2.840.113549.1.1.11' },
  { algo: 'rsa', hash: 'sha384', oid: '1.2.840.113549.1.1.12' },
  { algo: 'rsa', hash: 'sha512', oid: '1.2.840.113549.1.1.13' },
  { algo: 'ecdsa', hash: 'sha256', oid: '1.2.840.10045.4.3.2' },
  { algo: 'ecdsa', hash: 'sha384', oid: '1.2.840.10045.4.3.3' },
  { algo: 'ecdsa', hash: 'sha512', oid: '1.2.840.10045.4.3.4' },
  { algo: 'ed25519', hash: null, oid: '1.3.101.112' },
];

/**
 * The supported signing key types, for use in messages. The minimum RSA size comes from OpenSSL's security level 2, and
 * the maximum from Go's TLS library.
 */
export const signingKeyTypesText = 'RSA 2048 to 8192, ECDSA P-256, P-384 or P-521, or Ed25519';

const curveHashes: Readonly<Record<string, SignatureHash>> = {
  prime256v1: 'sha256',
  secp384r1: 'sha384',
  secp521r1: 'sha512',
};

/** Returns the signature algorithm for a key, or undefined if the key type is not listed in {@link signingKeyTypesText}. */
export function signatureAlgorithmFor(key: KeyObject): SignatureAlgorithm | undefined {
  const { modulusLength: bits = 0, namedCurve = '' } = key.asymmetricKeyDetails ?? {};
  const find = (algo: SignatureAlgorithm['algo'], hash: SignatureHash | null | undefined) =>
    signatureAlgorithms.find((entry) => entry.algo === algo && entry.hash === hash);
  if (key.asymmetricKeyType === 'ed25519') return find('ed25519', null);
  if (key.asymmetricKeyType === 'ec') return find('ecdsa', curveHashes[namedCurve]);
  if (key.asymmetricKeyType !== 'rsa' || bits < 2048 || bits > 8192) return undefined;
  if (bits >= 4096) return find('rsa', 'sha512');
  return find('rsa', bits >= 3072 ? 'sha384' : 'sha256');
}

export function signatureAlgorithmByOid(oid: string): SignatureAlgorithm | undefined {
  return signatureAlgorithms.find((entry) => entry.oid === oid);
}

const rejectedNames: Readonly<Record<string, string>> = {
  '1.2.840.113549.1.1.4': 'MD5',
  '1.2.840.113549.1.1.5': 'SHA-1',
  '1.3.14.3.2.29': 'SHA-1',
  '1.2.840.10045.4.1': 'SHA-1',
  '1.2.840.113549.1.1.14': 'SHA-224',
  '1.2.840.10045.4.3.1': 'SHA-224',
  '1.3.101.113': 'Ed448',
};
const pssOid = '1.2.840.113549.1.1.10';
/** Digest lengths of SHA-256, SHA-384 and SHA-512 in bytes, keyed by OID. */
const digestBytes: Readonly<Record<string, number>> = {
  '2.16.840.1.101.3.4.2.1': 32,
  '2.16.840.1.101.3.4.2.2': 48,
  '2.16.840.1.101.3.4.2.3': 64,
};

/**
 * Returns the signature algorithm's name if Go or OpenSSL rejects the algorithm, or undefined if both accept it. Throws
 * DerError if the identifier is malformed.
 */
export function rejectedSignatureAlgorithm(identifier: Tlv): string | undefined {
  const [id, parameters] = tlvChildren(identifier);
  const oid = oidText(id);
  if (signatureAlgorithmByOid(oid) !== undefined) return undefined;
  if (oid !== pssOid || parameters === undefined)
    return rejectedNames[oid] ?? `the unsupported algorithm ${oid}`;
  // Require all three RSA-PSS parameters, because omitted ones default to SHA-1 and a 20-byte salt (RFC 4055, 3.1).
  const [hash, mask, salt] = tlvChildren(parameters).flatMap(tlvChildren);
  const digest = (algorithm: Tlv | undefined) => algorithm && digestBytes[oidText(tlvChildren(algorithm)[0])];
  const saltBytes = salt?.content.length === 1 ? salt.content[0] : undefined;
  return mask !== undefined &&
    saltBytes !== undefined &&
    [hash, tlvChildren(mask)[1]].every((each) => digest(each) === saltBytes)
    ? undefined
    : 'RSA-PSS parameters that etcd rejects (it needs SHA-2 and a salt as long as the digest)';
}
