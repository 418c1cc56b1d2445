/**
 * The WebSocket server for incoming connections to an agent. Uses TLS 1.3 with client certificates. The caller's
 * `admit` callback decides which clients to accept.
 */
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { WebSocketServer } from 'ws';
import {
  createLinkChannel,
  type LinkChannel,
  type LinkLimits,
  leafCertificate,
  receiveLimits,
} from './link-channel.js';

/** The listener's certificate, key and trusted CA, in PEM format. They are always replaced together. */
export interface ServerIdentity {
  readonly certificate: string;
  readonly key: string;
  /** The CA for verifying clients; see `UpgradeRequest.verified`. If undefined, no client passes verification. */
  readonly trustedCa: string | undefined;
}

/** An incoming request that has not been answered yet. */
export interface UpgradeRequest {
  readonly path: string;
  readonly remoteAddress: string;
  /** Whether the client certificate chains to `trustedCa` and is within its validity period. */
  readonly verified: { readonly kind: 'yes' } | { readonly kind: 'no'; readonly why: string };
  /** The client's leaf certificate in DER format. */
  readonly certificate: Buffer | undefined;
}

export type LinkAdmission =
  | { readonly kind: 'admit'; readonly subprotocol: string; readonly serve: (channel: LinkChannel) => void }
  /** Rejects the connection. `reason` is sent to the client and must not contain secrets. */
  | { readonly kind: 'refuse'; readonly status: 401 | 403 | 404 | 429; readonly reason: string };

/** Handles a request that is not a WebSocket upgrade. Returns false to have it rejected with status 426. */
export type RequestHandler = (
  arrival: UpgradeRequest,
  request: IncomingMessage,
  response: ServerResponse,
) => boolean;

/** How long an idle HTTP connection stays open. It exceeds the usual scrape intervals, which saves a handshake each time. */
const keepAliveMs = 130_000;

export interface LinkServer {
  readonly port: number;
  replaceIdentity(identity: ServerIdentity): void;
  /** Closes all connections and stops listening. */
  close(): Promise<void>;
}

export interface ListenOptions {
  /** The address to listen on. `::` means all IPv6 and IPv4 addresses, or only IPv4 on a host without IPv6. */
  readonly host: string;
  readonly port: number;
  readonly identity: ServerIdentity;
  readonly limits: LinkLimits;
  readonly admit: (arrival: UpgradeRequest) => LinkAdmission;
  readonly onRequest?: RequestHandler | undefined;
}

/**
 * Starts the listener. On failure, rejects with the underlying socket error, such as EADDRINUSE, EADDRNOTAVAIL or
 * EACCES.
 */
