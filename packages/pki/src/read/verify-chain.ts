/** Uses node:crypto to verify that a certificate was issued by a trusted CA and is currently valid for a given usage. */

import { certificatePem } from '../encoding/pem.js';
import { extendedUsageOid, keyUsageBits } from '../fields/usages.js';
import { PkiError } from '../pki-error.js';
import {
  type Certificate,
  certificateDisplayName,
  describeCertificate,
  type ParsedCertificate,
  parseCertificate,
  parseCertificates,
} from './read-certificate.js';

/**
 * The reason why a certificate chain failed verification:
 * - `malformed`: a certificate cannot be parsed or has an unrecognized critical extension;
 * - `foreign`: the chain does not lead to a trusted, self-signed CA;
 * - `notYetValid`, `expired`: `now` is outside a certificate's validity period (details are in the message);
 * - `usage`: the leaf is a CA certificate or lacks the required usage.
 */
export type ChainFault = 'malformed' | 'foreign' | 'notYetValid' | 'expired' | 'usage';

export type ChainVerdict =
  | { readonly ok: true; readonly certificate: Certificate }
  | { readonly ok: false; readonly kind: ChainFault; readonly message: string };

/**
 * Verifies a leaf certificate against the trusted CAs. Both inputs are PEM, and the leaf may be followed by
 * intermediates. Invalid input produces a failed result, not an exception.
 */
export function verifyChain(input: {
  leaf: string;
  authority: string;
  now: Date;
  usage: 'server auth' | 'client auth';
  /**
   * Applies etcd's more lenient rules, for a certificate that is already in use: usages may be absent, and
   * intermediates may be among the trusted CAs.
   */
  isExisting?: boolean;
}): ChainVerdict {
  let shown: readonly [ParsedCertificate, ...ParsedCertificate[]];
  let trusted: typeof shown;
  try {
    shown = parseCertificates(input.leaf, 'the certificate');
    trusted = parseCertificates(input.authority, 'the CA certificate');
  } catch (error) {
    if (error instanceof PkiError) return { ok: false, kind: 'malformed', message: error.message };
    throw error;
  }
  const [leaf, ...chain] = shown;
  const { now, usage, isExisting = false } = input;
  const between = isExisting
    ? [...chain, ...trusted].filter((each) => each.x509.ca && !isSigned(each, each))
    : chain;
  const fault =
    criticalFault('the certificate', leaf) ??
    orderFault(between) ??
    pathFault({ of: leaf, between, trusted, now, below: 0 }) ??
    dateFault('the certificate', leaf, now) ??
    usageFault(leaf, usage, isExisting);
  return fault === undefined ? { ok: true, certificate: describeCertificate(leaf) } : { ok: false, ...fault };
}

/**
 * Whether `leaf` was signed by a CA in `authorities`. Validity periods are not checked. Returns false if the input
 * cannot be parsed.
 */
export function isIssuedBy(leaf: string, authorities: string): boolean {
  try {
    const { x509 } = parseCertificate(leaf);
    return parseCertificates(authorities, 'the CA certificate').some((ca) => x509.verify(ca.x509.publicKey));
  } catch (error) {
    if (error instanceof PkiError) return false;
    throw error;
  }
}

/**
 * Returns the chain from the first certificate in `bundle` up to a self-signed root. The rest of the bundle may be in
 * any order. The chain must be complete, and every certificate in it (including the first) must be a CA. Throws
 * PkiError `badCertificate` otherwise.
 */
export function chainToRoot(bundle: string): string[] {
  const path = issuerPath(bundle);
  const bad = (certificate: ParsedCertificate, why: string) =>
    new PkiError('badCertificate', `the certificate ${certificateDisplayName(certificate)} ${why}`);
  for (const certificate of path) {
    const why = invalidCaReason(certificate);
    if (why !== undefined)
      throw bad(certificate, `${why}; use a CA certificate with CA:TRUE and keyCertSign`);
  }
  return path.map((certificate, at) => {
    const issuer = path[at + 1] ?? certificate;
    if (certificate.x509.checkIssued(issuer.x509)) return certificatePem(certificate.x509.raw);
    throw bad(
      certificate,
      `has an authority key identifier that does not match ${certificateDisplayName(issuer)}; use the certificate that issued it`,
    );
  });
}

/**
 * Like `chainToRoot`, but does not check that the certificates in the chain are valid CAs. This lets the caller report
 * any problems with them.
 */
export function issuerPath(bundle: string): ParsedCertificate[] {
  const [first, ...others] = parseCertificates(bundle, 'the CA certificate');
  const path = [first];
  for (let last = first; ;) {
    const { x509 } = last;
    const candidates = [last, ...others.filter((each) => !path.includes(each))];
    const issuer =
      candidates.find((each) => isSigned(last, each)) ??
      candidates.find((each) => x509.issuer === each.x509.subject && x509.verify(each.x509.publicKey));
    if (issuer === last) return path;
    if (issuer === undefined)
      throw new PkiError(
        'badCertificate',
        `${certificateDisplayName(last)} was signed by ${certificateDisplayName(last, 'issuer')}, whose certificate is missing: the file must contain the signing CA first, followed by its issuers up to the root`,
      );
    path.push(issuer);
    last = issuer;
  }
}

