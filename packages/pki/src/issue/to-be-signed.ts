/**
 * Encodes and signs certificates, CSRs and CRLs. Certificates and CSRs use the same field order and encodings as cfssl.
 * No other module in this package signs anything. Signing uses node:crypto and does not block the event loop.
 */
import crypto from 'node:crypto';
import { promisify } from 'node:util';
import { derTags, readSingleTlv, tlvChildren, wholeBitString } from '../encoding/der-read.js';
import { type Asn1, type DerWriter, loadDerWriter } from '../encoding/der-write.js';
import { parseIp } from '../encoding/ip-address.js';
import { extensionOids, extensionRequestOid, generalNameTags, nameOids } from '../encoding/oids.js';
import { encodePem } from '../encoding/pem.js';
import { type SignatureAlgorithm, signatureAlgorithmFor } from '../encoding/signature-algorithm.js';
import type { Validity } from '../fields/expiry.js';
import type { SubjectAltNames } from '../fields/hosts.js';
import { type Subject, type SubjectName, subjectNameFields } from '../fields/subject.js';
import type { X509Usages } from '../fields/usages.js';
import type { X509Extension } from '../read/certificate-extensions.js';
import type { ParsedCertificate } from '../read/read-certificate.js';

export interface CertificateContent {
  readonly serial: Uint8Array;
  /** The DER-encoded issuer name, or undefined for a self-signed certificate. */
  readonly issuerName: Uint8Array | undefined;
  readonly validity: Validity;
  /** The certificate's subject. Pass raw DER to preserve an existing name byte for byte. */
  readonly subject: Subject | Uint8Array;
  readonly publicKey: crypto.KeyObject;
  readonly usages: X509Usages;
  readonly basicConstraints: { readonly isCA: boolean; readonly pathLength: number | undefined };
  /** The issuer's key identifier. Undefined if the issuer has none or the certificate is self-signed. */
  readonly authorityKeyId: Uint8Array | undefined;
  readonly altNames: SubjectAltNames;
  /**
   * The subject key identifier. Defaults to a hash of the public key. When reissuing a CA certificate, pass its
   * existing identifier, because previously issued certificates refer to it.
   */
  readonly subjectKeyId?: Uint8Array | undefined;
  /** A name constraints extension to copy verbatim from another certificate. */
  readonly nameConstraints?: X509Extension | undefined;
}

/** Builds and signs a certificate and returns it as PEM. */
export async function signCertificate(
  content: CertificateContent,
  signer: crypto.KeyObject,
): Promise<string> {
  const w = await loadDerWriter();
  const subject =
    content.subject instanceof Uint8Array ? w.embed(content.subject) : nameNode(w, content.subject);
  const algorithm = algorithmOf(signer);
  const tbs = w.sequence(
    w.explicit(0, w.integer(Uint8Array.of(2))),
    w.integer(content.serial),
    algorithmNode(w, algorithm),
    content.issuerName === undefined ? subject : w.embed(content.issuerName),
    w.sequence(w.time(content.validity.notBefore), w.time(content.validity.notAfter)),
    subject,
    w.embed(spkiOf(content.publicKey)),
    w.explicit(3, w.sequence(...certificateExtensions(w, content))),
  );
  return encodePem('CERTIFICATE', await sign(w, tbs, algorithm, signer));
}

/** Builds and signs a PKCS#10 CSR and returns it as PEM. */
export async function signCsr(
  content: { subject: Subject; altNames: SubjectAltNames },
  signer: crypto.KeyObject,
): Promise<string> {
  const w = await loadDerWriter();
  const algorithm = algorithmOf(signer);
  const altName = altNameExtension(w, content.altNames);
  const attributes =
    altName.length === 0 ? [] : [w.sequence(w.oid(extensionRequestOid), w.setOf(w.sequence(...altName)))];
  const info = w.sequence(
    w.integer(Uint8Array.of(0)),
    nameNode(w, content.subject),
    w.embed(spkiOf(crypto.createPublicKey(signer))),
    w.explicit(0, ...attributes),
  );
  return encodePem('CERTIFICATE REQUEST', await sign(w, info, algorithm, signer));
}

