import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { StoredIdentity } from '../../host/state/store.js';
import { probeConnectivity } from './probe.js';

it('if a busy agent accepts a connection but its handshake stalls, the probe reports a second attempt', async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => {});
    if (sockets.push(socket) > 1) socket.end('not TLS');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const endpoint = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };

  const [result] = await probeConnectivity({} as StoredIdentity, 'nonce', [
    { node: 'etcd1', door: 'agent', endpoint },
  ]);

  expect(sockets).toHaveLength(2);
  expect(result?.outcome).toMatchObject({ kind: 'failed', why: expect.stringMatching(/^tls: /) });
});
