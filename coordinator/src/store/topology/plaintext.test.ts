import { etcdSettingsSchema } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { etcdSettingsOf } from '../../cluster/specs/plan/tuning.js';
import { addressMovesOf, moveAffectsEtcd, withNodeAddress } from './changes/address-moves.js';
import { nodeAddressesOf } from './node-addresses.js';
import { parseTopology } from './read.js';
import { etcdTuningOf } from './schema/etcd-settings.js';

const textOf = (etcd: string, address = '10.0.0.1') =>
  `name: c\nnodes: [{ name: a, address: ${address} }, { name: b, address: 10.0.0.2 }]\netcd: { ${etcd} }\n`;
const parse = (text: string) => parseTopology(text, 'c.yaml', () => '').topology;

function urlsOf(text: string): string[] {
  const topology = parse(text);
  const settings = etcdSettingsOf(etcdTuningOf(topology), nodeAddressesOf(topology)[0]!);
  etcdSettingsSchema.parse({ ...settings, version: '3.5.30' });
  return [settings.listenClientURLs, settings.advertiseClientURLs, settings.listenPeerURLs].map(String);
}

it.each([
  [
    'plaintext: { listenClient: [127.0.0.1] }',
    ['https://10.0.0.1:2379,http://127.0.0.1:2379', 'https://10.0.0.1:2379', 'https://10.0.0.1:2380'],
  ],
  [
    'plaintext: { listenClient: [0.0.0.0], advertise: [http, "http://localhost:2379"], peers: true }',
    [
      'https://0.0.0.0:2379,http://0.0.0.0:2379',
      'http://10.0.0.1:2379,http://localhost:2379',
      'http://10.0.0.1:2380',
    ],
  ],
  [
    'clientPort: 2389, plaintext: { listenClient: [address], clientPort: 2379, advertise: [http, https] }',
    [
      'https://10.0.0.1:2389,http://10.0.0.1:2379',
      'http://10.0.0.1:2379,https://10.0.0.1:2389',
      'https://10.0.0.1:2380',
    ],
  ],
  ['plaintext: { peers: true }', ['https://10.0.0.1:2379', 'https://10.0.0.1:2379', 'http://10.0.0.1:2380']],
])('derives the listen, advertise and peer URLs from the etcd settings %s', (etcd, expected) => {
  expect(urlsOf(textOf(etcd))).toEqual(expected);
});

it('a node with a DNS name serves https only on its listenClient addresses if http uses the same port on loopback', () => {
  const text = textOf('plaintext: { listenClient: [127.0.0.1] }', 'a.example, listenClient: [10.0.0.1]');
  expect(urlsOf(text)[0]).toBe('https://10.0.0.1:2379,http://127.0.0.1:2379');
});

it.each([
  'plaintext: { advertise: [http] }',
  'plaintext: { listenClient: [localhost] }',
  'plaintext: { listenClient: [address], clientPort: 2380 }',
  'plaintext: { listenClient: [address], advertise: ["http://a:99999"] }',
  'plaintext: { listenClient: [127.0.0.1], advertise: [http] }',
  'listenClient: [0.0.0.0], plaintext: { listenClient: [127.0.0.1] }',
])('rejects the invalid http settings %s', (etcd) => {
  expect(() => parse(textOf(etcd))).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ exit: 'usage' }) }),
  );
});

it('turning off http is written to the stored topology one node at a time', () => {
  const text = textOf('plaintext: { listenClient: [address], peers: true }');
  const before = parse(text);
  const after = parse(textOf(''));
  expect(addressMovesOf(nodeAddressesOf(before), nodeAddressesOf(after)).map(moveAffectsEtcd)).toEqual([
    true,
    true,
  ]);
  expect(nodeAddressesOf(parse(withNodeAddress(text, before, after, 'a')))).toEqual([
    nodeAddressesOf(after)[0],
    nodeAddressesOf(before)[1],
  ]);
});