/** A CRL entry. */
export interface RevokedCertificate {
  readonly serial: Uint8Array;
  readonly at: Date;
}

/** Builds and signs a CRL. Returns DER, because etcd 3.6 and later do not accept a PEM CRL. */
export async function signRevocationList(
  issuer: ParsedCertificate,
  {
    revoked,
    number,
    validity,
  }: { revoked: readonly RevokedCertificate[]; number: Uint8Array; validity: Validity },
  signer: crypto.KeyObject,
): Promise<Buffer> {
  const w = await loadDerWriter();
  const algorithm = algorithmOf(signer);
  const { subjectName, subjectKeyId: keyId } = issuer.extensions;
  const extensions = [
    ...(keyId === undefined
      ? []
      : [extension(w, extensionOids.authorityKeyIdentifier, false, w.sequence(w.implicit(0, keyId)))]),
    extension(w, extensionOids.crlNumber, false, w.integer(number)),
  ];
  const entries = revoked.map(({ serial, at }) => w.sequence(w.integer(serial), w.time(at)));
  const tbs = w.sequence(
    w.integer(Uint8Array.of(1)),
    algorithmNode(w, algorithm),
    w.embed(subjectName),
    w.time(validity.notBefore),
    w.time(validity.notAfter),
    // RFC 5280 requires the list of revoked certificates to be omitted if it is empty.
    ...(entries.length === 0 ? [] : [w.sequence(...entries)]),
    w.explicit(0, w.sequence(...extensions)),
  );
  return sign(w, tbs, algorithm, signer);
}

/** The SHA-1 of the public key bits (RFC 5280, 4.2.1.2, method 1). This is only an identifier, so SHA-1 is safe here. */
function subjectKeyId(publicKey: crypto.KeyObject): Uint8Array {
  return crypto.createHash('sha1').update(publicKeyBits(publicKey)).digest();
}

async function sign(
  w: DerWriter,
  body: Asn1,
  algorithm: SignatureAlgorithm,
  signer: crypto.KeyObject,
): Promise<Buffer> {
  const bytes = w.encode(body);
  const signature = await promisify(crypto.sign)(algorithm.hash, bytes, signer);
  return w.encode(w.sequence(body, algorithmNode(w, algorithm), w.bitString(signature)));
}

/** Encodes a subject in cfssl's attribute order: C, ST, L, O, OU, CN. All values of an attribute share one RDN. */
function nameNode(w: DerWriter, subject: Subject): Asn1 {
  const part = (field: keyof typeof nameOids, values: string[]) =>
    values.length === 0
      ? []
      : [w.setOf(...values.map((value) => w.sequence(w.oid(nameOids[field]), w.directoryString(value))))];
  const valuesOf = (field: keyof SubjectName) =>
    subject.names.flatMap((name) => (name[field] ? [name[field]] : []));
  return w.sequence(
    ...subjectNameFields.flatMap((field) => part(field, valuesOf(field))),
    ...part('CN', subject.CN === '' ? [] : [subject.CN]),
  );
}

