/**
 * Checks a user-supplied CA chain without issuing a certificate. Reports anything that would be rejected by this
 * package, by Go (and therefore etcd), or by OpenSSL at security level 2.
 */

import { DerError, derTags, readSingleTlv, tlvChildren } from '../encoding/der-read.js';
import { constraintOids, extensionOids } from '../encoding/oids.js';
import {
  rejectedSignatureAlgorithm,
  signatureAlgorithmFor,
  signingKeyTypesText,
} from '../encoding/signature-algorithm.js';
import { describeKey, hasCanonicalKeyEncoding } from '../fields/key.js';
import { extendedUsageOid, keyUsageBits } from '../fields/usages.js';
import { PkiError } from '../pki-error.js';
import { describeNameConstraints } from './certificate-extensions.js';
import { certificateDisplayName, type ParsedCertificate, parseCertificate } from './read-certificate.js';
import { invalidCaReason, issuerPath } from './verify-chain.js';

export interface AuthorityProblem {
  /** A message that says which certificate is affected and what is wrong with it. */
  readonly problem: string;
  readonly remedy: string;
  /** Whether the problem makes the CA unusable. False if it affects only some clients, names or operations. */
  readonly fatal: boolean;
}

/**
 * Lists the problems in a CA chain, fatal ones first. The chain must start with the signing CA and end with the root.
 * Parse errors are returned as problems, not thrown.
 */
export function authorityProblems(chainPem: string, now: Date): AuthorityProblem[] {
  try {
    const path = issuerPath(chainPem);
    return path
      .flatMap((certificate, below) =>
        problemsOf({ ...certificate, below, issuer: path[below + 1], now }).map((found) => ({
          ...found,
          problem: `the CA certificate ${certificateDisplayName(certificate)} ${found.problem}`,
        })),
      )
      .sort((a, b) => Number(b.fatal) - Number(a.fatal));
  } catch (error) {
    if (!(error instanceof PkiError)) throw error;
    return [fatal(error.message, 'provide the complete chain, from the signing CA to the root')];
  }
}

/** Checks that both Go and OpenSSL accept a leaf certificate's signature algorithm. Returns an error message if not. */
export function signatureProblem(pem: string): string | undefined {
  const rejected = rejectedSignatureAlgorithm(parseCertificate(pem).extensions.signatureAlgorithm);
  return rejected && `it is signed with ${rejected}`;
}

interface Link extends ParsedCertificate {
  /** The certificate that signed this one. Undefined for the root. */
  readonly issuer: ParsedCertificate | undefined;
  /** The number of subordinate CAs below this certificate in the chain. */
  readonly below: number;
  readonly now: Date;
}

type Problems = Iterable<AuthorityProblem>;

/** Minimum time that a CA certificate must remain valid. Renewal runs daily, so three days allows three attempts. */
const remainingMsMin = 3 * 24 * 3_600_000;
/** ASN.1 context-specific tags for fields in the authorityKeyIdentifier and policyConstraints extensions. */
const fieldTags = { issuerSerial: 0x82, requireExplicitPolicy: 0x80 } as const;

const fatal = (problem: string, remedy: string) => ({ problem, remedy, fatal: true });
const warning = (problem: string, remedy: string) => ({ problem, remedy, fatal: false });
const reissue = (how: string) => `have this CA certificate reissued ${how}`;

function problemsOf(link: Link): AuthorityProblem[] {
  try {
    return [dates, algorithms, usages, encoding, keyIdentifiers, constraints].flatMap((rule) => [
      ...rule(link),
    ]);
  } catch (error) {
    if (!(error instanceof DerError)) throw error;
    return [fatal(`has a malformed field: ${error.message}`, reissue('in valid DER'))];
  }
}

function* dates({ x509, now }: Link): Problems {
  const from = new Date(x509.validFrom);
  const to = new Date(x509.validTo);
  const remainingMs = to.getTime() - now.getTime();
  if (Number.isNaN(from.getTime() + remainingMs))
    yield fatal('has an invalid date', reissue('with valid dates'));
  if (now < from)
    yield fatal(`is not valid before ${from.toISOString()}`, "wait until then, or correct this host's clock");
  if (remainingMs < remainingMsMin)
    yield fatal(
      `${remainingMs > 0 ? 'expires within 3 days,' : 'expired'} at ${to.toISOString()}`,
      'have this CA certificate renewed',
    );
}

function* algorithms({ x509: { publicKey }, extensions, issuer }: Link): Problems {
  if (signatureAlgorithmFor(publicKey) === undefined)
    yield fatal(
      `has a weak or unsupported key (${describeKey(publicKey)})`,
      `use a CA with a supported key type: ${signingKeyTypesText}`,
    );
  else if (!hasCanonicalKeyEncoding(publicKey, extensions.publicKeyInfo))
    yield fatal(
      'has a key encoding that etcd cannot read, such as explicit curve parameters or a compressed point',
      reissue('with a named curve and an uncompressed point'),
    );
  // Skip the signature algorithm check for root certificates, because TLS implementations do not verify a root's
  // signature.
  const rejected = issuer && rejectedSignatureAlgorithm(extensions.signatureAlgorithm);
  if (rejected !== undefined)
    yield fatal(
      `is signed with ${rejected}`,
      reissue('with a standard SHA-256, SHA-384 or SHA-512 signature'),
    );
}

