/**
 * Detects damage to stored certificates. A flipped bit rarely prevents parsing, but it breaks a signature. Dates and
 * usages are ignored, because an expired certificate is not damaged.
 */
import { isPrivateKey } from '../fields/key.js';
import { PkiError } from '../pki-error.js';
import { keyMatches, splitCertificates } from './read-certificate.js';
import { isIssuedBy } from './verify-chain.js';

/** Whether `pem` has at least one certificate, and every block parses. */
export function isCertificateFile(pem: string): boolean {
  try {
    // The parser skips a block whose BEGIN line is damaged.
    return splitCertificates(pem).length === pem.split('-----END ').length - 1;
  } catch (error) {
    if (error instanceof PkiError) return false;
    throw error;
  }
}

/** Whether every certificate in `bundle` was signed by one in `bundle` or `intermediates`. */
export function isIntactCaBundle(bundle: string, intermediates = ''): boolean {
  return (
    isCertificateFile(bundle) &&
    splitCertificates(bundle).every((each) => isIssuedBy(each, bundle) || isIssuedBy(each, intermediates))
  );
}

/** Whether signatures lead from the first certificate in `chain` to a CA in `bundle`. */
export function isIntactChain(chain: string, bundle: string): boolean {
  if (!isCertificateFile(chain)) return false;
  const certificates = splitCertificates(chain);
  const path = new Set(certificates.slice(0, 1));
  for (const certificate of path) {
    if (isIssuedBy(certificate, bundle)) return true;
    for (const issuer of certificates) if (isIssuedBy(certificate, issuer)) path.add(issuer);
  }
  return false;
}

/** Like `keyMatches`, but returns false if either input is damaged. */
export function isKeyPair(certificate: string, key: string): boolean {
  return isCertificateFile(certificate) && isPrivateKey(key) && keyMatches(certificate, key);
}
