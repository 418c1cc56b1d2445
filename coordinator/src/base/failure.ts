/** Defines the user-facing error type and the stable exit codes. */

/** Process exit codes, as documented in docs/reference/commands.md. Never change the meaning of an existing code. */
export const exitCodes = {
  ok: 0,
  failed: 1,
  usage: 2,
  degraded: 3,
  noQuorum: 4,
  unreachable: 5,
  refused: 6,
  identity: 7,
  pending: 8,
  interrupted: 130,
} as const;
export type ExitCodeName = keyof typeof exitCodes;

/** The parts of an error message: what failed, where, the likely cause and the next step. */
export interface FailureDetails {
  readonly exit: ExitCodeName;
  readonly what: string;
  /** One entry per affected file, line or host. */
  readonly where?: readonly string[];
  readonly cause?: string;
  /** Commands or manual steps to try next, one per line. */
  readonly next?: string;
}

/** The next step for a failure, and its likely cause unless the caller supplies that. */
export interface Remedy {
  readonly cause?: string;
  readonly next: string;
}

/** An error with an exit code. The top-level handler prints it once. */
export class Failure extends Error {
  override readonly name = 'Failure';
  constructor(
    readonly parts: FailureDetails,
    options?: ErrorOptions,
  ) {
    super(parts.what, options);
  }

  get exitCode(): number {
    return exitCodes[this.parts.exit];
  }
}
