import { expect, it } from 'vitest';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { nodeAddresses } from '../../../testing/bootstrap-scenarios.js';
import { patroniOf } from '../../../testing/patroni.js';
import { type EndpointUsers, guardClosingEndpoints, patroniEndpointNotes } from './closing-endpoints.js';

const nodes = nodeAddresses(6);
const oldNodes = nodes.slice(0, 3);
const newNodes = nodes.slice(3);
const withPort = (node: NodeAddress): NodeAddress => {
  const clientURL = node.clientURL.replace(':2379', ':2479');
  return { ...node, clientPort: 2479, clientURL, listenClientURLs: [clientURL] };
};
const noPatroni = { clusters: [], problem: null };
const patroni = (lease: string, hosts: readonly string[] = []) => ({
  clusters: [patroniOf([], { members: [{ name: 'pg0', version: '4.1.6', hosts }] })],
  leases: new Map([['/service/db/members/pg0', lease]]),
  problem: null,
});
const openedUnder = (...olderLeases: string[]) =>
  newNodes.map(({ clientURL: url }) => ({ url, olderLeases }));
const connected = (address: string, ...names: string[]) =>
  names.map((node) => ({ node, address, connections: 1 }));
const usersOf = (users: Partial<EndpointUsers>): EndpointUsers => ({
  serving: oldNodes,
  clients: [],
  patroni: patroni('a'),
  newEndpoints: [],
  ...users,
});

it.each<[string, Partial<EndpointUsers>, NodeAddress[]]>([
  ['every port changes under Patroni', {}, oldNodes.map(withPort)],
  ['all hosts are replaced at once', { serving: nodes, newEndpoints: openedUnder('a') }, newNodes],
  ['the last of several replacements', { serving: nodes.slice(2), newEndpoints: openedUnder('a') }, newNodes],
  [
    'an interruption left the opening unrecorded',
    { serving: nodes, newEndpoints: newNodes.map(({ clientURL: url }) => ({ url })) },
    newNodes,
  ],
  [
    'the only other old member is down',
    { serving: [nodes[0]!, ...newNodes], newEndpoints: openedUnder('a') },
    nodes.slice(1),
  ],
  [
    'kube-apiserver is connected only to the old members',
    { serving: nodes, patroni: noPatroni, clients: connected('10.9.0.1', 'n0', 'n1', 'n2') },
    newNodes,
  ],
])('a change is refused without the override if %s', (_, users, after) => {
  expect(() => guardClosingEndpoints(usersOf(users), after, false)).toThrow('closes every endpoint');
  expect(guardClosingEndpoints(usersOf(users), after, true)).toHaveLength(1);
});

it.each<[string, Partial<EndpointUsers>, NodeAddress[]]>([
  ['nothing uses etcd', { patroni: noPatroni }, oldNodes.map(withPort)],
  ['an old endpoint stays', { serving: nodes, newEndpoints: openedUnder('a') }, nodes.slice(2)],
  [
    'Patroni has restarted',
    { serving: nodes, newEndpoints: openedUnder('a'), patroni: patroni('b') },
    newNodes,
  ],
  ['the removed member is down', { serving: newNodes, newEndpoints: openedUnder('a') }, newNodes],
  ['there is no quorum', { serving: [] }, oldNodes.map(withPort)],
  [
    'the previous endpoints keep a listener',
    {},
    oldNodes.map((node) => ({ ...withPort(node), listenClientURLs: ['https://0.0.0.0:2379'] })),
  ],
  [
    'a client has another connection',
    { patroni: noPatroni, clients: connected('10.9.0.1', 'n0', 'n1') },
    oldNodes.slice(1),
  ],
  [
    "Patroni's one connection is to the removed member",
    { patroni: patroni('a', ['10.9.0.1']), clients: connected('10.9.0.1', 'n0') },
    oldNodes.slice(1),
  ],
  [
    'that Patroni advertises a DNS name',
    { patroni: patroni('a', ['pg0.example']), clients: connected('10.9.0.1', 'n0') },
    oldNodes.slice(1),
  ],
])('a change proceeds if %s', (_, users, after) => {
  expect(guardClosingEndpoints(usersOf(users), after, false)).toEqual([]);
});

it('a failed search for Patroni only warns', () => {
  const users = usersOf({ patroni: { clusters: [], problem: 'etcd timed out' } });
  expect(guardClosingEndpoints(users, oldNodes.slice(1), false).join()).toContain('etcd timed out');
});

it('each replacement prints how to update the file of Patroni, until it has restarted', () => {
  const final = nodes.slice(1, 4);
  expect(patroniEndpointNotes(usersOf({}), final).join('\n')).toMatch(
    /pause --wait db\n.*"hosts: 10.0.0.11:2379,10.0.0.12:2379,10.0.0.13:2379".*systemctl restart patroni\n[\s\S]*resume --wait db$/,
  );
  const restarted = usersOf({ serving: nodes, newEndpoints: openedUnder('a'), patroni: patroni('b') });
  expect(patroniEndpointNotes(restarted, final)).toEqual([]);
});
