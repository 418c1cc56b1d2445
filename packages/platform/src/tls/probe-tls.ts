/** Probes a TLS port to diagnose a failed connection, or to find out whether it requires a client certificate. */

import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { connect } from 'node:tls';

/** Probe timeout. It can be short because the probe runs only against a server that has just responded. */
const probeMsMax = 1_000;

interface Handshake {
  /** The server's certificate as PEM, whether or not it is trusted. */
  readonly certificate: string | undefined;
  /** The error message if either side rejected the other's certificate. Not set for network errors. */
  readonly error: string | undefined;
}

/**
 * Performs a TLS handshake, then waits briefly for an alert. In TLS 1.3, the server's rejection of a client certificate
 * arrives after the handshake. Sends no data, because a write could cause a connection reset that hides the alert.
 */
export function probeTls(
  host: string,
  port: number,
  credentials: { readonly ca: string; readonly cert: string; readonly key: string },
): Promise<Handshake> {
  return new Promise((resolve) => {
    const socket = connect({
      host,
      port,
      ...credentials,
      rejectUnauthorized: false,
      ALPNProtocols: ['h2', 'http/1.1'],
    });
    let certificate: string | undefined;
    const finish = (error?: string) => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ certificate, error });
    };
    const timer = setTimeout(finish, probeMsMax);
    socket.on('secureConnect', () => {
      certificate = socket.getPeerX509Certificate()?.toString();
      if (!socket.authorized) finish(`the server certificate was rejected (${socket.authorizationError})`);
    });
    socket.on('error', ({ code, reason }: { code?: string; reason?: string }) =>
      finish(code?.startsWith('ERR_SSL_') && code.includes('ALERT') ? (reason ?? code) : undefined),
    );
    socket.on('data', () => finish());
    // A disconnect without a TLS alert suggests a revoked certificate, because etcd checks the revocation list after
    // the handshake.
    socket.on('end', () =>
      finish(
        certificate && 'the connection was closed after the handshake; the client certificate may be revoked',
      ),
    );
    socket.on('close', () => finish());
  });
}

export async function handshakeError(
  endpoint: string,
  credentials: Parameters<typeof probeTls>[2],
): Promise<string | undefined> {
  const { hostname, port } = new URL(endpoint);
  return (await probeTls(hostname.replace(/^\[|\]$/g, ''), Number(port || 443), credentials)).error;
}

export interface AnonymousTlsProbe {
  /** The server's certificate as PEM. It is not verified. */
  readonly certificate: string | undefined;
  readonly clientCertificate: 'required' | 'notRequired' | 'unknown';
}

/**
 * Finds out which certificate a TLS port presents, and whether it serves a client that has no certificate.
 *
 * Sends `GET /version` without credentials. Never rejects.
 */
export function probeAnonymousTls(host: string, port: number, timeoutMs: number): Promise<AnonymousTlsProbe> {
  return new Promise((resolve) => {
    const socket = connect({
      host,
      port,
      rejectUnauthorized: false,
      ...(isIP(host) === 0 ? { servername: host } : {}),
    });
    let certificate: string | undefined;
    const finish = (clientCertificate: AnonymousTlsProbe['clientCertificate']) => {
      clearTimeout(timer);
      resolve({ certificate, clientCertificate });
      socket.destroy();
    };
    const timer = setTimeout(finish, timeoutMs, 'unknown');
    const keepCertificate = () => {
      const raw: Buffer | undefined = socket.getPeerCertificate()?.raw;
      if (raw !== undefined) certificate ??= new X509Certificate(raw).toString();
    };
    // A TLS 1.2 server that requires a client certificate aborts the handshake, and Node.js then discards the server's
    // certificate. `keylog` is the only event between the arrival of that certificate and the abort.
    socket.on('keylog', keepCertificate);
    socket.on('secureConnect', () => {
      keepCertificate();
      socket.write('GET /version HTTP/1.0\r\n\r\n');
    });
    socket.on('data', () => finish('notRequired'));
    // A connection reset can hide the alert, so any disconnect after the server's certificate counts as a rejection.
    for (const event of ['error', 'close'])
      socket.on(event, () => finish(certificate === undefined ? 'unknown' : 'required'));
  });
}
