/**
 * The error class that this package uses for every failure that a caller or operator can cause. Callers can switch on
 * `code`. The message states the problem, its location and the likely cause, and never contains a private key.
 */

/** A single validation problem. `path` is a field name or a JSON path such as `$.names[0].C`. */
export interface Problem {
  readonly path: string;
  readonly message: string;
}

/**
 * Error codes:
 * - `badSubject`, `badHost`, `badUri`, `badUsage`, `badExpiry`, `badKeyRequest`: a cfssl-style input is invalid;
 * - `badJson`: a cfssl JSON file is invalid (see `problems`);
 * - `badKey`, `badCertificate`, `badRequest`: PEM input is unusable;
 * - `keyMismatch`: a key does not match its certificate;
 * - `authorityUnusable`: the CA certificate is expired, not yet valid, or not a CA;
 * - `selfCheckFailed`: a new certificate did not match the request and was discarded; this is a bug in this package.
 */
export type PkiErrorCode =
  | 'badSubject'
  | 'badHost'
  | 'badUri'
  | 'badUsage'
  | 'badExpiry'
  | 'badKeyRequest'
  | 'badJson'
  | 'badKey'
  | 'badCertificate'
  | 'badRequest'
  | 'keyMismatch'
  | 'authorityUnusable'
  | 'selfCheckFailed';

export class PkiError extends Error {
  readonly code: PkiErrorCode;
  /** The individual problems if the error comes from validating several fields at once; otherwise empty. */
  readonly problems: readonly Problem[];
  /** PKI errors are never retryable, because the same input always fails the same way. */
  readonly retryable = false;

  constructor(
    code: PkiErrorCode,
    message: string,
    more: { problems?: readonly Problem[]; cause?: unknown } = {},
  ) {
    super(message, more.cause === undefined ? undefined : { cause: more.cause });
    this.name = 'PkiError';
    this.code = code;
    this.problems = more.problems ?? [];
  }
}

/** Throws a single error that lists all problems, if there are any. */
export function throwProblems(code: PkiErrorCode, what: string, problems: readonly Problem[]): void {
  if (problems.length === 0) return;
  const lines = problems.map((problem) => `${problem.path}: ${problem.message}`);
  const message = lines.length === 1 ? `${what}: ${lines[0]}` : `${what}:\n  ${lines.join('\n  ')}`;
  throw new PkiError(code, message, { problems });
}