function* usages(link: Link): Problems {
  const { keyUsageBits: bits, extended } = link.extensions.usages;
  const withKeyUsage = reissue('with keyUsage=critical,keyCertSign,cRLSign');
  const notCa = invalidCaReason(link);
  if (notCa !== undefined) yield fatal(notCa, `${withKeyUsage} and basicConstraints=critical,CA:TRUE`);
  else if (bits.length === 0)
    yield warning('has no key usage, which strict verifiers such as Python 3.13 require', withKeyUsage);
  else if (link.below === 0 && !bits.includes(keyUsageBits['crl sign']))
    yield warning(
      'has a key usage without cRLSign: etcd accepts its revocation lists, but other verifiers do not',
      withKeyUsage,
    );
  // OpenSSL does not accept anyExtendedKeyUsage as a substitute for serverAuth and clientAuth.
  const missing = (['server', 'client'] as const).filter(
    (side) => !extended.includes(extendedUsageOid[`${side} auth`]),
  );
  if (extended.length > 0 && missing.length > 0)
    yield fatal(
      `has an extended key usage without ${missing.map((side) => `${side}Auth`).join(' and ')}`,
      reissue('with both serverAuth and clientAuth, or without an extended key usage'),
    );
}

function* encoding({ x509, extensions, issuer }: Link): Problems {
  const { all, unknownCritical, issuerName, subjectName } = extensions;
  if (x509.serialNumber.startsWith('-'))
    yield fatal('has a negative serial number', reissue('with a positive serial number'));
  if (tlvChildren(readSingleTlv(subjectName, derTags.sequence)).length === 0)
    yield fatal('has an empty subject', reissue('with a subject'));
  if (issuer !== undefined && !issuerName.equals(issuer.extensions.subjectName))
    yield fatal(
      `encodes its issuer name differently from the subject of ${certificateDisplayName(issuer)}, but etcd requires a byte-for-byte match`,
      reissue('by the issuer certificate in this chain'),
    );
  for (const oid of unknownCritical)
    yield fatal(
      `has the unknown critical extension ${oid}`,
      reissue('with that extension not marked critical'),
    );
  if (all.get(extensionOids.basicConstraints)?.critical === false)
    yield warning(
      'has non-critical basic constraints, which strict verifiers such as Python 3.13 reject',
      reissue('with basicConstraints=critical,CA:TRUE'),
    );
}

function* keyIdentifiers(link: Link): Problems {
  const { extensions, issuer } = link;
  const remedy = reissue('with subjectKeyIdentifier=hash and authorityKeyIdentifier=keyid');
  if (extensions.subjectKeyId === undefined)
    yield fatal('has no subject key identifier, which Python 3.13 requires', remedy);
  for (const name of ['subjectKeyIdentifier', 'authorityKeyIdentifier'] as const)
    if (extensions.all.get(extensionOids[name])?.critical) yield fatal(`marks its ${name} critical`, remedy);
  if (issuer === undefined) return;
  const fields = fieldsOf(link, extensionOids.authorityKeyIdentifier);
  if (fields.length === 0) yield fatal('has no authority key identifier, which Python 3.13 requires', remedy);
  else if (link.x509.ca && issuer.x509.ca && !link.x509.checkIssued(issuer.x509))
    yield fatal(
      `has an authority key identifier that does not match ${certificateDisplayName(issuer)}`,
      remedy,
    );
  else if (fields.includes(fieldTags.issuerSerial) && issuer.x509.subject === issuer.x509.issuer)
    yield warning(
      "pins the root's serial number in its authority key identifier, so OpenSSL rejects the cross-signed root during a rotation to this CA",
      remedy,
    );
}

function* constraints(link: Link): Problems {
  const {
    below,
    extensions: { pathLength, all },
  } = link;
  if (pathLength !== undefined && pathLength < below)
    yield fatal(
      `has path length ${pathLength}, but the chain has ${below} CA${below === 1 ? '' : 's'} below it`,
      `sign with a CA closer to the root, or ${reissue(`with pathlen:${below}`)}`,
    );
  if (fieldsOf(link, constraintOids.policyConstraints).includes(fieldTags.requireExplicitPolicy))
    yield warning(
      'requires an explicit certificate policy',
      'use a signer that adds the policy to each certificate',
    );
  const names = all.get(constraintOids.nameConstraints);
  if (names === undefined) return;
  const { text, isKnownToGo } = describeNameConstraints(names.value);
  yield names.critical && !isKnownToGo
    ? fatal(
        `has critical name constraints of a type that etcd does not support (${text})`,
        reissue('with only DNS, IP, email and URI constraints'),
      )
    : warning(
        `has name constraints (${text})`,
        "make sure that every node's address, ips and dns values satisfy the name constraints; to omit localhost, 127.0.0.1 and the node name from certificates, set pki.defaultHosts: []",
      );
}

function fieldsOf({ extensions }: Link, oid: string): number[] {
  const value = extensions.all.get(oid)?.value;
  return value === undefined ? [] : tlvChildren(readSingleTlv(value, derTags.sequence)).map(({ tag }) => tag);
}
