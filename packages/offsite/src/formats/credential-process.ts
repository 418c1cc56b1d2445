/** Gets short-lived credentials from a program that prints AWS's `credential_process` JSON. No error quotes its output. */
import * as z from 'zod';
import { type Credentials, credentialsSchema } from './credentials.js';
import { OffsiteError } from './offsite-error.js';
import { splitCommandLine } from './split-command-line.js';

const limits = { timeoutMs: 20_000, maxBytes: 64 * 1024 } as const;
/** Also applies to credentials without an expiration, so that rotated keys are picked up. */
const renewalMsMax = 3_600_000;
/** The delay after a failed renewal, while the previous credentials are valid. */
const retryMs = 10_000;
/** A denial usually means a missing permission, which no renewal fixes, so it runs the program at most this often. */
const deniedRetryMs = 60_000;

const outputSchema = z.object({
  Version: z.literal(1),
  AccessKeyId: credentialsSchema.shape.accessKeyId,
  SecretAccessKey: credentialsSchema.shape.secretAccessKey,
  SessionToken: credentialsSchema.shape.accessKeyId.or(z.literal('')).nullish(),
  Expiration: z.iso.datetime({ offset: true }).nullish(),
});

export const credentialRenewalSchema = z.object({
  command: z.string(),
  attemptedMs: z.number(),
  issued: z
    .object({ keys: credentialsSchema, atMs: z.number(), expiresMs: z.number().nullable() })
    .optional(),
  /** Set if the latest run failed. `sinceMs` is the first of the consecutive failures. */
  failure: z.object({ sinceMs: z.number(), message: z.string() }).optional(),
});
export type CredentialRenewal = z.infer<typeof credentialRenewalSchema>;
type Issued = NonNullable<CredentialRenewal['issued']>;

interface ProgramExit {
  readonly kind: 'exited' | 'signalled' | 'timedOut' | 'tooMuchOutput' | 'notStarted';
  readonly code?: number | string;
  readonly stdout: string;
}

export interface CredentialProcessOptions {
  readonly command: string;
  readonly proxyAuth?: string | undefined;
  run(program: string, args: readonly string[], options: typeof limits): Promise<ProgramExit>;
  nowMs(): number;
  /** Shares the credentials with other processes. Its errors are ignored. */
  readonly cache?: {
    read(): Promise<CredentialRenewal | undefined>;
    save(renewal: CredentialRenewal): Promise<void>;
  };
  /** Called if a renewal fails while the previous credentials are still valid. */
  readonly warn?: (message: string) => void;
}

export function credentialProcessError(message: string): OffsiteError {
  const advice = 'Run the whole configured command on that host to see its output, which is never logged.';
  return new OffsiteError('credentialProcessFailed', message, advice);
}

export class CredentialProcess {
  readonly #options: CredentialProcessOptions;
  #renewal: CredentialRenewal | undefined;
  #pending: Promise<CredentialRenewal> | undefined;
  #isRejected = false;
  #denied: Credentials | undefined;

  constructor(options: CredentialProcessOptions) {
    this.#options = options;
  }

  get proxyAuth(): string | undefined {
    return this.#options.proxyAuth;
  }

