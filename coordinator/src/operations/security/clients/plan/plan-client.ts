/** Plans `certs client`. On renewal, any omitted option defaults to the value used for the previous certificate. */
import { expiryMsMin, PkiError, parseExpiry, readCertificate } from '@etcd-agent/pki';
import { nameSchema } from '@etcd-agent/protocol';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import type { IssuedCertificate } from '../../../../store/ca/ledger/issued-certificates.js';
import type { UserRequest } from './plan-user.js';
import type { ClientProgram } from './settings.js';

export interface ClientCertificateRequest extends UserRequest {
  readonly name: string;
  readonly out?: string | undefined;
  /** The path of a certificate signing request. */
  readonly csr?: string | undefined;
  /** Whether to use the application name as the certificate's common name (CN). etcd treats the CN as the user name. */
  readonly cn?: boolean | undefined;
  readonly expiry?: string | undefined;
  readonly program?: ClientProgram | undefined;
}

export interface ClientCertificateFacts {
  /** The certificates of all applications, oldest first. */
  readonly issued: readonly IssuedCertificate[];
  /** Set if an unfinished CA rotation prevents issuing certificates. Contains advice on resuming the rotation. */
  readonly blockingRotation: { readonly next: string } | undefined;
  readonly directory: string;
  /** Whether the output directory contains files that do not belong to this application. */
  readonly isForeign: boolean;
  /**
   * The hash of the public key. The key comes from `--csr` if that option is set, or from the output directory
   * otherwise.
   */
  readonly publicKeySha256: string | undefined;
}

export interface ClientCertificatePlan {
  readonly key: 'generate' | 'keep' | 'elsewhere';
  readonly hasCN: boolean;
  readonly expiry: string | undefined;
  readonly program: ClientProgram | undefined;
}

/** Tolerance when comparing certificate lifetimes, because CAs may backdate the start of the validity period. */
const backdateMsMax = 15 * 60_000;

export function planClientCertificate(
  request: ClientCertificateRequest,
  facts: ClientCertificateFacts,
): ClientCertificatePlan {
  const { name, csr, out } = request;
  validate(request);
  if (facts.blockingRotation !== undefined)
    throw new Failure({
      exit: 'refused',
      what: 'a CA rotation is unfinished, and the new CA does not issue certificates yet',
      ...facts.blockingRotation,
    });
  const last = facts.issued.findLast((each) => each.name === name);
  if (csr === undefined && out === undefined && last?.keyElsewhere === true)
    throw new Failure({
      exit: 'usage',
      what: `the private key for ${name} is managed externally, so a CSR is required`,
      next: `${coordinator()} certs client NAME --csr FILE   # or --out DIR, for a new key`,
    });
  const isRevoked = isKeyRevoked(facts);
  if (csr !== undefined && isRevoked) throw usage(`${csr}: a certificate for this key was revoked`);
  if (facts.isForeign)
    throw new Failure({
      exit: 'refused',
      what: `${facts.directory} contains files that do not belong to ${name}`,
      next: 'choose a different directory with --out DIR',
    });
  const hadCN = last === undefined || readCertificate(last.certificate).subject.CN !== '';
  const localKey = facts.publicKeySha256 === undefined || isRevoked ? 'generate' : 'keep';
  return {
    key: csr === undefined ? localKey : 'elsewhere',
    hasCN: request.cn ?? (request.program !== 'patroni' && hadCN),
    expiry: request.expiry ?? last?.expiry,
    program: request.program ?? last?.program,
  };
}

/** Warns about properties of an issued certificate that the operator may not expect. */
export function issuedCertificateWarnings(
  { certificate, expiry }: IssuedCertificate,
  hasSigner: boolean,
): Warning[] {
  const { subject, notBefore, notAfter } = readCertificate(certificate);
  const lifetimeMs = notAfter.getTime() - notBefore.getTime();
  const warnings: Warning[] = [];
  if (subject.CN === 'root')
    warnings.push(
      warning(
        'requested',
        'the common name root makes this certificate an etcd administrator: no role restricts it',
      ),
    );
  if (expiry !== undefined && Math.abs(lifetimeMs - parseExpiry(expiry)) > backdateMsMax)
    warnings.push(
      warning(
        'harmless',
        `the certificate is valid for ${Math.round(lifetimeMs / 3_600_000)}h instead of --expiry ${expiry}: ${hasSigner ? 'the external CA sets the lifetime' : 'it cannot outlive its CA'}`,
      ),
    );
  return warnings;
}

/**
 * Whether this key has been revoked. For each application, only the latest certificate issued for the key is checked,
 * because revoking an older one after a renewal is routine and does not mean that the key is compromised.
 */
function isKeyRevoked({ issued, publicKeySha256 }: ClientCertificateFacts): boolean {
  const withKey = issued.filter(
    ({ certificate }) => readCertificate(certificate).publicKeySha256 === publicKeySha256,
  );
  const newest = new Map(withKey.map(({ name, revokedAt }) => [name, revokedAt]));
  return [...newest.values()].some((revokedAt) => revokedAt !== undefined);
}

function validate({ name, expiry }: ClientCertificateRequest): void {
  const parsed = nameSchema.safeParse(name);
  if (!parsed.success) throw usage(`${JSON.stringify(name)} ${parsed.error.issues[0]!.message}`);
  // The CLI has already converted days to hours. The errors of parseExpiry would claim that days are not supported.
  if (expiry !== undefined && !/^(?:[\d.]+[hms])+$/.test(expiry))
    throw usage(
      `bad expiry ${JSON.stringify(expiry.slice(0, 40))}: use a duration in d, h, m or s, such as 90d or 12h`,
    );
  try {
    if (expiry !== undefined && parseExpiry(expiry) < expiryMsMin)
      throw usage(`bad expiry "${expiry}": the minimum is 6 minutes; for months, use days, such as 90d`);
  } catch (error) {
    throw error instanceof PkiError ? usage(error.message) : error;
  }
}

function usage(what: string): Failure {
  return new Failure({ exit: 'usage', what });
}
