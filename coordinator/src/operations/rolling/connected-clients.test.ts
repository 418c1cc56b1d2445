/** Tests how applications connected to a member are detected and reported. */
import { expect, it } from 'vitest';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { applicationConnections, connectedClientNotes, nonAgentConnections } from './connected-clients.js';

const nodes = nodeAddresses(3);
const [first, second] = nodes.map(({ address }) => address);

it('one connection from an agent that did not respond is not an application, but others from its host are', () => {
  const clients = [
    { address: '10.9.0.1', connections: 2 },
    { address: first!, connections: 1 },
    { address: second!, connections: 1 },
  ];
  expect(applicationConnections(clients, nodes)).toEqual([{ address: '10.9.0.1', connections: 2 }]);
  expect(applicationConnections([{ address: second!, connections: 5 }], nodes)).toEqual([
    { address: second, connections: 4 },
  ]);
});

it('an agent with several connections is not listed as an application, but a client on its host is', () => {
  const local = { address: first!, port: 2379 };
  const socket = (port: number) => ({ address: second!, port });
  const sample = (incoming: number[], own: number[]) =>
    new Map([
      [
        'n0',
        { incoming: incoming.map((port) => ({ local, remote: socket(port), isShared: false })), own: [] },
      ],
      ['n1', { incoming: [], own: own.map(socket) }],
    ]);
  expect(nonAgentConnections('n0', [sample([1, 2], [1]), sample([1, 2, 3], [1, 2])])).toEqual([]);
  expect(nonAgentConnections('n0', [sample([1, 2, 4], [1, 2]), sample([1, 2, 4], [1])])).toEqual([
    { address: second, connections: 1 },
  ]);
});

it('the suggested client endpoints list only the remaining members', () => {
  expect(connectedClientNotes([{ node: 'n0', address: '10.9.0.1', connections: 1 }], nodes.slice(1))).toEqual(
    [
      '10.9.0.1 is connected to n0 (1 connection)',
      'endpoints for kube-apiserver: --etcd-servers=https://10.0.0.11:2379,https://10.0.0.12:2379',
      'endpoints for Patroni: hosts: 10.0.0.11:2379,10.0.0.12:2379',
    ],
  );
});
