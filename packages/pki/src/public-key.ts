/** Validates externally supplied public keys, accepting only supported types in their standard encoding. */
import crypto from 'node:crypto';
import { describeKey, type KeyRequest, keyRequestOf, supportedKinds } from './key.js';
import { PkiError, type PkiErrorCode } from './pki-error.js';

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
      `${what} has an unsupported key type (${describeKey(publicKey)}); ${supportedKinds}`,
    );
  const exponent = publicKey.asymmetricKeyDetails?.publicExponent;
  if (exponent !== undefined && exponent !== publicExponent) {
    throw new PkiError(
      code,
      `${what} uses RSA public exponent ${exponent}; only ${publicExponent} is accepted`,
    );
  }
  if (!hasPlainEncoding(publicKey, spki)) {
    throw new PkiError(code, `${what} uses an unsupported key encoding, such as a compressed point`);
  }
  return { publicKey, key };
}

/** Whether `spki` uses the standard encoding, that is, whether it survives a round trip through JWK unchanged. */
export function hasPlainEncoding(publicKey: crypto.KeyObject, spki: Buffer): boolean {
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
