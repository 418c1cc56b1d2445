/** Real TLS handshakes, to learn whether a certificate chain is accepted. Each function returns the reason for a rejection, or undefined. */
import { once } from 'node:events';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type Server, type TLSSocket } from 'node:tls';

/** PEM. `cert` is the leaf, followed by its chain. */
export interface TlsIdentity {
  readonly cert: string;
  readonly key: string;
}

export type TlsRole = 'server' | 'client';

/** The default of curl and Python on current distributions. Node 20 alone would accept weaker keys. */
const ciphers = 'DEFAULT:@SECLEVEL=2';
const handshakeMsMax = 30_000;
const anyName = { checkServerIdentity: () => undefined };

/** Presents the chain in this role, over loopback, to OpenSSL with only `ca` trusted. */
export async function opensslRejection(
  { cert, key }: TlsIdentity,
  role: TlsRole,
  ca: string,
): Promise<string | undefined> {
  const options = { cert, key, ca, ciphers };
  const signal = AbortSignal.timeout(handshakeMsMax);
  let server: Server | undefined;
  let client: TLSSocket | undefined;
  try {
    server = createServer(
      { ...options, requestCert: role === 'client', rejectUnauthorized: false },
      (socket) => socket.on('error', () => {}).resume(),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    client = connect({
      ...options,
      ...anyName,
      host: '127.0.0.1',
      port,
      rejectUnauthorized: role === 'server',
    }).on('error', () => {});
    const [[accepted]] = await Promise.all([
      once(server, 'secureConnection', { signal }),
      once(client, 'secureConnect', { signal }),
    ]);
    const { authorized, authorizationError } = accepted as TLSSocket;
    return role === 'server' || authorized
      ? undefined
      : String(authorizationError).toLowerCase().replaceAll('_', ' ');
  } catch (error) {
    return reasonOf(error);
  } finally {
    client?.destroy();
    server?.close();
  }
}

/** Sends a request over a new connection, because a TLS 1.3 server rejects a client certificate only after the handshake. Ignores host names. */
export function requestRejection(
  url: string,
  { cert, key }: TlsIdentity,
  ca: string,
  msMax = handshakeMsMax,
): Promise<string | undefined> {
  return new Promise<undefined>((resolve, reject) => {
    get(url, { cert, key, ca, ...anyName, agent: false, signal: AbortSignal.timeout(msMax) }, (response) => {
      response.on('error', () => {}).resume();
      resolve(undefined);
    }).on('error', reject);
  }).catch(reasonOf);
}

function reasonOf(error: unknown): string {
  const { reason, message } = error as Error & { reason?: string };
  return reason ?? message.trim();
}