function certificateExtensions(w: DerWriter, content: CertificateContent): Asn1[] {
  const { usages, basicConstraints, authorityKeyId } = content;
  const list: Asn1[] = [];
  if (usages.keyUsageBits.length > 0) {
    list.push(extension(w, extensionOids.keyUsage, true, namedBits(w, usages.keyUsageBits)));
  }
  if (usages.extended.length > 0) {
    list.push(extension(w, extensionOids.extendedKeyUsage, false, w.sequence(...usages.extended.map(w.oid))));
  }
  const { isCA, pathLength } = basicConstraints;
  const constraints = isCA
    ? [w.boolean(true), ...(pathLength === undefined ? [] : [w.integer(Uint8Array.of(pathLength))])]
    : [];
  list.push(extension(w, extensionOids.basicConstraints, true, w.sequence(...constraints)));
  const keyId = w.octetString(content.subjectKeyId ?? subjectKeyId(content.publicKey));
  list.push(extension(w, extensionOids.subjectKeyIdentifier, false, keyId));
  if (authorityKeyId !== undefined) {
    const issuerKeyId = w.sequence(w.implicit(0, authorityKeyId));
    list.push(extension(w, extensionOids.authorityKeyIdentifier, false, issuerKeyId));
  }
  if (content.nameConstraints !== undefined) {
    const { oid, critical, value } = content.nameConstraints;
    list.push(extension(w, oid, critical, w.embed(value)));
  }
  return [...list, ...altNameExtension(w, content.altNames)];
}

/**
 * Builds the subjectAltName extension, ordering the names as Go does: DNS, email, IP, URI. Returns an empty array if
 * there are no names.
 */
function altNameExtension(w: DerWriter, names: SubjectAltNames): Asn1[] {
  const text = (tag: number) => (name: string) => w.implicit(tag, Buffer.from(name, 'ascii'));
  const list = [
    ...names.dns.map(text(generalNameTags.dns)),
    ...names.emails.map(text(generalNameTags.email)),
    ...names.ips.map((ip) => w.implicit(generalNameTags.ip, parseIp(ip)!)),
    ...names.uris.map(text(generalNameTags.uri)),
  ];
  return list.length === 0 ? [] : [extension(w, extensionOids.subjectAltName, false, w.sequence(...list))];
}

/** Encodes an X.509 extension. `critical` is omitted when false, because DER does not encode default values. */
function extension(w: DerWriter, oid: string, critical: boolean, value: Asn1): Asn1 {
  return w.sequence(w.oid(oid), ...(critical ? [w.boolean(true)] : []), w.octetString(w.encode(value)));
}

/** Encodes a named bit list: bit 0 is the most significant bit of the first byte, and trailing zero bits are omitted. */
function namedBits(w: DerWriter, bits: readonly number[]): Asn1 {
  const highest = Math.max(...bits);
  const bytes = new Uint8Array(Math.floor(highest / 8) + 1);
  for (const bit of bits) bytes[bit >> 3]! |= 0x80 >> (bit & 7);
  return w.bitString(bytes, 7 - (highest & 7));
}

function algorithmOf(signer: crypto.KeyObject): SignatureAlgorithm {
  // This is never undefined: the key was loaded by readPrivateKey, which rejects unsupported key types.
  return signatureAlgorithmFor(signer)!;
}

/** Encodes a signature algorithm identifier. Only RSA takes a parameter, which is NULL (RFC 4055, 5758 and 8410). */
function algorithmNode(w: DerWriter, algorithm: SignatureAlgorithm): Asn1 {
  return w.sequence(w.oid(algorithm.oid), ...(algorithm.algo === 'rsa' ? [w.nothing()] : []));
}

function spkiOf(publicKey: crypto.KeyObject): Buffer {
  return publicKey.export({ type: 'spki', format: 'der' });
}

function publicKeyBits(publicKey: crypto.KeyObject): Buffer {
  const [, bits] = tlvChildren(readSingleTlv(spkiOf(publicKey), derTags.sequence));
  return wholeBitString(bits);
}

/** Length of a serial number. This is the maximum allowed by RFC 5280 (4.1.2.2), and the size that cfssl uses. */
const serialBytes = 20;

/**
 * Returns a random 20-byte serial number. The top bit is cleared so that the number is positive, and the first byte is
 * never 0.
 */
export function newSerial(): Uint8Array {
  const serial = crypto.randomBytes(serialBytes);
  serial[0] = serial[0]! & 0x7f || 1;
  return serial;
}
