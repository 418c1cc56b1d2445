/**
 * Defines PkiError, which this package throws for all errors caused by a caller or operator. Callers can switch on
 * `code`. The message says what is wrong, where, and the likely cause. It never contains a private key.
 */

/** A single validation problem. `path` is a field name or a JSON path such as `$.names[0].C`. */
export interface PkiProblem {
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
  /** The individual validation errors. Empty unless several fields were validated together. */
  readonly problems: readonly PkiProblem[];
  /** PKI errors are never retryable, because the same input always fails the same way. */
  readonly retryable = false;

  constructor(
    code: PkiErrorCode,
    message: string,
    more: { problems?: readonly PkiProblem[]; cause?: unknown } = {},
  ) {
    super(message, more.cause === undefined ? undefined : { cause: more.cause });
    this.name = 'PkiError';
    this.code = code;
    this.problems = more.problems ?? [];
  }
}

/** Throws a single PkiError that lists all of `problems`. Does nothing if the list is empty. */
export function throwIfProblems(code: PkiErrorCode, what: string, problems: readonly PkiProblem[]): void {
  if (problems.length === 0) return;
  const lines = problems.map((problem) => `${problem.path}: ${problem.message}`);
  const message = lines.length === 1 ? `${what}: ${lines[0]}` : `${what}:\n  ${lines.join('\n  ')}`;
  throw new PkiError(code, message, { problems });
}
