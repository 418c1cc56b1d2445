/**
 * Certificate authorities: made self-signed as `cfssl gencert -initca` makes them, and opened again to issue.
 */
import crypto from 'node:crypto';
import { assertIssued } from './assert-issued.js';
import { type Validity, validityFor } from './expiry.js';
import { generateKey, type KeyRequest, readPrivateKey } from './key.js';
import { constraintOids } from './oids.js';
import { PkiError } from './pki-error.js';
import { type ParsedCertificate, parseCertificate } from './read-certificate.js';
import { newSerial } from './serial.js';
import { checkSubject, type Subject } from './subject.js';
import { signCertificate } from './to-be-signed.js';
import { x509Usages } from './usages.js';

/** A CA: certificate and private key, both PEM. The key is a secret of whoever holds the CA. */
export interface Authority {
  readonly certificate: string;
  readonly key: string;
}

const noAltNames = { dns: [], emails: [], ips: [], uris: [] } as const;
const pathLengthMax = 127;

/**
 * A new self-signed CA: critical keyUsage certSign and crlSign, critical basicConstraints CA, a subject key id, no
 * alternative names. `expiry` is a Go duration and counts from NotBefore, five minutes before `now`. `pathLength` is
 * how many CAs may stand below; left out, the certificate sets no limit, as with cfssl.
 * Throws PkiError `badSubject`, `badKeyRequest` or `badExpiry`.
 */
export async function createAuthority(input: {
  subject: Subject;
  key: KeyRequest;
  expiry: string;
  now: Date;
  pathLength?: number | undefined;
}): Promise<Authority> {
  const { subject, now, expiry, pathLength } = input;
  checkSubject(subject, 'the CA');
  if (
    pathLength !== undefined &&
    !(Number.isInteger(pathLength) && pathLength >= 0 && pathLength <= pathLengthMax)
  ) {
    throw new PkiError(
      'badSubject',
      `pathLength ${pathLength} is not a whole number from 0 to ${pathLengthMax}`,
    );
  }
  const validity = validityFor({ expiry, now });
  const key = await generateKey(input.key);
  return { certificate: await signedByItself(subject, readPrivateKey(key), validity, pathLength), key };
}

async function signedByItself(
  subject: Subject | Uint8Array,
  key: crypto.KeyObject,
  validity: Validity,
  pathLength: number | undefined,
): Promise<string> {
  const usages = x509Usages(['cert sign', 'crl sign']);
  const serial = newSerial();
  const publicKey = crypto.createPublicKey(key);
  const certificate = await signCertificate(
    {
      ...{ serial, validity, subject, publicKey, usages, altNames: noAltNames },
      issuerName: undefined,
      basicConstraints: { isCA: true, pathLength },
      authorityKeyId: undefined,
    },
    key,
  );
  const asked = { issuer: undefined, publicKey, serial, validity, altNames: noAltNames, usages, isCA: true };
  return assertIssued(certificate, asked);
}

/**
 * The same CA with a later end: key and name stay, so that what it has signed stays good, for those who know the former certificate too. Throws
 * PkiError `badCertificate`, `badKey`, `keyMismatch` or `badExpiry`.
 */
export async function renewAuthority(authority: Authority, expiry: string, now: Date): Promise<Authority> {
  const { certificate: former, key } = matching(authority);
  const { subjectName, pathLength } = former.extensions;
  const validity = validityFor({ expiry, now });
  return { certificate: await signedByItself(subjectName, key, validity, pathLength), key: authority.key };
}

/**
 * Cross-signs the CA `other`, so that verifiers that trust `authority` accept the chains below it. The certificate keeps the name, key identifier
 * and constraints of `other`, and expires with the earlier of the two. Throws as `openAuthority`, and PkiError `authorityUnusable` if `authority`
 * has path length 0.
 */
export async function crossCertify(authority: Authority, other: string, now: Date): Promise<string> {
  const { certificate: issuer, key, notAfter } = openAuthority(authority, now);
  const subject = parseCertificate(other, 'the other CA certificate');
  if (issuer.extensions.pathLength === 0)
    throw new PkiError('authorityUnusable', `the CA ${nameOf(issuer)} allows no other CA below it`);
  const usages = { ...x509Usages(['cert sign', 'crl sign']), extended: subject.extensions.usages.extended };
  const { pathLength, all } = subject.extensions;
  const serial = newSerial();
  const { publicKey, validTo } = subject.x509;
  const validity = {
    notBefore: new Date(issuer.x509.validFrom),
    notAfter: new Date(Math.min(notAfter.getTime(), Date.parse(validTo))),
  };
  const certificate = await signCertificate(
    {
      ...{ serial, validity, publicKey, usages, altNames: noAltNames },
      issuerName: issuer.extensions.subjectName,
      // To the byte: Go compares names so.
      subject: subject.extensions.subjectName,
      subjectKeyId: subject.extensions.subjectKeyId,
      basicConstraints: { isCA: true, pathLength: pathLength && Math.min(pathLength, pathLengthMax) },
      nameConstraints: all.get(constraintOids.nameConstraints),
      authorityKeyId: issuer.extensions.subjectKeyId,
    },
    key,
  );
  return assertIssued(certificate, {
    ...{ issuer, publicKey, serial, validity, usages, isCA: true },
    altNames: noAltNames,
  });
}

/** A CA that is ready to sign. */
export interface OpenAuthority {
  readonly certificate: ParsedCertificate;
  readonly key: crypto.KeyObject;
  readonly notAfter: Date;
}

/**
 * Reads a CA and checks that it can issue now. Throws PkiError `badCertificate`, `badKey`, `keyMismatch` or
 * `authorityUnusable`.
 */
export function openAuthority(authority: Authority, now: Date): OpenAuthority {
  const { certificate, key } = matching(authority);
  const { x509 } = certificate;
  const notBefore = new Date(x509.validFrom);
  const notAfter = new Date(x509.validTo);
  if (now < notBefore || now >= notAfter) {
    const period = `from ${notBefore.toISOString()} to ${notAfter.toISOString()}`;
    throw new PkiError(
      'authorityUnusable',
      `the CA ${nameOf(certificate)} is valid ${period}; now it is ${now.toISOString()}`,
    );
  }
  return { certificate, key, notAfter };
}

function matching(authority: Authority): Omit<OpenAuthority, 'notAfter'> {
  const certificate = parseCertificate(authority.certificate, 'the CA certificate');
  const key = readPrivateKey(authority.key);
  const { x509 } = certificate;
  if (!x509.ca)
    throw new PkiError(
      'authorityUnusable',
      `${nameOf(certificate)} is not a CA certificate; it cannot issue others`,
    );
  if (!x509.checkPrivateKey(key)) {
    throw new PkiError(
      'keyMismatch',
      `the CA key does not belong to the CA certificate ${nameOf(certificate)}: files of two CAs were mixed`,
    );
  }
  return { certificate, key };
}

function nameOf({ x509 }: ParsedCertificate): string {
  return JSON.stringify(x509.subject.replaceAll('\n', ', '));
}
