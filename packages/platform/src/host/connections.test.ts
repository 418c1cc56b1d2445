/** Tests for reading the kernel's TCP connection table. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { connectionsTo, parseRemoteAddresses } from './connections.js';

it('parses IPv4 and IPv6 addresses and counts only established connections to the port', () => {
  const text = `  sl  local_address rem_address   st
   0: 0100007F:094B 00000000:0000 0A 0
   1: 0100007F:094B 0500000A:D6F2 06 0
   2: 0100007F:094B 0500000A:D6F2 01 0
   3: 0100007F:094C 0600000A:D6F2 01 0
   4: 00000000000000000000000001000000:094B 0000000000000000FFFF00000700000A:D6F3 01 0
   5: 00000000000000000000000001000000:094B B80D0120000000000000000001000000:D6F3 01 0`;
  expect(parseRemoteAddresses(text, 2379)).toEqual(['10.0.0.5', '10.0.0.7', '2001:db8::1']);
});

it.runIf(process.platform === 'linux')(
  'counts real connections to a local port by client address',
  async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const clients = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')];
    onTestFinished(() => {
      for (const client of clients) client.destroy();
      server.close();
    });
    await Promise.all(clients.map((client) => once(client, 'connect')));
    expect(await connectionsTo(port)).toEqual(new Map([['127.0.0.1', 2]]));
  },
);
