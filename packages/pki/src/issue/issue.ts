/** Issues leaf certificates. The issuer decides what a certificate contains; the requester supplies only the key. */
import type crypto from 'node:crypto';
import { csrBytesMax, decodePem } from '../encoding/pem.js';
import { validityFor } from '../fields/expiry.js';
import { toSubjectAltNames } from '../fields/hosts.js';
import { readPublicKey } from '../fields/key.js';
import { checkSubject, type Subject } from '../fields/subject.js';
import { type KeyUsage, x509Usages } from '../fields/usages.js';
import { PkiError } from '../pki-error.js';
import { parseCertificate } from '../read/read-certificate.js';
import { assertIssuedAsRequested } from './assert-issued.js';
import { type Authority, loadAuthority } from './authority.js';
import { newSerial, signCertificate } from './to-be-signed.js';

export interface IssueCertificateInput {
  readonly authority: Authority;
  /** The certificate's public key, in the SPKI PEM format that `readRequest` returns. */
  readonly publicKey: string;
  readonly subject: Subject;
  /** DNS names, IP addresses and email addresses, as in cfssl's `hosts`. */
  readonly hosts: readonly string[];
  readonly uris: readonly string[];
  readonly usages: readonly KeyUsage[];
  /** The certificate's lifetime as a Go duration, counted from NotBefore (five minutes before `now`). */
  readonly expiry: string;
  readonly now: Date;
}

/**
 * Issues a leaf certificate, verifies it and returns it as PEM. If the leaf would outlive the CA, NotAfter is capped at
 * the CA's expiry. This is not an error, because it happens whenever both are configured with the same lifetime. Throws
 * PkiError `keyMismatch`, `authorityUnusable` or `selfCheckFailed`, or a `bad...` code for invalid input.
 */
export async function issueCertificate(input: IssueCertificateInput): Promise<string> {
  return issueLeaf(input, { mayOutliveAuthority: false });
}

/** Like `issueCertificate`, with options that let `emulateCfssl` reproduce cfssl's behavior. Internal to this package. */
export async function issueLeaf(
  input: IssueCertificateInput,
  options: { mayOutliveAuthority: boolean; backdateMs?: number | undefined },
): Promise<string> {
  const { subject, now, expiry } = input;
  // Allow an empty common name. etcd uses the CN as the user name, so some client certificates must not have one.
  checkSubject(subject, 'the certificate', false);
  const altNames = toSubjectAltNames(input.hosts, input.uris);
  const usages = x509Usages(input.usages);
  if (input.usages.some((usage) => usage === 'cert sign' || usage === 'crl sign')) {
    throw new PkiError(
      'badUsage',
      'a leaf certificate cannot have the usages "cert sign" or "crl sign"; they are reserved for CAs',
    );
  }
  const publicKey = publicKeyOf(input.publicKey);
  const authority = loadAuthority(input.authority, now);
  const requested = validityFor({ expiry, now, backdateMs: options.backdateMs });
  const tooLong = requested.notAfter > authority.notAfter && !options.mayOutliveAuthority;
  const validity = tooLong ? { ...requested, notAfter: authority.notAfter } : requested;
  const serial = newSerial();
  const certificate = await signCertificate(
    {
      serial,
      issuerName: authority.certificate.extensions.subjectName,
      validity,
      subject,
      publicKey,
      usages,
      basicConstraints: { isCA: false, pathLength: undefined },
      authorityKeyId: authority.certificate.extensions.subjectKeyId,
      altNames,
    },
    authority.key,
  );
  const issuer = authority.certificate;
  if (parseCertificate(certificate).extensions.subjectName.equals(issuer.extensions.subjectName)) {
    throw new PkiError(
      'badSubject',
      "the subject is the same as the CA's subject, which would make the certificate look self-signed",
    );
  }
  return assertIssuedAsRequested(certificate, {
    issuer,
    publicKey,
    serial,
    validity,
    altNames,
    usages,
    isCA: false,
  });
}

function publicKeyOf(pem: string): crypto.KeyObject {
  // Check the PEM label first, because createPublicKey would also accept a private key or a certificate.
  const what = 'the public key';
  const der = decodePem(pem, { what, labels: ['PUBLIC KEY'], bytesMax: csrBytesMax, code: 'badKey' });
  return readPublicKey(der, what, 'badKey').publicKey;
}
