/** Defines the supported key types, generates keys and inspects user-supplied keys. */
import crypto from 'node:crypto';
import { promisify } from 'node:util';
import { signatureAlgorithmFor, signingKeyTypesText } from '../encoding/signature-algorithm.js';
import { PkiError, type PkiErrorCode } from '../pki-error.js';

/**
 * The key types supported for new keys and certificates, in the format of cfssl's `key` object. `size` is in bits. A
 * user-supplied CA may use other key types.
 */
export type KeyRequest =
  | { readonly algo: 'rsa'; readonly size: 2048 | 3072 | 4096 }
  | { readonly algo: 'ecdsa'; readonly size: 256 | 384 };

export const supportedKeyRequests: readonly KeyRequest[] = [
  { algo: 'rsa', size: 2048 },
  { algo: 'rsa', size: 3072 },
  { algo: 'rsa', size: 4096 },
  { algo: 'ecdsa', size: 256 },
  { algo: 'ecdsa', size: 384 },
];

const curveOfSize = { 256: 'prime256v1', 384: 'secp384r1' } as const;
const generateKeyPair = promisify(crypto.generateKeyPair);

/**
 * Generates a private key and returns it as unencrypted PKCS#8 PEM, for compatibility with Java clients. Generation
 * runs off the main thread because RSA 4096 takes 1 to 7 seconds of CPU time (P-256 takes about 10 ms).
 */
export async function generateKey(request: KeyRequest): Promise<string> {
  switch (request.algo) {
    case 'rsa': {
      if (!isSupported(request)) throw unsupported(request);
      const { privateKey } = await generateKeyPair('rsa', { modulusLength: request.size });
      return pkcs8Pem(privateKey);
    }
    case 'ecdsa': {
      if (!isSupported(request)) throw unsupported(request);
      const { privateKey } = await generateKeyPair('ec', { namedCurve: curveOfSize[request.size] });
      return pkcs8Pem(privateKey);
    }
    default:
      throw unsupported(request);
  }
}

/**
 * Parses a PEM private key (PKCS#1, SEC1 or PKCS#8). Throws PkiError `badKey` on failure. The error never includes key
 * material.
 */
export function readPrivateKey(pem: string): crypto.KeyObject {
  const key = recentKeys.get(pem) ?? decodePrivateKey(pem);
  recentKeys.set(pem, key);
  if (recentKeys.size > recentKeysMax) recentKeys.delete(recentKeys.keys().next().value!);
  return key;
}

/** An operation reads the same few keys many times, and OpenSSL takes about a millisecond to parse one. */
const recentKeys = new Map<string, crypto.KeyObject>();
const recentKeysMax = 8;

function decodePrivateKey(pem: string): crypto.KeyObject {
  let key: crypto.KeyObject;
  try {
    key = crypto.createPrivateKey(pem);
  } catch {
    // Omit the underlying error, because it could contain key material.
    throw new PkiError(
      'badKey',
      'the private key cannot be read: it is damaged, encrypted, or not a PEM private key',
    );
  }
  requireSigningKey(key, 'the private key');
  if (!isConsistent(key))
    throw new PkiError('badKey', 'the private key is damaged: its numbers do not match');
  return key;
}

/** OpenSSL loads a key with a flipped bit and matches it to its certificate, but etcd rejects it. */
function isConsistent(key: crypto.KeyObject): boolean {
  try {
    if (key.asymmetricKeyType === 'rsa') return isConsistentRsa(key);
    if (key.asymmetricKeyType !== 'ec') return true;
    const message = Buffer.alloc(0);
    return crypto.verify('sha256', message, key, crypto.sign('sha256', message, key));
  } catch {
    return false;
  }
}

/** A test signature proves nothing, because OpenSSL falls back to the private exponent if a factor is wrong. */
function isConsistentRsa(key: crypto.KeyObject): boolean {
  const jwk = key.export({ format: 'jwk' });
  const integer = (text = '') => BigInt(`0x0${Buffer.from(text, 'base64url').toString('hex')}`);
  const p = integer(jwk.p);
  const q = integer(jwk.q);
  const d = integer(jwk.d);
  return (
    integer(jwk.n) % (p * q) === 0n &&
    d % (p - 1n) === integer(jwk.dp) &&
    d % (q - 1n) === integer(jwk.dq) &&
    (integer(jwk.qi) * q) % p === 1n
  );
}

/** Returns `key` if this package can sign with it. Throws PkiError `badKey` otherwise. */
export function requireSigningKey(key: crypto.KeyObject, what: string): crypto.KeyObject {
  if (signatureAlgorithmFor(key) !== undefined) return key;
  throw new PkiError('badKey', `${what} is ${describeKey(key)}; a key must be ${signingKeyTypesText}`);
}

