/** Tests detecting address changes between two topologies and applying a single change to the YAML. */
import { expect, it } from 'vitest';
import { nodeAddressesOf } from '../node-addresses.js';
import { parseTopology } from '../read.js';
import {
  addressMovesOf,
  changesCertificates,
  moveAddressConflicts,
  moveAffectsEtcd,
  withNodeAddress,
  withOldAndNewAddresses,
} from './address-moves.js';

const before = `name: c1
nodes:
  - { name: a, address: 10.0.0.1 }   # the first
  - { name: b, address: 10.0.0.2, dns: [b.example.org] }
`;
const read = (text: string) => parseTopology(text, 'cluster.yaml', () => '').topology;
const addresses = (text: string) => nodeAddressesOf(read(text));
const moved = (text: string) => addressMovesOf(addresses(before), addresses(text));

it("a new address changes etcd's URLs and certificates, a new DNS name only the certificates, and a new agent port neither", () => {
  const changes = (text: string) =>
    moved(text).map((move) => [move.after.name, moveAffectsEtcd(move), changesCertificates(move)]);
  expect(changes(before.replace('10.0.0.1', '10.0.0.9'))).toEqual([['a', true, true]]);
  expect(changes(before.replace('b.example', 'db.example'))).toEqual([['b', false, true]]);
  expect(changes(`${before}agent: { port: 2500 }\n`)).toEqual([
    ['a', false, false],
    ['b', false, false],
  ]);
  expect(changes(`${before}etcd: { clientPort: 4001 }\n`)).toEqual([
    ['a', true, false],
    ['b', true, false],
  ]);
  expect(changes(before)).toEqual([]);
});

it('nodes cannot swap addresses, but can move to an unused one', () => {
  const swapped = before.replace('10.0.0.1', 'x').replace('10.0.0.2', '10.0.0.1').replace('x', '10.0.0.2');
  expect(moveAddressConflicts(addresses(before), moved(swapped))).toEqual([
    'a would move to an address and port that b currently uses',
    'b would move to an address and port that a currently uses',
  ]);
  expect(moveAddressConflicts(addresses(before), moved(before.replace('10.0.0.1', '10.0.0.9')))).toEqual([]);
});

it('a certificate covers the old and new addresses while a node moves', () => {
  const [move] = moved(before.replace('10.0.0.2, dns: [b.example.org]', '10.0.0.8, dns: [db.example.org]'));
  expect(withOldAndNewAddresses(move!)).toMatchObject({
    address: '10.0.0.8',
    ips: ['10.0.0.2'],
    dns: ['db.example.org', 'b.example.org'],
  });
});

it.each([
  ['one address', before.replace('10.0.0.1', '10.0.0.9')],
  ['the client port of all nodes', `${before}etcd: { clientPort: 4001, listenClient: ["127.0.0.1"] }\n`],
  ['certificate names', before.replace(', dns: [b.example.org]', ', ips: [10.1.0.2]')],
])('the stored topology file is updated one node at a time for a change of %s', (_what, after) => {
  const names = ['a', 'b'];
  let text = before;
  for (const [at, name] of names.entries()) {
    text = withNodeAddress(text, read(before), read(after), name);
    const done = names.slice(0, at + 1);
    expect(addresses(text)).toEqual(
      addresses(before).map((node, index) => (done.includes(node.name) ? addresses(after)[index] : node)),
    );
  }
  expect(text).toContain('# the first');
});
