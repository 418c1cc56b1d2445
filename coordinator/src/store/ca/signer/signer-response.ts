/** Validates that an externally signed certificate matches its CSR. */
import {
  type Certificate,
  certificateName,
  chainToRoot,
  decodeCertificateFile,
  type IssueCertificateInput,
  isIssuedBy,
  PkiError,
  parseSanHost,
  readCertificate,
  signatureProblem,
  verifyChain,
} from '@etcd-agent/pki';
import type { SigningAuthority } from '../signing-authority.js';

const lifetimeMsMin = 3 * 24 * 3_600_000;

/**
 * The certificates of an external CA. `known` lists the signing CA, its issuers up to the root, and then any previous
 * CAs.
 */
export type ExternalCa = Pick<SigningAuthority, 'known' | 'chain'>;
export type RequestedCertificate = Pick<IssueCertificateInput, 'subject' | 'hosts' | 'usages' | 'now'>;

export interface CertificateRejection {
  readonly kind: 'otherKey' | 'otherCa' | 'unknownCa' | 'invalid';
  readonly why: string;
}

/** Searches the signer's response for the certificate that matches the given public key. */
export function findLeafForKey(response: Uint8Array, publicKeySha256: string): string | CertificateRejection {
  try {
    const leaf = decodeCertificateFile(response, "the signer's response").find(
      (pem) => readCertificate(pem).publicKeySha256 === publicKeySha256,
    );
    return leaf ?? { kind: 'otherKey', why: 'it was issued for a different key' };
  } catch (error) {
    if (error instanceof PkiError) return { kind: 'invalid', why: error.message };
    throw error;
  }
}

/**
 * Checks that `leaf` was issued by the current signing CA and has the requested names and usages. Returns the problem,
 * if any.
 */
export function checkSignedCertificate(
  leaf: string,
  { known, chain }: ExternalCa,
  requested: RequestedCertificate,
): CertificateRejection | undefined {
  const path = chainToRoot(known);
  if (!isIssuedBy(leaf, path[0]!)) return issuerRejection(leaf, known);
  const chainFaults = (['server auth', 'client auth'] as const)
    .filter((usage) => requested.usages.includes(usage))
    .map((usage) => verifyChain({ leaf: leaf + chain, authority: path.at(-1)!, now: requested.now, usage }))
    .flatMap((verdict) => (verdict.ok ? [] : [verdict.message]));
  const why = contentProblem(readCertificate(leaf), requested) ?? signatureProblem(leaf) ?? chainFaults[0];
  return why === undefined ? undefined : { kind: 'invalid', why };
}

function issuerRejection(leaf: string, known: string): CertificateRejection {
  const issuer = certificateName(leaf, 'issuer');
  const current = certificateName(known);
  const why = `it was issued by ${issuer === current ? 'another CA named ' : ''}${issuer}, not by the current signing CA ${current}`;
  return isIssuedBy(leaf, known)
    ? { kind: 'otherCa', why }
    : {
        kind: 'unknownCa',
        why: `${why}; if that issuer is correct, add its certificate at the top of the cert file specified in the topology`,
      };
}

function contentProblem(
  found: Certificate,
  { subject, hosts, now }: RequestedCertificate,
): string | undefined {
  if (found.subject.CN !== subject.CN)
    return `its common name is ${JSON.stringify(found.subject.CN)}, not ${JSON.stringify(subject.CN)}`;
  const missing = hosts.filter((host) => !certificateHasHost(found, host));
  if (missing.length > 0) return `it is not valid for ${missing.join(', ')}`;
  if (found.notAfter.getTime() - now.getTime() < lifetimeMsMin)
    return `the certificate expires at ${found.notAfter.toISOString()}, too soon to allow three daily renewal attempts`;
  return undefined;
}

export function certificateHasHost({ dns, ips }: Certificate, host: string): boolean {
  const read = parseSanHost(host);
  return [...dns, ...ips].includes(read.kind === 'bad' ? host : read.name);
}
