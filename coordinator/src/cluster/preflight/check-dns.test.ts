/** Tests the check of DNS names across hosts. */
import { expect, it } from 'vitest';
import { nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { topologySchema } from '../../store/topology/schema/schema.js';
import { dnsProblems } from './check-dns.js';

const names = ['a', 'b'];
const nodes = nodeAddressesOf(
  topologySchema.parse({ name: 'c', nodes: names.map((name) => ({ name, address: `${name}.test` })) }),
);
const right = { 'a.test': ['10.0.0.1'], 'b.test': ['10.0.0.2'] };

/** Returns the problems if host a resolves names as `onA` says, and host b as `onB` says. */
function problems(onA: object, onB: object, local = [['10.0.0.1'], ['10.0.0.2']]) {
  const hosts = [onA, onB].map((records, at) => ({
    nodeAddress: nodes[at]!,
    report: {
      local: local[at]!,
      lookups: Object.entries({ ...right, ...records }).map(([name, addresses]) => ({
        name,
        addresses,
        ...(addresses.length === 0 ? { error: 'no such name' } : {}),
      })),
    },
  }));
  return dnsProblems(hosts).map(({ node, name, kind }) => `${node} ${name} ${kind}`);
}

it('accepts names that resolve to their hosts, even to different addresses of those hosts', () => {
  expect(problems({}, {})).toEqual([]);
  expect(problems({ 'b.test': ['10.1.0.2'] }, {}, [['10.0.0.1'], ['10.0.0.2', '10.1.0.2']])).toEqual([]);
});

it("reports the host on which a node's DNS name does not resolve, resolves to loopback or resolves to a different address", () => {
  expect(problems({ 'b.test': [] }, {})).toEqual(['a b.test unresolved']);
  expect(problems({ 'a.test': ['127.0.1.1'] }, {})).toEqual(['a a.test loopback']);
  expect(problems({ 'b.test': ['10.0.0.9'] }, {})).toEqual(['a b.test differs']);
});

it('rejects a name that also resolves to another host', () => {
  const shared = { 'a.test': ['10.0.0.1', '10.0.0.2'] };
  expect(problems(shared, shared)).toEqual(['a a.test notLocal', 'b a.test notLocal']);
});

it('mentions NAT if a name resolves to an address that its host does not have', () => {
  const report = { local: ['10.0.0.1'], lookups: [{ name: 'a.test', addresses: ['203.0.113.1'] }] };
  expect(dnsProblems([{ nodeAddress: nodes[0]!, report }])).toMatchObject([
    { kind: 'notLocal', next: expect.stringContaining('behind NAT') },
  ]);
});

it('accepts loopback only if all nodes run on one machine', () => {
  const loopback = { 'a.test': ['127.0.0.1'], 'b.test': ['127.0.0.1'] };
  expect(problems(loopback, loopback, [['10.0.0.1'], ['10.0.0.1']])).toEqual([]);
  expect(problems(loopback, loopback)).toHaveLength(4);
});

it.each([
  [
    'the address that the other host uses',
    ['10.9.0.1', '10.0.0.1'],
    ['10.0.0.1'],
    'this line: 10.0.0.1 a.test',
  ],
  ['its only routable address', ['127.0.0.1', 'fe80::1', 'fd00::1'], [], 'this line: fd00::1 a.test'],
  ['its own address, not a wrong record', ['10.0.0.1'], ['10.0.0.9'], 'this line: 10.0.0.1 a.test'],
  [
    'a placeholder if it has several',
    ['10.9.0.1', '10.0.0.1'],
    [],
    'a line with the address that the other nodes reach: ADDRESS a.test',
  ],
])('the advice for a host that maps its name to loopback has %s', (_, local, onB, line) => {
  const [problem] = dnsProblems([
    { nodeAddress: nodes[0]!, report: { local, lookups: [{ name: 'a.test', addresses: ['127.0.1.1'] }] } },
    {
      nodeAddress: nodes[1]!,
      report: { local: ['10.0.0.2'], lookups: [{ name: 'a.test', addresses: onB }] },
    },
  ]);
  expect(problem?.next).toBe(`on a, remove a.test from the 127.0.1.1 line in /etc/hosts, and add ${line}`);
});