/** Converts a private key to PKCS#8 PEM. Throws PkiError `badKey` if the key is unreadable or unsupported. */
export function toPkcs8(pem: string): string {
  return pkcs8Pem(readPrivateKey(pem));
}

export function pkcs8Pem(key: crypto.KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** Whether `pem` is a private key that can be used for a server or client certificate. */
export function isLeafKey(pem: string): boolean {
  return isPrivateKey(pem) && keyRequestOf(readPrivateKey(pem)) !== undefined;
}

/** Whether {@link readPrivateKey} accepts `pem`. */
export function isPrivateKey(pem: string): boolean {
  try {
    readPrivateKey(pem);
    return true;
  } catch (error) {
    if (error instanceof PkiError) return false;
    throw error;
  }
}

/** Returns the key's cfssl algorithm and size, or undefined for an unsupported key type. */
export function keyRequestOf(key: crypto.KeyObject): KeyRequest | undefined {
  const details = key.asymmetricKeyDetails ?? {};
  return supportedKeyRequests.find((request) =>
    request.algo === 'rsa'
      ? key.asymmetricKeyType === 'rsa' && details.modulusLength === request.size
      : key.asymmetricKeyType === 'ec' && details.namedCurve === curveOfSize[request.size],
  );
}

/** Describes a key's type and size for messages: "RSA 1024", "ED25519", "EC secp521r1". */
export function describeKey(key: crypto.KeyObject): string {
  const type = (key.asymmetricKeyType ?? 'unknown').toUpperCase();
  const size = key.asymmetricKeyDetails?.modulusLength ?? key.asymmetricKeyDetails?.namedCurve;
  return size === undefined ? type : `${type} ${size}`;
}

export const supportedKeyTypesAdvice = 'use RSA 2048, 3072 or 4096, or ECDSA P-256 or P-384';

/** Lower-case hex SHA-256 over the DER SubjectPublicKeyInfo. */
export function publicKeySha256(key: crypto.KeyObject): string {
  const spki = key.export({ type: 'spki', format: 'der' });
  return crypto.createHash('sha256').update(spki).digest('hex');
}

function isSupported(request: KeyRequest): boolean {
  return supportedKeyRequests.some((known) => known.algo === request.algo && known.size === request.size);
}

function unsupported(request: { algo: string; size: number }): PkiError {
  return new PkiError(
    'badKeyRequest',
    `key ${request.algo} ${request.size} is not supported; ${supportedKeyTypesAdvice}`,
  );
}

const publicExponent = 65_537n;

/**
 * Parses a DER SubjectPublicKeyInfo. Throws a PkiError with the given `code` if the key has an unsupported type or
 * size, an RSA exponent other than 65537, or a nonstandard encoding. `what` identifies the key in the error message.
 *
 * EC keys must use a named curve and an uncompressed point. Go (and thus etcd) cannot read other encodings, and
 * allowing them would give the same key more than one fingerprint.
 */
export function readPublicKey(
  spki: Buffer,
  what: string,
  code: PkiErrorCode,
): { publicKey: crypto.KeyObject; key: KeyRequest } {
  const publicKey = attempt(
    () => crypto.createPublicKey({ key: spki, format: 'der', type: 'spki' }),
    what,
    code,
  );
  const key = keyRequestOf(publicKey);
  if (key === undefined)
    throw new PkiError(
      code,
      `${what} has an unsupported key type (${describeKey(publicKey)}); ${supportedKeyTypesAdvice}`,
    );
  const exponent = publicKey.asymmetricKeyDetails?.publicExponent;
  if (exponent !== undefined && exponent !== publicExponent) {
    throw new PkiError(
      code,
      `${what} uses RSA public exponent ${exponent}; only ${publicExponent} is accepted`,
    );
  }
  if (!hasCanonicalKeyEncoding(publicKey, spki)) {
    throw new PkiError(code, `${what} uses an unsupported key encoding, such as a compressed point`);
  }
  return { publicKey, key };
}

/** Whether `spki` uses the standard encoding, that is, whether it survives a round trip through JWK unchanged. */
export function hasCanonicalKeyEncoding(publicKey: crypto.KeyObject, spki: Buffer): boolean {
  try {
    const plain = crypto.createPublicKey({ key: publicKey.export({ format: 'jwk' }), format: 'jwk' });
    return plain.export({ type: 'spki', format: 'der' }).equals(spki);
  } catch {
    return false;
  }
}

function attempt(read: () => crypto.KeyObject, what: string, code: PkiErrorCode): crypto.KeyObject {
  try {
    return read();
  } catch (cause) {
    throw new PkiError(code, `${what} contains key data that cannot be read`, { cause });
  }
}
