/** Diagnoses a failed connection by performing a TLS handshake without sending any application data. */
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
