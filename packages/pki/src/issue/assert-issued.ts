/**
 * Verifies each newly issued certificate by parsing it with node:crypto and comparing it with what was requested. The
 * certificate is returned to the caller only if it matches exactly.
 */
import type { KeyObject } from 'node:crypto';
import type { Validity } from '../fields/expiry.js';
import type { SubjectAltNames } from '../fields/hosts.js';
import { publicKeySha256 } from '../fields/key.js';
import type { X509Usages } from '../fields/usages.js';
import { PkiError } from '../pki-error.js';
import { type ParsedCertificate, parseCertificate } from '../read/read-certificate.js';

export interface ExpectedCertificate {
  /** The issuer's certificate. Undefined if the new certificate is self-signed. */
  readonly issuer: ParsedCertificate | undefined;
  readonly publicKey: KeyObject;
  readonly serial: Uint8Array;
  readonly validity: Validity;
  readonly altNames: SubjectAltNames;
  readonly usages: X509Usages;
  readonly isCA: boolean;
}

/** Returns `pem` if the certificate has the requested properties. Otherwise throws PkiError `selfCheckFailed`. */
export function assertIssuedAsRequested(pem: string, requested: ExpectedCertificate): string {
  const issued = parseCertificate(pem, 'the new certificate');
  const { x509, extensions } = issued;
  const issuer = requested.issuer?.x509 ?? x509;
  const { dns, emails, ips, uris } = extensions.altNames;
  const checks: readonly (readonly [string, boolean])[] = [
    ['issuer', x509.checkIssued(issuer)],
    ['signature', x509.verify(issuer.publicKey)],
    ['public key', publicKeySha256(x509.publicKey) === publicKeySha256(requested.publicKey)],
    [
      'serial number',
      BigInt(`0x${x509.serialNumber}`) === BigInt(`0x${Buffer.from(requested.serial).toString('hex')}`),
    ],
    ['notBefore', Date.parse(x509.validFrom) === requested.validity.notBefore.getTime()],
    ['notAfter', Date.parse(x509.validTo) === requested.validity.notAfter.getTime()],
    ['DNS names', sameList(dns, requested.altNames.dns)],
    ['email addresses', sameList(emails, requested.altNames.emails)],
    ['IP addresses', sameList(ips, requested.altNames.ips)],
    ['URIs', sameList(uris, requested.altNames.uris)],
    // Verify the names as a TLS peer would, using node:crypto instead of our parser. Wildcard names are skipped because
    // checkHost does not accept them.
    [
      'host name verification',
      dns.every((name) => name.startsWith('*') || x509.checkHost(name) !== undefined),
    ],
    ['IP address verification', ips.every((ip) => x509.checkIP(ip) !== undefined)],
    ['key usage', sameList(extensions.usages.keyUsageBits, requested.usages.keyUsageBits)],
    ['extended key usage', sameList(x509.keyUsage ?? [], requested.usages.extended)],
    ['CA flag', x509.ca === requested.isCA],
  ];
  const failed = checks.filter(([, ok]) => !ok).map(([what]) => what);
  if (failed.length === 0) return pem;
  throw new PkiError(
    'selfCheckFailed',
    `the new certificate does not match the request (${failed.join(', ')}) and was discarded; nothing was issued`,
  );
}

function sameList<T>(found: readonly T[], requested: readonly T[]): boolean {
  return found.length === requested.length && found.every((value, index) => value === requested[index]);
}