export async function listenLink(options: ListenOptions): Promise<LinkServer> {
  const { limits } = options;
  const server = createServer({
    ...contextOf(options.identity),
    minVersion: 'TLSv1.3',
    requestCert: true,
    // Reject invalid client certificates during the WebSocket upgrade rather than the TLS handshake, so that the server
    // can send the reason. A rejected client receives no other data.
    rejectUnauthorized: false,
    handshakeTimeout: limits.handshakeMsMax,
    headersTimeout: limits.handshakeMsMax,
    requestTimeout: limits.handshakeMsMax,
    maxHeaderSize: 8 * 1024,
  });
  server.keepAliveTimeout = keepAliveMs;
  server.maxConnections = limits.connectionsMax;
  const sockets = new WebSocketServer({
    noServer: true,
    ...receiveLimits(limits),
    clientTracking: true,
    handleProtocols: (offered, request) => {
      const subprotocol = admitted.get(request);
      return subprotocol !== undefined && offered.has(subprotocol) ? subprotocol : false;
    },
  });
  const admitted = new WeakMap<IncomingMessage, string>();
  sockets.on('headers', (headers) => headers.push(dateHeader()));

  // TLS verifies a client once, against the CA that was trusted when it connected.
  let { trustedCa } = options.identity;
  const verifiedAgainst = new Map<string, { readonly trustedCa: string | undefined }>();
  server.on('connection', (socket: Socket) => {
    const id = connectionId(socket);
    const entry = { trustedCa };
    verifiedAgainst.set(id, entry);
    socket.once('close', () => {
      if (verifiedAgainst.get(id) === entry) verifiedAgainst.delete(id);
    });
  });

  server.on('request', (request, response) => {
    if (
      options.onRequest?.(upgradeRequestOf(request, request.socket as TLSSocket), request, response) === true
    )
      return;
    response.writeHead(426, { connection: 'close' }).end('This port speaks WebSocket only.\n');
  });
  server.on('upgrade', (request, stream, head) => {
    const socket = stream as TLSSocket;
    socket.on('error', () => socket.destroy());
    // `close` misses a connection that is still in its TLS handshake, and would wait for as long as the peer keeps it.
    if (!server.listening) return void socket.destroy();
    if (verifiedAgainst.get(connectionId(socket))?.trustedCa !== trustedCa) return void socket.destroy();
    const admission = options.admit(upgradeRequestOf(request, socket));
    if (admission.kind === 'refuse') {
      refuse(socket, admission.status, admission.reason);
      return;
    }
    if (!offers(request, admission.subprotocol)) {
      refuse(
        socket,
        401,
        `this agent requires protocol ${admission.subprotocol}; check that both sides run the same version`,
      );
      return;
    }
    admitted.set(request, admission.subprotocol);
    sockets.handleUpgrade(request, socket, head, (ws) =>
      admission.serve(createLinkChannel(ws, socket, limits)),
    );
  });

  // For the address `::`, omit the host. Node.js then falls back to 0.0.0.0 if IPv6 is unavailable.
  const host = options.host === '::' ? undefined : options.host;
  await once(server.listen({ host, port: options.port }), 'listening');
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : options.port,
    replaceIdentity: (identity) => {
      server.setSecureContext(contextOf(identity));
      trustedCa = identity.trustedCa;
    },
    close: () =>
      new Promise((resolve) => {
        for (const ws of sockets.clients) ws.terminate();
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** Node.js has no public link from a TLS socket to its TCP socket. */
function connectionId({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}

function contextOf(identity: ServerIdentity) {
  return {
    cert: identity.certificate,
    key: identity.key,
    // If no CA is configured, trust only our own certificate so that no client passes verification. An empty list would
    // make Node trust the public root CAs.
    ca: identity.trustedCa ?? identity.certificate,
    minVersion: 'TLSv1.3' as const,
  };
}

function upgradeRequestOf(request: IncomingMessage, socket: TLSSocket): UpgradeRequest {
  const certificate = leafCertificate(socket);
  return {
    path: request.url ?? '/',
    remoteAddress: socket.remoteAddress ?? '',
    verified: socket.authorized
      ? { kind: 'yes' }
      : { kind: 'no', why: String(socket.authorizationError ?? 'no client certificate') },
    certificate,
  };
}

function offers(request: IncomingMessage, subprotocol: string): boolean {
  const header = request.headers['sec-websocket-protocol'] ?? '';
  return header.split(',').some((name) => name.trim() === subprotocol);
}

/** Builds the HTTP Date header. Clients use this header to detect clock skew, a common cause of certificate errors. */
function dateHeader(): string {
  return `Date: ${new Date().toUTCString()}`;
}

const phrases = {
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  429: 'Too Many Requests',
} as const;

function refuse(socket: Duplex, status: keyof typeof phrases, reason: string): void {
  const body = `${reason}\n`;
  socket.end(
    `HTTP/1.1 ${status} ${phrases[status]}\r\n${dateHeader()}\r\nConnection: close\r\nContent-Type: text/plain; charset=utf-8\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
    // No HTTP timeout applies after an upgrade request, so a client that never closes would keep its connection slot.
    () => socket.destroy(),
  );
}
