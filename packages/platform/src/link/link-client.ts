/**
 * The WebSocket client for connecting to agents. Every failure is reported as a DialError that says what went wrong: a
 * DNS, TCP or TLS error, or a rejection by the server.
 */
import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import { WebSocket } from 'ws';
import {
  createLinkChannel,
  type LinkChannel,
  type LinkLimits,
  leafCertificate,
  receiveLimits,
} from './link-channel.js';

export interface DialOptions {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly subprotocol: string;
  /** The client certificate and key, in PEM format. */
  readonly certificate: string;
  readonly key: string;
  /**
   * How to authenticate the server.
   * - `ca`: the server's certificate must chain to this PEM-encoded CA, and the `accept` callback must approve the
   *   DER-encoded leaf. If `mayBeExpired` is set, the chain is not verified, so `accept` must pin the public key.
   * - `nobody`: accept any server. Use this only for enrolment, which has its own authentication.
   */
  readonly trust:
    | {
        readonly kind: 'ca';
        readonly ca: string;
        readonly mayBeExpired?: boolean;
        readonly accept: (leaf: Buffer) => string | undefined;
      }
    | { readonly kind: 'nobody' };
  readonly limits: LinkLimits;
}

/**
 * The stage at which a connection attempt failed. `refused` means that the server returned an HTTP error and a reason.
 * `stalled` means that the host accepted the TCP connection but the handshake timed out; `timeout` that it did not.
 */
export type DialStage = 'resolve' | 'connect' | 'tls' | 'identity' | 'refused' | 'timeout' | 'stalled';

export class DialError extends Error {
  override readonly name = 'DialError';
  constructor(
    readonly stage: DialStage,
    message: string,
    /** The HTTP status. Set only if the stage is `refused`. */
    readonly status?: number,
    /** The system error code, such as ECONNREFUSED. */
    readonly code?: string,
    /** Clock skew: server time minus local time. Set only if `stage` is `refused`. */
    readonly offsetMs?: number,
  ) {
    super(message);
  }
}

export interface DialledChannel extends LinkChannel {
  /**
   * Clock skew: remote time minus local time, with one-second resolution. Undefined if the response has no valid Date
   * header.
   */
  readonly offsetMs: number | undefined;
}

/** Opens a connection and upgrades it to a WebSocket. Rejects with a DialError on failure. */
export function dialLink(options: DialOptions): Promise<DialledChannel> {
  const { limits, trust } = options;
  const host = options.host.includes(':') ? `[${options.host}]` : options.host;
  return new Promise((resolve, reject) => {
    let isAccepted = false;
    const ws = new WebSocket(`wss://${host}:${options.port}${options.path}`, options.subprotocol, {
      ...receiveLimits(limits),
      followRedirects: false,
      finishRequest: (request) => {
        request.once('socket', (tcp) =>
          tcp.once('connect', () => {
            isAccepted = true;
          }),
        );
        request.end();
      },
      ...{ secureContext: secureContextFor(options) },
      rejectUnauthorized: trust.kind === 'ca' && trust.mayBeExpired !== true,
      // Skip host name verification. Instead, `accept` identifies the server by its URI SAN (see below). The cast is
      // needed because the typings for `ws` require a boolean return value, but Node.js expects undefined.
      checkServerIdentity: (() => undefined) as never,
    });
    let socket: TLSSocket | undefined;
    let offsetMs: number | undefined;
    // Use one timer for the whole handshake. The built-in request timeout restarts once the TCP connection is
    // established, so it would take twice as long to give up on a frozen server.
    const timer = setTimeout(() => {
      fail(
        new DialError(
          isAccepted ? 'stalled' : 'timeout',
          `the handshake timed out after ${limits.handshakeMsMax} ms`,
        ),
      );
    }, limits.handshakeMsMax);
    const fail = (error: DialError) => {
      clearTimeout(timer);
      reject(error);
      ws.terminate();
    };
    ws.on('upgrade', (response) => {
      socket = response.socket as TLSSocket;
      offsetMs = offsetOf(response.headers.date);
    });
    ws.on('unexpected-response', (_request, response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => {
        if (chunks.length < 4) chunks.push(chunk);
      });
      response.on('end', () => {
        const reason = Buffer.concat(chunks).toString('utf8').trim().slice(0, 500);
        const { statusCode, headers } = response;
        const why = reason || `HTTP status ${statusCode}`;
        fail(new DialError('refused', why, statusCode, undefined, offsetOf(headers.date)));
      });
    });
    ws.on('error', (error: NodeJS.ErrnoException) => fail(asDialError(error)));
    ws.on('open', () => {
      if (socket === undefined) return fail(new DialError('connect', 'the connection has no TLS socket'));
      if (trust.kind === 'ca') {
        const leaf = leafCertificate(socket);
        if (leaf === undefined) return fail(new DialError('connect', 'the peer closed the connection'));
        const rejection = trust.accept(leaf);
        if (rejection !== undefined) return fail(new DialError('identity', rejection));
      }
      clearTimeout(timer);
      resolve(Object.assign(createLinkChannel(ws, socket, limits), { offsetMs }));
    });
  });
}

/** Callers dial several agents with the same credentials, and OpenSSL takes milliseconds to load them. */
let cached: { readonly pem: string; readonly context: SecureContext } | undefined;

function secureContextFor({ certificate: cert, key, trust }: DialOptions): SecureContext {
  const trusted = trust.kind === 'ca' ? { ca: trust.ca } : {};
  const pem = JSON.stringify([cert, key, trusted]);
  if (cached?.pem !== pem)
    cached = { pem, context: createSecureContext({ minVersion: 'TLSv1.3', cert, key, ...trusted }) };
  return cached.context;
}

function offsetOf(date: string | undefined): number | undefined {
  const at = Date.parse(date ?? '');
  return Number.isNaN(at) ? undefined : at - Date.now();
}

function asDialError(error: NodeJS.ErrnoException): DialError {
  const code = error.code ?? '';
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN')
    return new DialError('resolve', error.message, undefined, code);
  if (/^(ECONN|EHOST|ENET|EPIPE|ETIMEDOUT|EADDR)/.test(code)) {
    return new DialError('connect', error.message, undefined, code);
  }
  return new DialError('tls', error.message, undefined, code);
}