/** Checks that a certificate is a CA certificate. Returns an error message if it is not. */
export function invalidCaReason({ x509, extensions }: ParsedCertificate): string | undefined {
  if (x509.ca) return undefined;
  const bits = extensions.usages.keyUsageBits;
  if (extensions.all.size === 0)
    return 'is not a CA: it has no basic constraints or other X.509 v3 extensions';
  return bits.length > 0 && !bits.includes(keyUsageBits['cert sign'])
    ? 'is not a CA: its key usage lacks keyCertSign'
    : 'is not a CA: its basic constraints lack CA:TRUE, or an extension is invalid';
}

interface Fault {
  readonly kind: ChainFault;
  readonly message: string;
}

function criticalFault(what: string, { extensions }: ParsedCertificate): Fault | undefined {
  const [oid] = extensions.unknownCritical;
  return oid === undefined
    ? undefined
    : { kind: 'malformed', message: `${what} has the unknown critical extension ${oid}` };
}

function orderFault(between: readonly ParsedCertificate[]): Fault | undefined {
  return between.every(({ x509 }) => x509.ca)
    ? undefined
    : {
        kind: 'malformed',
        message: 'only CA certificates may follow the first certificate; check the order of the chain',
      };
}

interface Path {
  readonly of: ParsedCertificate;
  readonly between: readonly ParsedCertificate[];
  readonly trusted: readonly ParsedCertificate[];
  readonly now: Date;
  /** The number of intermediate CAs traversed so far, starting from the leaf. */
  readonly below: number;
}

/** Looks for a valid path to a trusted CA. Returns undefined on success, or the most relevant error on failure. */
function pathFault({ of, between, trusted, now, below }: Path): Fault | undefined {
  const faults = trusted.map(
    (root) =>
      criticalFault('the CA certificate', root) ??
      issuerFault(of, root) ??
      lengthFault(root, below) ??
      dateFault('the CA certificate', root, now),
  );
  if (faults.includes(undefined)) return undefined;
  for (const issuer of between.filter((each) => isSigned(of, each))) {
    const fault =
      criticalFault('the intermediate CA certificate', issuer) ??
      lengthFault(issuer, below) ??
      dateFault('the intermediate CA certificate', issuer, now) ??
      pathFault({
        ...{ of: issuer, trusted, now, below: below + 1 },
        between: between.filter((each) => each !== issuer),
      });
    if (fault === undefined) return undefined;
    faults.push(fault);
  }
  // Prefer an error that concerns the actual issuer (for example, that it has expired). A signature mismatch with an
  // unrelated CA is less informative.
  return faults.find((fault) => fault!.kind !== 'foreign') ?? faults.at(-1);
}

function isSigned({ x509 }: ParsedCertificate, { x509: issuer }: ParsedCertificate): boolean {
  return x509.checkIssued(issuer) && x509.verify(issuer.publicKey);
}

function lengthFault({ extensions: { pathLength } }: ParsedCertificate, below: number): Fault | undefined {
  return pathLength === undefined || below <= pathLength
    ? undefined
    : {
        kind: 'foreign',
        message: `a CA certificate has path length ${pathLength}, but the chain requires ${below}`,
      };
}

function issuerFault(leaf: ParsedCertificate, authority: ParsedCertificate): Fault | undefined {
  const ca = authority.x509;
  if (!ca.ca)
    return { kind: 'foreign', message: 'the certificate supplied as the CA is not a CA certificate' };
  if (!isSigned(authority, authority))
    return { kind: 'foreign', message: 'the CA certificate is not a root: it is not self-signed' };
  if (isSigned(leaf, authority)) return undefined;
  const issuer = describeCertificate(leaf).issuerCN;
  const own = describeCertificate(authority).subject.CN;
  const why =
    issuer === own
      ? 'same name but a different key: the CA was recreated, or the certificate is forged'
      : 'a different CA';
  return {
    kind: 'foreign',
    message: `the certificate was issued by ${JSON.stringify(issuer)}, not by the trusted CA ${JSON.stringify(own)} (${why})`,
  };
}

function dateFault(what: string, { x509 }: ParsedCertificate, now: Date): Fault | undefined {
  const notBefore = new Date(x509.validFrom);
  const notAfter = new Date(x509.validTo);
  const clock = `this host's clock says ${now.toISOString()}`;
  if (now < notBefore) {
    return {
      kind: 'notYetValid',
      message: `${what} is not valid before ${notBefore.toISOString()}; ${clock}`,
    };
  }
  // Add one second because NotAfter is inclusive (RFC 5280, 4.1.2.5). The comparison is negated so that an invalid date
  // counts as expired.
  if (!(now.getTime() < notAfter.getTime() + 1_000)) {
    return { kind: 'expired', message: `${what} expired at ${notAfter.toISOString()}; ${clock}` };
  }
  return undefined;
}

function usageFault(
  { x509, extensions }: ParsedCertificate,
  usage: 'server auth' | 'client auth',
  isExisting: boolean,
): Fault | undefined {
  if (x509.ca) return { kind: 'usage', message: 'the certificate is a CA certificate; a leaf is expected' };
  const { extended } = extensions.usages;
  if (!extended.includes(extendedUsageOid[usage]) && !(isExisting && extended.length === 0)) {
    return { kind: 'usage', message: `the certificate is not valid for "${usage}"` };
  }
  const bits = extensions.usages.keyUsageBits;
  if (bits.length > 0 && !bits.includes(0) && !isExisting) {
    return {
      kind: 'usage',
      message: 'the certificate lacks the "signing" usage, which TLS 1.3 requires',
    };
  }
  return undefined;
}
