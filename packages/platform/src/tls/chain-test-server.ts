/**
 * A temporary TLS server for testing which certificate chains a client accepts. Each time the client reconnects, the
 * server presents the next chain in the list.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import type { TlsIdentity } from './handshake.js';

export interface ChainTestServer {
  readonly port: number;
  /** Whether the client accepted each chain. Resolves once every chain has been either accepted or rejected. */
  readonly accepted: Promise<boolean[]>;
  close(): void;
}

/** Starts a TLS server that cycles through `identities`, one per connection. Rejects if it cannot listen on `address`. */
export async function startChainTestServer(
  address: string,
  identities: readonly TlsIdentity[],
): Promise<ChainTestServer> {
  const servers = identities.map(({ cert, key }) => createTlsServer({ cert, key }));
  const verdicts = servers.map(
    (server) =>
      new Promise<boolean>((resolve) => {
        server.on('secureConnection', (socket) => {
          socket.destroy();
          resolve(true);
        });
        // Count only a TLS alert as a rejection. A timeout or a connection reset says nothing about the certificate.
        server.on('tlsClientError', ({ message }) => /alert/i.test(message) && resolve(false));
      }),
  );
  const sockets: Socket[] = [];
  const listener = createServer((socket) => {
    sockets.push(socket);
    servers[sockets.length % servers.length]!.emit('connection', socket);
  });
  await once(listener.listen(0, address), 'listening');
  return {
    port: (listener.address() as AddressInfo).port,
    accepted: Promise.all(verdicts),
    close() {
      listener.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
