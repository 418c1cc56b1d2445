/**
 * Decides which requests the `ui` server answers. The server is reachable by every local user, and by any website that
 * is open in the operator's browser.
 */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

export type UiAccessDecision =
  | { readonly kind: 'refuse'; readonly status: 401 | 403 | 405; readonly why: string }
  /** Redirect to `location`, which removes the token from the address bar. */
  | { readonly kind: 'signIn'; readonly location: string; readonly cookie: string }
  | { readonly kind: 'serve'; readonly file: string };

/** Long enough to set up an SSH tunnel, and short enough that a link in a log or scrollback is useless. */
export const signInTokenTtlMs = 15 * 60_000;

/** Accepts any port, because `ssh -L` can forward from a different one. DNS rebinding cannot produce these names. */
const loopbackHost = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/i;
const cookieName = 'etcd-agent-ui';

export class UiAccessControl {
  /**
   * Browsers send a cookie to every port of a host. A random path keeps them from sending this one to other local
   * servers, and keeps two `ui` processes from overwriting each other's cookie.
   */
  private readonly base = `/${randomBytes(8).toString('hex')}/`;
  private readonly session = randomBytes(32).toString('hex');
  private token: { readonly value: string; readonly expiresAtMs: number } | undefined;

  constructor(private readonly nowMs = Date.now) {}

  /** Returns the path and query of a link that works once. It replaces any unused link, and fits in 80 columns. */
  newLink(): string {
    this.token = { value: randomBytes(16).toString('hex'), expiresAtMs: this.nowMs() + signInTokenTtlMs };
    return `${this.base}?token=${this.token.value}`;
  }

  decide({
    method,
    url = '',
    headers,
  }: Pick<IncomingMessage, 'method' | 'url' | 'headers'>): UiAccessDecision {
    const { host = '', origin = `http://${host}`, 'sec-fetch-site': site = 'none', cookie = '' } = headers;
    if (!loopbackHost.test(host)) return refuse(403, 'This server answers only to 127.0.0.1 and localhost.');
    if (origin !== `http://${host}` || (site !== 'none' && site !== 'same-origin'))
      return refuse(403, 'Requests from other sites are refused. Paste the link into the address bar.');
    if (method !== 'GET') return refuse(405, 'This server is read-only.');

    const [path = '', query] = url.split('?');
    if (!isSame(path.slice(0, this.base.length), this.base)) return signInFirst;
    const token = new URLSearchParams(query).get('token');
    const hasSession = cookie.split(/; */).some((each) => isSame(each, `${cookieName}=${this.session}`));
    if (token === null)
      return hasSession ? { kind: 'serve', file: path.slice(this.base.length) || 'index.html' } : signInFirst;
    // A browser that is already signed in can open its used link again.
    if (!this.redeem(token) && !hasSession) return signInFirst;
    const attributes = `Path=${this.base}; HttpOnly; SameSite=Strict`;
    return { kind: 'signIn', location: this.base, cookie: `${cookieName}=${this.session}; ${attributes}` };
  }

  private redeem(value: string): boolean {
    const { token } = this;
    if (token === undefined || this.nowMs() > token.expiresAtMs || !isSame(value, token.value)) return false;
    this.token = undefined;
    return true;
  }
}

const signInFirst = refuse(
  401,
  'This link is incomplete, has expired or has already been used.\nFor a new link, press Enter in the terminal where the ui command is running.',
);

function refuse(status: 401 | 403 | 405, why: string): UiAccessDecision {
  return { kind: 'refuse', status, why };
}

function isSame(given: string, secret: string): boolean {
  const a = Buffer.from(given);
  const b = Buffer.from(secret);
  return a.length === b.length && timingSafeEqual(a, b);
}
