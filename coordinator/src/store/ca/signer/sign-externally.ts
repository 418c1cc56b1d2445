/**
 * Obtains certificates from an external CA, through either a signer program or manual signing. The CA's response is
 * treated as untrusted input and validated.
 */
import { join } from 'node:path';
import { isDueForRenewal, readCertificate, readCertificateRequest } from '@etcd-agent/pki';
import { linuxFiles, systemClock } from '@etcd-agent/platform';
import { rerunToResumeAdvice } from '../../../base/advice/retry.js';
import { Failure } from '../../../base/failure.js';
import type { Signer } from '../../topology/schema/pki-settings.js';
import { runSigner, signerResponseBytesMax, signingFailure } from './signer-program.js';
import {
  type CertificateRejection,
  certificateHasHost,
  checkSignedCertificate,
  type ExternalCa,
  findLeafForKey,
  type RequestedCertificate,
} from './signer-response.js';

const signerMsMax = 60_000;
/** Allowance for clock skew between nodes, since many CAs do not backdate certificates. */
const clockMs = 3_000;

export interface ExternalSigningRequest extends RequestedCertificate {
  /** The base name of the CSR and certificate files, such as `etcd0-server`. */
  readonly name: string;
  /** A CSR containing the requested subject and hosts. */
  readonly request: string;
  /**
   * Default SANs, such as `localhost`, that the topology excludes. A previously signed certificate that includes any of
   * them is considered outdated.
   */
  readonly omittedHosts?: readonly string[];
}

/**
 * Thrown when CSRs are waiting to be signed manually. Each entry in `files` gives the path of a CSR. If a certificate
 * was provided but rejected, the entry includes the reason.
 */
export class UnsignedRequestsFailure extends Failure {
  constructor(readonly files: readonly string[]) {
    super({
      exit: 'refused',
      what:
        files.length === 1
          ? 'a certificate request is waiting to be signed'
          : `${files.length} certificate requests are waiting to be signed`,
      where: files,
      next: `have each NAME.csr signed, save the certificate as NAME.pem in the same directory, then ${rerunToResumeAdvice}`,
    });
  }
}

/**
 * Submits a CSR to the external CA and returns the certificate with its chain. Throws Failure if the certificate does
 * not match the CSR. `msMax` is the timeout for the signer program.
 */
export async function signExternally(
  signer: Signer,
  authority: ExternalCa,
  requested: ExternalSigningRequest,
  msMax = signerMsMax,
): Promise<string> {
  const leaf =
    'program' in signer
      ? await fromProgram(signer.program, authority, requested, msMax)
      : await fromDirectory(signer.requests, authority, requested);
  return leaf + authority.chain;
}

async function fromProgram(
  program: readonly string[],
  authority: ExternalCa,
  requested: ExternalSigningRequest,
  msMax: number,
): Promise<string> {
  const rejected = ({ kind, why }: CertificateRejection) =>
    signingFailure(
      requested.name,
      `${program[0]} returned an unusable certificate: ${why}`,
      kind === 'unknownCa'
        ? {
            next: `fix the external signer, or put the issuing CA first in the CA chain file and apply the topology (if the cluster is not bootstrapped yet, initialize a new state directory instead); then ${rerunToResumeAdvice}`,
          }
        : undefined,
    );
  const leaf = findLeafForKey(
    await runSigner(program, requested, msMax),
    (await readCertificateRequest(requested.request)).publicKeySha256,
  );
  if (typeof leaf !== 'string') throw rejected(leaf);
  await untilValid(leaf);
  const rejection = checkSignedCertificate(leaf, authority, { ...requested, now: systemClock.now() });
  if (rejection !== undefined) throw rejected(rejection);
  return leaf;
}

async function fromDirectory(
  directory: string,
  authority: ExternalCa,
  requested: ExternalSigningRequest,
): Promise<string> {
  const file = (extension: string) => join(directory, `${requested.name}.${extension}`);
  let reason = '';
  if (await linuxFiles.exists(file('pem'))) {
    const response = await storedResponse(file('pem'), authority, requested);
    if (typeof response === 'string') return response;
    const previous = await linuxFiles.readText(file('csr')).catch(() => '');
    if (response.kind === 'invalid' && (await areSame(previous, requested.request)))
      throw signingFailure(requested.name, `${file('pem')} is not a usable certificate: ${response.why}`);
    reason = ` (replace ${requested.name}.pem: ${response.why})`;
  }
  if (!(await linuxFiles.exists(directory))) await linuxFiles.makeDirectory(directory, { mode: 0o755 });
  await linuxFiles.writeAtomic(file('csr'), requested.request, { mode: 0o644 });
  throw new UnsignedRequestsFailure([file('csr') + reason]);
}

/**
 * Returns the manually signed certificate in `file`, or the reason it was rejected. The file is not deleted after use,
 * so any rejection other than `invalid` may simply mean that the certificate was issued for an earlier CSR.
 */
async function storedResponse(
  file: string,
  authority: ExternalCa,
  requested: ExternalSigningRequest,
): Promise<string | CertificateRejection | { kind: 'outdated'; why: string }> {
  const leaf = findLeafForKey(
    await linuxFiles.readHead(file, signerResponseBytesMax),
    (await readCertificateRequest(requested.request)).publicKeySha256,
  );
  if (typeof leaf !== 'string') return leaf;
  const found = readCertificate(leaf);
  if (isDueForRenewal(found, requested.now)) return { kind: 'outdated', why: 'it is due for renewal' };
  // Some CAs always add the common name as a SAN, so allow that name even if the topology excludes it.
  const omitted = (requested.omittedHosts ?? []).filter(
    (host) => host !== requested.subject.CN && certificateHasHost(found, host),
  );
  if (omitted.length > 0) return { kind: 'outdated', why: `it still includes ${omitted.join(', ')}` };
  return checkSignedCertificate(leaf, authority, requested) ?? leaf;
}

/**
 * Returns true if two CSRs have the same content. CSRs for the same node can differ if its subject or SANs have
 * changed.
 */
async function areSame(one: string, other: string): Promise<boolean> {
  const requests = await Promise.all(
    [one, other].map((text) => readCertificateRequest(text).catch(() => undefined)),
  );
  return requests[0]?.contentSha256 === requests[1]?.contentSha256;
}

async function untilValid(pem: string): Promise<void> {
  const earlyMs = readCertificate(pem).notBefore.getTime() + clockMs - systemClock.now().getTime();
  if (earlyMs > 0 && earlyMs <= 2 * clockMs) await systemClock.sleep(earlyMs);
}
