/**
 * Parses a certificate into a plain object. The key, dates and names come from node:crypto. Extensions are read from
 * the DER, because node:crypto exposes them only as display text.
 */
import crypto from 'node:crypto';
import { DerError } from '../encoding/der-read.js';
import { certificateBytesMax, certificatePem, decodePem, pemBlocks } from '../encoding/pem.js';
import {
  describeKey,
  type KeyRequest,
  keyRequestOf,
  publicKeySha256,
  readPrivateKey,
} from '../fields/key.js';
import type { Subject, SubjectName } from '../fields/subject.js';
import { cfsslUsageNames } from '../fields/usages.js';
import { PkiError } from '../pki-error.js';
import { type CertificateExtensions, readExtensions } from './certificate-extensions.js';

/** The fields of a parsed certificate. IP addresses are normalized; all other strings are left unchanged. */
export interface Certificate {
  readonly subject: Subject;
  readonly issuerCN: string;
  /** The serial number in lowercase hex, padded to an even number of digits. */
  readonly serial: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
  readonly dns: readonly string[];
  readonly emails: readonly string[];
  readonly ips: readonly string[];
  readonly uris: readonly string[];
  /** Key usages, using cfssl's names. If cfssl has no name for an extended key usage, the OID is used instead. */
  readonly usages: readonly string[];
  readonly isCA: boolean;
  /** Maximum depth of intermediate CAs. Undefined means that there is no limit or that this is not a CA. */
  readonly pathLength: number | undefined;
  /** The key type. An externally issued certificate may have an unsupported type, reported as `other`. */
  readonly key: KeyRequest | { readonly algo: 'other'; readonly description: string };
  /** Lower-case hex SHA-256 of the DER certificate, without colons. */
  readonly fingerprint256: string;
  /** Lower-case hex SHA-256 of the DER SubjectPublicKeyInfo. */
  readonly publicKeySha256: string;
}

/** Returns the first certificate in a PEM chain or bundle. Throws PkiError `badCertificate` if any block is invalid. */
export function readCertificate(pem: string): Certificate {
  return describeCertificate(parseCertificate(pem));
}

/** Splits a chain or bundle into one PEM string per certificate. */
export function splitCertificates(text: string): string[] {
  return parseCertificates(text, 'the certificate').map(({ x509 }) => certificatePem(x509.raw));
}

/**
 * Returns the SHA-256 hash of the DER-encoded certificate in lowercase hex. Throws PkiError `badCertificate` if the
 * certificate cannot be parsed.
 */
export function certificateSha256(pem: string): string {
  return fingerprint(parseCertificate(pem).x509);
}

/**
 * Whether the private key matches the certificate. Throws PkiError `badCertificate` or `badKey` if either cannot be
 * parsed.
 */
export function keyMatches(certificate: string, key: string): boolean {
  return parseCertificate(certificate).x509.checkPrivateKey(readPrivateKey(key));
}

/** Whether the first certificate's subject alternative names match an IP address or a DNS name. */
export function coversHost(pem: string, host: string): boolean {
  const { x509 } = parseCertificate(pem);
  const isAddress = /^[\d.]+$|:/.test(host);
  return (isAddress ? x509.checkIP(host) : x509.checkHost(host, { subject: 'never' })) !== undefined;
}

/** Returns the first certificate's subject or issuer name, quoted for use in messages. Throws PkiError `badCertificate`. */
export function certificateName(pem: string, field: 'subject' | 'issuer' = 'subject'): string {
  return certificateDisplayName(parseCertificate(pem), field);
}

/** Returns the common name, falling back to the full distinguished name. */
export function certificateDisplayName(
  { x509 }: ParsedCertificate,
  field: 'subject' | 'issuer' = 'subject',
): string {
  const { CN } = readName(x509.toLegacyObject()[field]);
  return JSON.stringify(CN || (x509[field] ?? '').replaceAll('\n', ', '));
}

