export const OFFSITE_ERROR_KINDS = [
  'wrongCredentials',
  'credentialProcessFailed',
  'accessDenied',
  'missingBucket',
  'wrongRegion',
  'wrongAddressing',
  'archived',
  'bucketFull',
  'timeout',
  'clockSkew',
  'untrustedCertificate',
  'proxyFailed',
  'unreachable',
  'notFound',
  'serverError',
  'badResponse',
  'damagedObject',
  'wrongKey',
  'invalidFile',
] as const;

export type OffsiteErrorKind = (typeof OFFSITE_ERROR_KINDS)[number];

const transientKinds: readonly OffsiteErrorKind[] = ['timeout', 'unreachable', 'serverError'];

/** Safe to log: it contains no secret, and has no `cause` that could contain one. */
export class OffsiteError extends Error {
  override readonly name = 'OffsiteError';

  constructor(
    readonly kind: OffsiteErrorKind,
    /** What failed, and where. */
    message: string,
    /** The likely cause and its remedy. */
    readonly likelyCause: string,
    /** Whether the same request might succeed a few seconds later. */
    readonly retryable: boolean = transientKinds.includes(kind),
    /** The HTTP status with which a proxy refused the connection. */
    readonly proxyStatus?: number,
  ) {
    super(message);
  }
}

/** Compares the name, because each bundle has its own copy of the class. */
export function isOffsiteError(error: unknown): error is OffsiteError {
  return error instanceof Error && error.name === 'OffsiteError';
}
