/**
 * TCP port checks: `probeListen` tests whether a port is free, and `acceptsConnections` tests whether a server is
 * listening. Do not use `probeListen` to wait for a server to start: it briefly binds the port, which could make the
 * server's own bind fail.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

export type ListenProbe =
  | { readonly kind: 'free' }
  /** Another socket is listening on this port, on either this address or the wildcard address. */
  | { readonly kind: 'inUse' }
  /** The address is not assigned to this host. */
  | { readonly kind: 'notLocal' }
  /** Permission denied, for example for a privileged port (below 1024). */
  | { readonly kind: 'denied' }
  | { readonly kind: 'other'; readonly code: string; readonly message: string };

/** Checks whether a port is free by briefly listening on it. `host` is an IP address without brackets. Never rejects. */
export function probeListen(host: string, port: number): Promise<ListenProbe> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(verdict(error)));
    // Drop any connection that arrives during the probe.
    server.on('connection', (socket) => socket.destroy());
    try {
      server.listen({ host, port, exclusive: true }, () => server.close(() => resolve({ kind: 'free' })));
    } catch (error) {
      resolve(verdict(error as NodeJS.ErrnoException));
    }
  });
}

/** True if `host`:`port` accepts a TCP connection within `timeoutMs`. Closes the connection immediately. Never rejects. */
export function acceptsConnections(host: string, port: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: timeoutMs });
    const finish = (accepted: boolean) => {
      socket.destroy();
      resolve(accepted);
    };
    socket.once('connect', () => finish(true));
    socket.once('error', () => finish(false));
    socket.once('timeout', () => finish(false));
  });
}

/**
 * Finds free ports on 127.0.0.1. The ports are not reserved, so the caller should retry with new ones if another
 * process binds one first.
 */
export async function freeLoopbackPorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  try {
    return await Promise.all(
      servers.map(async (server) => {
        await once(server.listen({ host: '127.0.0.1', port: 0, exclusive: true }), 'listening');
        return (server.address() as AddressInfo).port;
      }),
    );
  } finally {
    await Promise.all(servers.map((server) => once(server.close(), 'close')));
  }
}

function verdict(error: NodeJS.ErrnoException): ListenProbe {
  switch (error.code) {
    case 'EADDRINUSE':
      return { kind: 'inUse' };
    case 'EADDRNOTAVAIL':
      return { kind: 'notLocal' };
    case 'EACCES':
    case 'EPERM':
      return { kind: 'denied' };
    default:
      return { kind: 'other', code: error.code ?? 'UNKNOWN', message: error.message };
  }
}
