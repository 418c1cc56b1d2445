/**
 * Password authentication for members that do not take the user from the client certificate. A login requires quorum,
 * a raft entry and a bcrypt comparison, so a client logs in only after etcd has denied a call, and all clients in the
 * process share one token per endpoint.
 */
import { EtcdError } from './admin.js';
import { toEtcdError } from './etcd3-errors.js';

export interface Login {
  readonly name: string;
  /** A function, so that logging or serializing a Login cannot reveal the password. */
  readonly password: () => string;
}

/** Parses etcdctl's `name:password` format. Returns undefined if the text is missing or malformed. */
export function parseLogin(text: string | undefined): Login | undefined {
  const [, name, password] = /^([\w-]{1,64}):([!-~]{16,72})\n?$/.exec(text ?? '') ?? [];
  return name === undefined ? undefined : { name, password: () => password! };
}

export function formatLogin({ name, password }: Login): string {
  return `${name}:${password()}\n`;
}

/** How long a rejected password is not sent again. Without this pause, every poll would cost a bcrypt comparison. */
const rejectionMs = 2_000;

interface Grant {
  token?: string | undefined;
  rejectedAtMs?: number | undefined;
}

/** Keyed by user name, then by endpoint. */
const grants = new Map<string, Map<string, Grant>>();

/**
 * Discards all tokens. Call this after a restore: a token contains a raft index, and a member that has not reached that
 * index blocks the request instead of rejecting the token.
 */
export function clearAuthTokens(): void {
  for (const byEndpoint of grants.values())
    for (const grant of byEndpoint.values()) grant.token = grant.rejectedAtMs = undefined;
}

/** Adds a token to the calls of one client. */
export interface Authorizer {
  /** Repeats `send` once if it needs a new token. That is safe for writes too, because a denied call has no effect. */
  call<T>(send: (token: string | undefined) => Promise<T>): Promise<T>;
}

/**
 * Logs in with a password that the operator supplied. Unlike {@link LoginSession}, it shares no token and reports a
 * rejected password, so a successful call proves that the password is valid or not needed.
 */
export function operatorSession(endpoint: string, authenticate: () => Promise<string>): Authorizer {
  let token: string | undefined;
  return {
    call: (send) =>
      send(token).catch(async (error: unknown) => {
        const { kind, reason } = toEtcdError(endpoint, error);
        if (kind !== 'permissionDenied' && !staleToken.test(reason)) throw error;
        token = await authenticate().catch((failure: unknown) => {
          if (!/authentication is not enabled/.test(String(failure))) throw failure;
          return undefined;
        });
        return send(token);
      }),
  };
}

/** Logs in as the etcd user of the agents and the coordinator. */
export class LoginSession implements Authorizer {
  readonly #members: Map<string, Grant>;
  readonly #grant: Grant;
  #pending: Promise<void> | undefined;

  /** @param authenticate sends an Authenticate request to the given member and returns the token. */
  constructor(
    private readonly endpoint: string,
    private readonly user: string,
    private readonly authenticate: (endpoint: string) => Promise<string>,
  ) {
    this.#members = grants.getOrInsert(user, new Map());
    this.#grant = this.#members.getOrInsert(endpoint, {});
  }

  async call<T>(send: (token: string | undefined) => Promise<T>): Promise<T> {
    const { token } = this.#grant;
    try {
      return await send(token);
    } catch (error) {
      const failure = toEtcdError(this.endpoint, error);
      // The token may predate a restore. Keep it until it is replaced, because it cannot be replaced without quorum.
      if (failure.kind === 'deadline' && token !== undefined) this.logIn().catch(() => {});
      if (!(token === undefined ? failure.kind === 'permissionDenied' : staleToken.test(failure.reason)))
        throw error;
    }
    if (this.#grant.token === token) await this.logIn();
    const renewed = this.#grant.token;
    // If the password was rejected, the member may still accept the certificate.
    return send(renewed).catch((error: unknown) => {
      if (renewed !== undefined || toEtcdError(this.endpoint, error).kind !== 'permissionDenied') throw error;
      // Use etcd's wording, by which callers recognize a member that has quorum but denies access.
      const reason = `etcdserver: permission denied: the password of user ${this.user} was rejected`;
      throw new EtcdError('permissionDenied', this.endpoint, reason, error);
    });
  }

  private logIn(): Promise<void> {
    this.#pending ??= this.renew().finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  private async renew(): Promise<void> {
    const grant = this.#grant;
    if (performance.now() - (grant.rejectedAtMs ?? -Infinity) < rejectionMs) return;
    try {
      grant.token = await this.requestToken();
    } catch (error) {
      if (!/authentication (failed|is not enabled)/.test(String(error))) throw error;
      grant.token = undefined;
      if (/authentication failed/.test(String(error))) grant.rejectedAtMs = performance.now();
    }
  }

  /** A learner does not serve logins, but it accepts the tokens that the voters issue. */
  private async requestToken(): Promise<string> {
    try {
      return await this.authenticate(this.endpoint);
    } catch (error) {
      if (toEtcdError(this.endpoint, error).kind !== 'learner') throw error;
      for (const other of [...this.#members.keys()].filter((each) => each !== this.endpoint)) {
        const token = await this.authenticate(other).catch(() => undefined);
        if (token !== undefined) return token;
      }
      throw error;
    }
  }
}

/** The token has expired, the member has restarted, or users or roles have changed since a JWT was issued. */
const staleToken = /invalid auth token|user name is empty|revision (of auth store|in header) is old/;
