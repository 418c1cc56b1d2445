/** A bare TLS handshake that explains a failed connection. It sends no application data. */
import { connect } from 'node:tls';

/** The peer has just answered, so it responds within a few round trips. */
const probeMsMax = 1_000;

interface Handshake {
  /** The server's certificate as PEM, whether or not it is trusted. */
  readonly certificate: string | undefined;
  /** Why either side rejected the other. Undefined for network errors. */
  readonly error: string | undefined;
}

/** With TLS 1.3, a server rejects a client after the handshake. A client that is already writing may see a reset instead of the alert. */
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
    // etcd checks its revocation list after the handshake, and disconnects without an alert.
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