  /** Renews the credentials after half of their lifetime. @throws {OffsiteError} only if none are valid */
  async current(): Promise<Credentials> {
    this.#pending ??= this.#refresh().finally(() => {
      this.#pending = undefined;
    });
    const { issued, failure } = await this.#pending;
    if (this.#isValid(issued)) return { ...issued.keys, proxyAuth: this.proxyAuth };
    throw credentialProcessError(failure?.message ?? 'the S3 credentials have expired');
  }

  /** Renews before the next request, because the server has rejected the credentials. */
  invalidate(): void {
    this.#isRejected = true;
  }

  /** S3 reports a revoked session as `AccessDenied`. Returns other credentials, or undefined if there are none yet. */
  async replaceDenied(denied: Credentials): Promise<Credentials | undefined> {
    this.#denied = denied;
    const keys = await this.current();
    return isSameSession(keys, denied) ? undefined : keys;
  }

  async #refresh(): Promise<CredentialRenewal> {
    const { cache, command } = this.#options;
    if (this.#renewal !== undefined && !this.#isDue(this.#renewal)) return this.#renewal;
    // The cache only saves runs of the command, so a failure to read or write it must not stop a backup.
    const shared = await cache?.read().catch(() => undefined);
    if (shared?.command === command && shared.attemptedMs >= (this.#renewal?.attemptedMs ?? 0))
      this.#renewal = shared;
    if (this.#renewal !== undefined && !this.#isDue(this.#renewal)) return this.#renewal;
    this.#renewal = await this.#renew(this.#renewal);
    this.#isRejected = false;
    // After a failed run, the denied credentials are still in use, and `retryMs` applies.
    this.#denied = undefined;
    await cache?.save(this.#renewal).catch(() => {});
    return this.#renewal;
  }

  async #renew(previous: CredentialRenewal | undefined): Promise<CredentialRenewal> {
    const { command, run, nowMs, warn } = this.#options;
    const [program = '', ...args] = splitCommandLine(command) ?? [];
    const exit = await run(program, args, limits);
    const attemptedMs = nowMs();
    const result = exitProblem(exit) ?? parseOutput(exit.stdout, attemptedMs);
    if (typeof result !== 'string') return { command, attemptedMs, issued: result };
    const message = `cannot renew the S3 credentials: ${program} ${result}`;
    const { issued, failure } = previous ?? {};
    if (this.#isValid(issued) && failure === undefined) warn?.(message);
    return { command, attemptedMs, issued, failure: { sinceMs: failure?.sinceMs ?? attemptedMs, message } };
  }

  #isDue({ issued, attemptedMs, failure }: CredentialRenewal): boolean {
    const nowMs = this.#options.nowMs();
    if (this.#isRejected || !this.#isValid(issued) || nowMs < attemptedMs) return true;
    if (failure !== undefined) return nowMs - attemptedMs >= retryMs;
    if (isSameSession(issued.keys, this.#denied) && nowMs - attemptedMs >= deniedRetryMs) return true;
    const lifetimeMs = (issued.expiresMs ?? Number.POSITIVE_INFINITY) - issued.atMs;
    return nowMs - issued.atMs >= Math.min(lifetimeMs / 2, renewalMsMax);
  }

  #isValid(issued: Issued | undefined): issued is Issued {
    return issued !== undefined && (issued.expiresMs === null || this.#options.nowMs() < issued.expiresMs);
  }
}

function isSameSession(keys: Credentials, other: Credentials | undefined): boolean {
  return (
    other !== undefined && keys.accessKeyId === other.accessKeyId && keys.sessionToken === other.sessionToken
  );
}

function exitProblem({ kind, code }: ProgramExit): string | undefined {
  switch (kind) {
    case 'exited':
      return code === 0 ? undefined : `exited with code ${code}`;
    case 'signalled':
      return 'was killed';
    case 'timedOut':
      return `did not finish within ${limits.timeoutMs / 1_000} s`;
    case 'tooMuchOutput':
      return `printed more than ${limits.maxBytes / 1024} KiB`;
    case 'notStarted':
      return `cannot be started (${code})`;
  }
}

/** Returns the credentials, or the reason why they are unusable. */
function parseOutput(text: string, atMs: number): Issued | string {
  let document: unknown;
  try {
    document = JSON.parse(text.trim());
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return 'did not print JSON';
  }
  const { data, error } = outputSchema.safeParse(document);
  if (data === undefined) return `printed no valid ${String(error.issues[0]?.path[0] ?? 'JSON object')}`;
  const expiresMs = data.Expiration ? Date.parse(data.Expiration) : null;
  if (expiresMs !== null && expiresMs <= atMs)
    return "printed credentials that have expired by this host's clock";
  const keys = { accessKeyId: data.AccessKeyId, secretAccessKey: data.SecretAccessKey };
  return {
    keys: { ...keys, ...(data.SessionToken && { sessionToken: data.SessionToken }) },
    atMs,
    expiresMs,
  };
}
