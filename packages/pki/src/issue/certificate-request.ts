/**
 * Creates and parses PKCS#10 certificate signing requests (CSRs). The CA uses only the CSR's public key. A
 * certificate's names and usages come from the cluster topology, never from the requester.
 */
import crypto from 'node:crypto';
import { promisify } from 'node:util';
import {
  DerError,
  derTags,
  expectTag,
  oidText,
  readSingleTlv,
  tlvChildren,
  wholeBitString,
} from '../encoding/der-read.js';
import { csrBytesMax, decodePem } from '../encoding/pem.js';
import { signatureAlgorithmByOid } from '../encoding/signature-algorithm.js';
import { toSubjectAltNames } from '../fields/hosts.js';
import { type KeyRequest, publicKeySha256, readPrivateKey, readPublicKey } from '../fields/key.js';
import { checkSubject, type Subject } from '../fields/subject.js';
import { PkiError } from '../pki-error.js';
import { signCsr } from './to-be-signed.js';

/** The parts of a CSR that a CA may use. */
export interface CsrPublicKey {
  /** The requester's public key as SPKI PEM ("PUBLIC KEY"). */
  readonly publicKey: string;
  /** Lower-case hex SHA-256 of the DER SubjectPublicKeyInfo. */
  readonly publicKeySha256: string;
  readonly key: KeyRequest;
  /** Lower-case hex SHA-256 of the CSR body. Excludes the signature, which can differ each time the same body is signed. */
  readonly contentSha256: string;
}

/**
 * Creates a PEM-encoded CSR and signs it with `key`, a PEM private key. The signature uses SHA-2, as in cfssl. The
 * subject and hosts are included for operators and external CAs; the built-in CA ignores them. Throws PkiError
 * `badKey`, `badSubject` or `badHost`.
 */
export async function createCsr(input: {
  key: string;
  subject: Subject;
  hosts?: readonly string[];
}): Promise<string> {
  checkSubject(input.subject, 'the certificate request', false);
  const altNames = toSubjectAltNames(input.hosts ?? [], []);
  return signCsr({ subject: input.subject, altNames }, readPrivateKey(input.key));
}

/**
 * Parses a CSR and verifies its signature, which proves that the requester holds the private key. Throws PkiError
 * `badRequest` if the CSR exceeds 16 KiB (checked before parsing), is malformed, lacks a valid SHA-2 self-signature, or
 * has an unsupported key type, size or encoding.
 */
export async function readCertificateRequest(pem: string): Promise<CsrPublicKey> {
  const der = decodePem(pem, {
    what: 'the certificate request',
    labels: ['CERTIFICATE REQUEST', 'NEW CERTIFICATE REQUEST'],
    bytesMax: csrBytesMax,
    code: 'badRequest',
  });
  const parts = parseRequestParts(der);
  const { publicKey, key } = readPublicKey(parts.spki, 'the certificate request', 'badRequest');
  const algorithm = signatureAlgorithmByOid(parts.signatureOid);
  if (algorithm === undefined || algorithm.algo !== key.algo) {
    throw bad(`is signed with algorithm ${parts.signatureOid}, which is not ${key.algo} with SHA-2`);
  }
  if (!(await promisify(crypto.verify)(algorithm.hash, parts.info, publicKey, parts.signature))) {
    throw bad(
      'is not signed by its own key: it was modified in transit, or the requester does not hold the private key',
    );
  }
  return {
    publicKey: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    publicKeySha256: publicKeySha256(publicKey),
    contentSha256: crypto.createHash('sha256').update(parts.info).digest('hex'),
    key,
  };
}

interface RequestParts {
  readonly info: Buffer;
  readonly spki: Buffer;
  readonly signatureOid: string;
  readonly signature: Buffer;
}

/**
 * Splits a certificate request into its parts. RFC 2986 defines the structure as
 * { { version, subject, subjectPKInfo, [0] attributes }, signatureAlgorithm, signature }.
 */
function parseRequestParts(der: Buffer): RequestParts {
  try {
    const request = tlvChildren(readSingleTlv(der, derTags.sequence));
    if (request.length !== 3) throw new DerError(`expected 3 elements, found ${request.length}`);
    const info = expectTag(request[0], derTags.sequence);
    const fields = tlvChildren(info);
    const version = expectTag(fields[0], derTags.integer);
    if (!version.content.equals(Uint8Array.of(0))) throw new DerError('its version is not 1');
    expectTag(fields[1], derTags.sequence);
    return {
      info: info.der,
      spki: expectTag(fields[2], derTags.sequence).der,
      signatureOid: oidText(tlvChildren(expectTag(request[1], derTags.sequence))[0]),
      signature: wholeBitString(request[2]),
    };
  } catch (cause) {
    if (cause instanceof DerError) throw bad(`is damaged: ${cause.message}`, cause);
    throw cause;
  }
}

function bad(message: string, cause?: unknown): PkiError {
  return new PkiError('badRequest', `the certificate request ${message}`, { cause });
}