export interface ParsedCertificate {
  readonly x509: crypto.X509Certificate;
  readonly extensions: CertificateExtensions;
}

/** Parses the first certificate in `pem`. `what` names the certificate in error messages. Internal to this package. */
export function parseCertificate(pem: string, what = 'the certificate'): ParsedCertificate {
  return parseCertificates(pem, what)[0];
}

export function parseCertificates(
  text: string,
  what: string,
): readonly [ParsedCertificate, ...ParsedCertificate[]] {
  const [first = text, ...more] = Buffer.byteLength(text) > certificateBytesMax ? [] : pemBlocks(text);
  return [parseOne(first, what), ...more.map((pem, at) => parseOne(pem, `${what} at position ${at + 2}`))];
}

/** A command reads the same few certificates many times, and OpenSSL takes about a millisecond to parse one. */
const recent = new Map<string, ParsedCertificate>();
const recentMax = 32;

function parseOne(pem: string, what: string): ParsedCertificate {
  const parsed = recent.get(pem) ?? decodeCertificate(pem, what);
  recent.set(pem, parsed);
  if (recent.size > recentMax) recent.delete(recent.keys().next().value!);
  return parsed;
}

function decodeCertificate(pem: string, what: string): ParsedCertificate {
  const der = decodePem(pem, {
    what,
    labels: ['CERTIFICATE'],
    bytesMax: certificateBytesMax,
    code: 'badCertificate',
  });
  try {
    const x509 = new crypto.X509Certificate(der);
    if (!x509.raw.equals(der)) throw new DerError('unexpected trailing bytes');
    // Access the public key now so that an unusable key is detected during parsing.
    void x509.publicKey;
    return { x509, extensions: readExtensions(der) };
  } catch (cause) {
    if (cause instanceof PkiError) throw cause;
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new PkiError('badCertificate', `${what} is damaged: ${why}`, { cause });
  }
}

/** Describing a certificate takes as long as parsing it. */
const descriptions = new WeakMap<ParsedCertificate, Certificate>();

export function describeCertificate(parsed: ParsedCertificate): Certificate {
  const description = descriptions.get(parsed) ?? readFields(parsed);
  descriptions.set(parsed, description);
  return description;
}

function readFields({ x509, extensions }: ParsedCertificate): Certificate {
  const key = x509.publicKey;
  const legacy = x509.toLegacyObject();
  return {
    subject: readName(legacy.subject),
    issuerCN: readName(legacy.issuer).CN,
    serial: x509.serialNumber.toLowerCase(),
    notBefore: new Date(x509.validFrom),
    notAfter: new Date(x509.validTo),
    dns: extensions.altNames.dns,
    emails: extensions.altNames.emails,
    ips: extensions.altNames.ips,
    uris: extensions.altNames.uris,
    usages: cfsslUsageNames(extensions.usages),
    isCA: x509.ca,
    pathLength: extensions.pathLength,
    key: keyRequestOf(key) ?? { algo: 'other', description: describeKey(key) },
    fingerprint256: fingerprint(x509),
    publicKeySha256: publicKeySha256(key),
  };
}

function fingerprint(x509: crypto.X509Certificate): string {
  return x509.fingerprint256.replaceAll(':', '').toLowerCase();
}

/**
 * Converts a node:crypto distinguished name to a subject. Each value of a repeated attribute gets its own `names`
 * entry.
 */
function readName(name: unknown): Subject {
  const parts = (name ?? {}) as Readonly<Record<string, string | readonly string[] | undefined>>;
  const valuesOf = (field: string) => [parts[field] ?? []].flat();
  const names: { -readonly [Field in keyof SubjectName]: SubjectName[Field] }[] = [];
  for (const field of ['C', 'ST', 'L', 'O', 'OU'] as const) {
    for (const [index, value] of valuesOf(field).entries()) {
      names[index] ??= {};
      names[index][field] = value;
    }
  }
  return { CN: valuesOf('CN')[0] ?? '', names };
}
