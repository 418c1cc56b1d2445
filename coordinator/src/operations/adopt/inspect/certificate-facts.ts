import { X509Certificate } from 'node:crypto';
import { certificateName, classifyExpiry, isIssuedBy, PkiError, readCertificate } from '@etcd-agent/pki';
import type { CertificateFacts } from './plan/facts.js';

/** Summarizes a certificate, or returns null if it cannot be parsed. `authorities` are the known CAs, as PEM. */
export function summarizeCertificate(
  pem: string,
  authorities: readonly string[],
  now: Date,
): CertificateFacts | null {
  try {
    const certificate = readCertificate(pem);
    const signer = [...authorities, pem].find((ca) => isIssuedBy(pem, ca));
    return {
      subject: certificateName(pem),
      issuer: certificateName(pem, 'issuer'),
      issuerId:
        signer === undefined
          ? (new X509Certificate(pem).issuer ?? '')
          : readCertificate(signer).fingerprint256,
      sha256: certificate.fingerprint256,
      notAfter: certificate.notAfter.toISOString(),
      expiry: classifyExpiry(certificate, now),
      dns: certificate.dns,
      ips: certificate.ips,
      key: certificate.key,
    };
  } catch (error) {
    if (error instanceof PkiError) return null;
    throw error;
  }
}
