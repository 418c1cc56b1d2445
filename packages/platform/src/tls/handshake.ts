/**
 * Tests certificate chains with real TLS handshakes. Each function returns the reason why a chain was rejected, or
 * undefined if it was accepted.
 */
import { once } from 'node:events';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type Server, type TLSSocket } from 'node:tls';

/** A certificate and its private key in PEM format. `cert` contains the leaf certificate followed by its chain. */
export interface TlsIdentity {
  readonly cert: string;
  readonly key: string;
}

export type TlsRole = 'server' | 'client';

/** Use OpenSSL security level 2, as curl and Python do on current distributions. */
const ciphers = 'DEFAULT:@SECLEVEL=2';
const handshakeMsMax = 30_000;
const anyName = { checkServerIdentity: () => undefined };

/**
 * Tests a server or client certificate chain with a TLS handshake over loopback. The verifying side trusts only `ca`.
 * Returns OpenSSL's error message if the chain is rejected. `both` tests the two roles in one handshake.
 */
export async function opensslHandshakeError(
  { cert, key }: TlsIdentity,
  role: TlsRole | 'both',
  ca: string,
): Promise<string | undefined> {
  const options = { cert, key, ca, ciphers };
  const signal = AbortSignal.timeout(handshakeMsMax);
  let server: Server | undefined;
  let client: TLSSocket | undefined;
  try {
    server = createServer(
      { ...options, requestCert: role !== 'server', rejectUnauthorized: false },
      (socket) => socket.on('error', () => {}).resume(),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    client = connect({
      ...options,
      ...anyName,
      host: '127.0.0.1',
      port,
      rejectUnauthorized: role !== 'client',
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

/**
 * Tests a mutual TLS connection to a server, without host name verification. Returns an error message on failure. Sends
 * a full request, because in TLS 1.3 the client does not learn that its certificate was rejected until after the
 * handshake.
 */
export function mutualTlsRequestError(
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
