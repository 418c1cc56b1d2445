import { expect, it } from 'vitest';
import { incomingConnections } from './client-connections.js';

const etcdUid = 998;

/** Both sockets of a local connection to port 2379. */
function pair(address: string, port: number, uid: number) {
  const server = { address, port: 2379 };
  const client = { address, port };
  return [
    { local: server, remote: client, uid: etcdUid, inode: `server${port}` },
    { local: client, remote: server, uid, inode: `client${port}` },
  ];
}

it.each([
  ['inode', new Set(['client1'])],
  ['user', undefined],
])(
  "lists a local http client of etcd, but omits etcd's connection to itself, recognized by the socket's %s",
  (_, ofEtcd) => {
    const sockets = [
      ...pair('127.0.0.1', 1, etcdUid),
      ...pair('127.0.0.1', 2, 1000),
      ...pair('10.0.0.1', 3, 1000),
    ];
    expect(
      incomingConnections(['https://10.0.0.1:2379', 'http://127.0.0.1:2379'], sockets, ofEtcd),
    ).toMatchObject([{ remote: { port: 2 }, isShared: false }]);
  },
);
