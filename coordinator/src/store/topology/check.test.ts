import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { withNodeAddress } from './changes/address-moves.js';
import { checkTopology, walDirConflicts } from './check.js';
import { nodeAddressesOf } from './node-addresses.js';
import type { Topology } from './read.js';
import { topologySchema } from './schema/schema.js';

const file = (etcd: object, a: object = {}, b: object = {}) => ({
  name: 'c',
  etcd: { dataDir: '/data/etcd', ...etcd },
  nodes: [
    { name: 'a', address: '10.0.0.1', ...a },
    { name: 'b', address: '10.0.0.2', ...b },
  ],
});
const sameHost = { address: '10.0.0.1', dataDir: '/b' };

test.each([
  [file({ walDir: '/data/etcd-wal' }), []],
  [file({ walDir: '/data/etcd' }), ['etcd.walDir']],
  [file({ walDir: '/data' }), ['etcd.walDir']],
  [file({}, { walDir: '/data/etcd/wal' }), ['nodes.0.walDir']],
  [file({ walDir: '/wal' }, {}, sameHost), ['etcd.walDir']],
  [file({}, { walDir: '/b/wal' }, sameHost), ['nodes.0.walDir']],
  [file({ walDir: '/wal' }, {}, { ...sameHost, walDir: '/wal/b' }), []],
])('a walDir that conflicts with another directory on its host is detected (case %#)', (topology, paths) => {
  expect(walDirConflicts(topologySchema.parse(topology)).map(({ path }) => path.join('.'))).toEqual(paths);
});

test('removing etcd.walDir is rolled out to one node at a time', () => {
  const before = file({ walDir: '/wal' });
  const [from, to] = [before, file({})].map((each) => topologySchema.parse(each) as Topology);
  const text = withNodeAddress(stringify(before), from!, to!, 'a');
  expect(nodeAddressesOf(topologySchema.parse(parse(text))).map(({ walDir }) => walDir)).toEqual([
    undefined,
    '/wal',
  ]);
});

test.each([
  ['/data/etcd/member/backups', ['warning']],
  ['/data/etcd/members', []],
])('snapshots.dir %s has the findings %j', (dir, expected) => {
  const findings = checkTopology(topologySchema.parse({ ...file({}), snapshots: { every: '1h', dir } }));
  expect(findings.filter(({ path }) => path[0] === 'snapshots').map(({ severity }) => severity)).toEqual(
    expected,
  );
});
