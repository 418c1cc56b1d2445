import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { memberSpecs } from '../../../../cluster/specs/specs.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { topologyFromSpecs } from '../../../../store/topology/from-specs.js';
import { nodeAddressesOf } from '../../../../store/topology/node-addresses.js';
import { parseTopology } from '../../../../store/topology/read.js';
import { clusterRecordOf } from '../../../../testing/bootstrap-scenarios.js';
import { threeNodeTopology } from '../../../../testing/topologies.js';
import { adoptionInProgress, clusterRecordFromSpecs } from './record-from-specs.js';

const parse = (text: string) => parseTopology(text, 'c.yaml', () => '').topology;

function specsOf(text: string, fields: Partial<ClusterRecord>) {
  const topology = parse(text);
  const nodeAddresses = nodeAddressesOf(topology);
  const pins = { certificateSha256: 'a'.repeat(64), publicKeySha256: 'b'.repeat(64) };
  const certificates = new Map(nodeAddresses.map(({ name }) => [name, pins]));
  return memberSpecs(
    { topology, nodeAddresses, certificates, record: { ...clusterRecordOf(nodeAddresses, true), ...fields } },
    9,
  );
}

/** Also asserts that the refreshed state yields the agents' specs. */
function refreshed(stale: string, current: string, fields: Partial<ClusterRecord> = {}) {
  const specs = specsOf(current, fields);
  const newest = specs[0]!;
  const text = topologyFromSpecs(stale, parse(stale), newest, specs);
  const record = clusterRecordFromSpecs({
    stored: undefined,
    topology: parse(text),
    newest,
    specs,
    unidentified: [],
    hasData: true,
    now: '2026-01-01T00:00:00.000Z',
  });
  expect(specsOf(text, record)).toEqual(specs);
  return { text, record };
}

test.each([
  ['shared ports', `${threeNodeTopology}etcd: { clientPort: 3379, peerPort: 3380 }\nagent: { port: 3400 }`],
  [
    'http on a second port',
    `${threeNodeTopology}etcd: { clientPort: 2389, plaintext: { listenClient: [address, 127.0.0.1], clientPort: 2379, advertise: [http], peers: true } }`,
  ],
  [
    'http on all interfaces',
    `${threeNodeTopology}etcd: { plaintext: { listenClient: [0.0.0.0], advertise: [http] } }`,
  ],
  ['a WAL directory', threeNodeTopology.replace('10.0.0.11', '10.0.0.11, walDir: /mnt/wal')],
  ['one node', threeNodeTopology.replace('10.0.0.11', '10.0.1.11, peerPort: 3380, dataDir: /srv/etcd')],
  ['IPv6 addresses', threeNodeTopology.replace(/10\.0\.0\.(\d+)/g, '"fd00::$1"')],
  ['listeners', `${threeNodeTopology}etcd: { listenClient: [127.0.0.1, "::1"] }`],
  ['a wildcard listener', `${threeNodeTopology}etcd: { listenClient: [0.0.0.0] }`],
  ['settings', `${threeNodeTopology}etcd: { electionTimeout: 5000, options: { ETCD_MAX_TXN_OPS: 256 } }`],
  ['policies', `${threeNodeTopology}healing: { mode: watch, hang: 90s }\nsnapshots: { every: 6h }`],
  ['the node list', threeNodeTopology.replace(/.*n1.*\n/, '')],
])('refreshing a stale topology from the agents picks up a change to %s, and its reversal', (_, other) => {
  expect(refreshed(`# kept\n${threeNodeTopology}`, other).text).toMatch(/^# kept.*n0\.example/s);
  expect(refreshed(other, threeNodeTopology).record.rollout).toBeUndefined();
  expect(refreshed(other, other).text).toBe(other);
});

test('a refresh records the settings of an unfinished apply as in progress, not in the topology, even if most nodes have them', () => {
  const settings = { heartbeatInterval: 500, electionTimeout: 5_000 };
  const rollout = ['n0', 'n1'].map((node) => ({ node, settings }));
  expect(refreshed(threeNodeTopology, threeNodeTopology, { rollout })).toMatchObject({
    text: threeNodeTopology,
    record: { rollout },
  });
});

const stored = {
  bootstrapId: 'b',
  adoption: { stage: 'taking', taken: ['n0'], endpoints: [] },
} as unknown as ClusterRecord;
const spec = (mode: string, ...names: string[]) =>
  ({
    cluster: { bootstrapId: 'b' },
    healing: { mode },
    agents: names.map((name) => ({ name })),
  }) as MemberSpec;

test('refreshing a stale state directory picks up the adoption progress made from another copy of it', () => {
  expect(adoptionInProgress(stored, spec('watch', 'n0', 'n1'), ['taken', 'taken', 'none'])).toMatchObject({
    stage: 'taking',
    taken: ['n0', 'n1'],
  });
  const all = spec('heal', 'n0', 'n1', 'n2');
  expect(adoptionInProgress(stored, all, ['taken', 'taken', 'taken'])?.stage).toBe('taken');
  expect(adoptionInProgress(stored, all, ['finished', 'finished', 'taken'])).toBeUndefined();
});

test('refreshing a state directory is refused if it predates an adoption that is still unfinished', () => {
  expect(() => adoptionInProgress(undefined, spec('watch', 'n0'), ['taken', 'none'])).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ exit: 'refused' }) }),
  );
});

test.each([
  ['follows an upgrade', '3.4.0', undefined],
  ['keeps a version that has yet to be installed', '3.9.0', { version: '3.9.0', sha256: 'a'.repeat(64) }],
])('a refreshed etcd.install %s', (_, version, kept) => {
  const stale = `${threeNodeTopology}etcd: { install: { from: release, version: ${version}, sha256: ${'a'.repeat(64)} } }`;
  const { text, record } = refreshed(stale, threeNodeTopology);
  expect(parse(text).etcd.install).toEqual({ from: 'release', ...(kept ?? { version: record.etcdVersion }) });
});
