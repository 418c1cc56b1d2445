/** Creates self-signed CAs (the equivalent of `cfssl gencert -initca`) and loads existing CAs for signing. */
import crypto from 'node:crypto';
import { constraintOids } from '../encoding/oids.js';
import { type Validity, validityFor } from '../fields/expiry.js';
import { generateKey, type KeyRequest, readPrivateKey } from '../fields/key.js';
import { checkSubject, type Subject } from '../fields/subject.js';
import { x509Usages } from '../fields/usages.js';
import { PkiError } from '../pki-error.js';
import { type ParsedCertificate, parseCertificate } from '../read/read-certificate.js';
import { assertIssuedAsRequested } from './assert-issued.js';
import { newSerial, signCertificate } from './to-be-signed.js';

/** A CA's certificate and private key, both in PEM. The key must be kept secret. */
export interface Authority {
  readonly certificate: string;
  readonly key: string;
}

const noAltNames = { dns: [], emails: [], ips: [], uris: [] } as const;
const pathLengthMax = 127;

/**
 * Creates a self-signed CA with critical keyUsage (certSign, crlSign), critical basicConstraints, a subject key ID and
 * no SANs. `expiry` is a Go duration counted from NotBefore, which is five minutes before `now`. `pathLength` limits
 * the depth of intermediate CAs and defaults to unlimited, as in cfssl.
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
  return { certificate: await selfSigned(subject, readPrivateKey(key), validity, pathLength), key };
}

async function selfSigned(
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
  const requested = {
    issuer: undefined,
    publicKey,
    serial,
    validity,
    altNames: noAltNames,
    usages,
    isCA: true,
  };
  return assertIssuedAsRequested(certificate, requested);
}

/**
 * Reissues the CA certificate with a new expiry. The key and subject are unchanged, so issued certificates verify
 * against both the old and the new CA certificate. Throws PkiError `badCertificate`, `badKey`, `keyMismatch` or
 * `badExpiry`.
 */
export async function renewAuthority(authority: Authority, expiry: string, now: Date): Promise<Authority> {
  const { certificate: previous, key } = matching(authority);
  const { subjectName, pathLength } = previous.extensions;
  const validity = validityFor({ expiry, now });
  return { certificate: await selfSigned(subjectName, key, validity, pathLength), key: authority.key };
}

/**
 * Cross-signs the CA certificate `other`, so that clients that trust `authority` also accept certificates issued by
 * `other`. The result has the same subject, key identifier and constraints as `other`, and expires as soon as either CA
 * does. Throws the same errors as `loadAuthority`, plus PkiError `authorityUnusable` if `authority` has a path length
 * limit of 0.
 */
export async function crossCertify(authority: Authority, other: string, now: Date): Promise<string> {
  const { certificate: issuer, key, notAfter } = loadAuthority(authority, now);
  const subject = parseCertificate(other, 'the other CA certificate');
  if (issuer.extensions.pathLength === 0)
    throw new PkiError(
      'authorityUnusable',
      `the CA ${nameOf(issuer)} has path length 0 and cannot sign another CA`,
    );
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
      // Copy the subject as raw DER, because Go compares names byte for byte.
      subject: subject.extensions.subjectName,
      subjectKeyId: subject.extensions.subjectKeyId,
      basicConstraints: { isCA: true, pathLength: pathLength && Math.min(pathLength, pathLengthMax) },
      nameConstraints: all.get(constraintOids.nameConstraints),
      authorityKeyId: issuer.extensions.subjectKeyId,
    },
    key,
  );
  return assertIssuedAsRequested(certificate, {
    ...{ issuer, publicKey, serial, validity, usages, isCA: true },
    altNames: noAltNames,
  });
}

/** A loaded and validated CA that can sign certificates. */
export interface LoadedAuthority {
  readonly certificate: ParsedCertificate;
  readonly key: crypto.KeyObject;
  readonly notAfter: Date;
}

/**
 * Loads a CA and checks that it can currently issue certificates. Throws PkiError `badCertificate`, `badKey`,
 * `keyMismatch` or `authorityUnusable`.
 */
export function loadAuthority(authority: Authority, now: Date): LoadedAuthority {
  const { certificate, key } = matching(authority);
  const { x509 } = certificate;
  const notBefore = new Date(x509.validFrom);
  const notAfter = new Date(x509.validTo);
  if (now < notBefore || now >= notAfter) {
    const period = `from ${notBefore.toISOString()} to ${notAfter.toISOString()}`;
    throw new PkiError(
      'authorityUnusable',
      `the CA ${nameOf(certificate)} is valid ${period}, but the current time is ${now.toISOString()}`,
    );
  }
  return { certificate, key, notAfter };
}

function matching(authority: Authority): Omit<LoadedAuthority, 'notAfter'> {
  const certificate = parseCertificate(authority.certificate, 'the CA certificate');
  const key = readPrivateKey(authority.key);
  const { x509 } = certificate;
  if (!x509.ca)
    throw new PkiError(
      'authorityUnusable',
      `${nameOf(certificate)} is not a CA certificate and cannot issue certificates`,
    );
  if (!x509.checkPrivateKey(key)) {
    throw new PkiError(
      'keyMismatch',
      `the CA key does not match the CA certificate ${nameOf(certificate)}: the files come from different CAs`,
    );
  }
  return { certificate, key };
}

function nameOf({ x509 }: ParsedCertificate): string {
  return JSON.stringify(x509.subject.replaceAll('\n', ', '));
}
