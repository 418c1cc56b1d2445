/** A temporary TLS server that presents several chains in turn to a client that keeps reconnecting. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import type { TlsIdentity } from './handshake.js';

export interface Presentation {
  readonly port: number;
  /** For each chain, whether the client accepted it. Stays pending until the client has judged all of them. */
  readonly accepted: Promise<boolean[]>;
  close(): void;
}

/** Rejects if it cannot listen on `address`. */
export async function presentChains(
  address: string,
  identities: readonly TlsIdentity[],
): Promise<Presentation> {
  const servers = identities.map(({ cert, key }) => createTlsServer({ cert, key }));
  const verdicts = servers.map(
    (server) =>
      new Promise<boolean>((resolve) => {
        server.on('secureConnection', (socket) => {
          socket.destroy();
          resolve(true);
        });
        // A timeout or a connection reset is inconclusive.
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
