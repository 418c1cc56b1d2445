/** Retypes every key and value of the schema as people write them, and expects the result of the standard spelling. */

import { readStrictYaml } from '@etcd-agent/strict-yaml';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import type { Failure } from '../../base/failure.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import { withNodeAddress } from './changes/address-moves.js';
import { addNodesToYaml, removeNodesFromYaml, withQuota } from './changes/edit.js';
import { parseTopology } from './read.js';
import { topologyJsonSchema, topologySchema } from './schema/schema.js';
import { topologyDocument, topologySpellings } from './schema/spellings.js';

interface JsonSchema {
  readonly type?: string;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
}
type Path = readonly (string | number)[];

const plaintext = { listenClient: ['address'], clientPort: 2389, advertise: ['http'], peers: true };
const hostKeys = {
  clientPort: 2379,
  peerPort: 2380,
  dataDir: '/data',
  walDir: '/wal',
  listenClient: ['::1'],
};
const durations = 'watch evidence hang hangUptime stopped removed orphan replace hold joinStall quarantine';

/** Sets every key. The CAs are described by `ownCa`, because a CA takes only one of its three keys at a time. */
const complete = (ownCa: object) => ({
  name: '007',
  nodes: [
    {
      ...{ name: '1', address: 'fd00::1', peerAddress: 'fd00::2', dns: ['a.example', 'b.example'] },
      ...{ ips: ['10.0.0.1', '10.0.0.2'], agentPort: 2400, plaintext, ...hostKeys },
    },
    { name: 'b', address: '10.0.0.3', plaintext: false },
  ],
  authentication: true,
  agent: { port: 2400 },
  etcd: {
    ...{ ...hostKeys, plaintext, heartbeatInterval: '250ms', electionTimeout: '3s', snapshotCount: 100_000 },
    ...{ quotaBackendBytes: '8GiB', maxRequestBytes: 1_048_576, clientCertificates: 'require' },
    ...{ autoCompactionMode: 'periodic', autoCompactionRetention: '8h', options: {} },
    install: { from: 'file', file: 'etcd.tar.gz', sha256: 'ab'.repeat(32) },
  },
  healing: {
    ...{
      mode: 'watch',
      repairsPerDayMax: 3,
      quarantineBytesMax: '1GiB',
      slowThreshold: '250ms',
      moveSlowLeader: false,
    },
    ...Object.fromEntries(durations.split(' ').map((key) => [key, '5m'])),
  },
  snapshots: {
    ...{ every: '6h', keep: 8, maxAge: '30d', dir: '/backups', minFreeBytes: '1GiB', continuous: true },
    s3: {
      ...{
        endpoint: 'https://s3.example',
        bucket: '2026',
        prefix: '01',
        region: 'r',
        addressing: 'path',
        keep: 3,
      },
      ...{ caFile: '/ca', proxy: 'http://proxy:3128', credentialsFile: '/s3', stateCredentialsFile: '/s3' },
      recipients: ['age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'],
    },
  },
  maintenance: {
    ...{ minReclaimableBytes: '100MiB', minReclaimablePercent: 50, emergencyRetention: 1_000 },
    window: { days: ['sat', 'sun'], from: '22:00', to: '04:00', timeZone: 'UTC' },
  },
  webhook: {
    ...{ urlFile: '/url', authorizationFile: '/token', caFile: '/ca', proxy: 'http://proxy:3128' },
    ...{ proxyAuthFile: '/auth', delay: '5m' },
  },
  pki: {
    ...{ key: { algo: 'ecdsa', size: 256 }, names: [{ C: 'NO', ST: 's', L: 'l', O: '42', OU: 'u' }] },
    ...{ expiry: '365d', caExpiry: '3650d', defaultHosts: ['nodeName', 'localhost'] },
    ...{ etcdCa: { cert: 'ca.pem', ...ownCa }, peerCa: { cert: 'ca.pem', ...ownCa } },
    adopted: { keepCertificates: true, trustClientCa: false, trustPeerCa: true },
    ...{ caCsr: 'a.json', csr: 'b.json', config: 'c.json', profile: 'p' },
  },
});
const withFile = [{ key: '/key' }, { signer: ['sign'] }, { requests: '/requests' }].map(complete);
const release = { from: 'release', version: '3.6.18', mirror: 'https://mirror.example/etcd' };
const samples = [...withFile, { ...withFile[0]!, etcd: { ...withFile[0]!.etcd, install: release } }];

/** Lists each key of the schema, and whether it takes a fixed word. List items have the index 0. */
function keysOf(schema: JsonSchema, path: Path = []): { path: Path; isWord: boolean }[] {
  return [
    ...(path.length === 0
      ? []
      : [{ path, isWord: schema.enum !== undefined || typeof schema.const === 'string' }]),
    ...Object.entries(schema.properties ?? {}).flatMap(([key, each]) => keysOf(each, [...path, key])),
    ...(schema.items === undefined ? [] : keysOf(schema.items, [...path, 0])),
    ...[...(schema.anyOf ?? []), ...(schema.oneOf ?? [])].flatMap((each) => keysOf(each, path)),
  ];
}
const keys = keysOf(topologyJsonSchema());
const paths = [...new Map(keys.map(({ path }) => [path.join('.'), path]))];

const valueAt = (value: unknown, path: Path) =>
  path.reduce((part, key) => (part as Record<string | number, unknown> | undefined)?.[key], value);

const unitWords: Readonly<Record<string, readonly string[]>> = {
  ms: ['MS', ' milliseconds'],
  s: ['S', 'sec', ' seconds'],
  m: ['min', ' Minutes'],
  h: ['H', 'hr', ' hours'],
  d: ['D', ' days'],
  GiB: [' gib', 'Gi'],
  MiB: [' MIB', 'Mi'],
};

/** Returns YAML spellings of a value. */
function retyped(value: unknown, isWord: boolean): string[] {
  if (typeof value === 'number') return [`"${value}"`, `" ${value}"`, `"${value.toLocaleString('en-US')}"`];
  if (typeof value === 'boolean') return value ? ['"true"', 'Yes', 'on'] : ['"False"', 'no', 'OFF'];
  if (Array.isArray(value) && value.length > 1 && typeof value[0] === 'object') return [];
  if (Array.isArray(value))
    return value.length === 1
      ? [JSON.stringify(value[0])]
      : [`"${value.join(', ')}"`, `"${value.join(' ')}"`];
  if (typeof value !== 'string') return [];
  const [, amount, unit = ''] = /^(\d+)([a-z]+)$/i.exec(value) ?? [];
  return [
    ...(isWord || value.length === 64 ? [value.toUpperCase(), `" ${value} "`, `“${value}”`] : []),
    ...(unitWords[unit] ?? []).map((word) => amount + word),
    ...(value.startsWith('/') ? [`${value}/`] : []),
    ...(/^[\da-f]*::/.test(value) ? [`"[${value}]"`] : []),
    ...(/^\d+$/.test(value) ? [value] : []),
  ];
}

/** Writes the sample with another spelling of the key or the value at `path`. */
function written(sample: object, path: Path, change: { key: string } | { value: string }): string {
  const copy = JSON.parse(JSON.stringify(sample));
  const parent = valueAt(copy, path.slice(0, -1)) as Record<string, unknown>;
  const key = path.at(-1)!;
  if ('value' in change) parent[key] = 'PLACEHOLDER';
  else {
    const value = parent[key];
    delete parent[key];
    parent[change.key] = value;
  }
  return stringify(copy).replace('PLACEHOLDER', 'value' in change ? change.value : '');
}

/** Also checks that the stored text is valid without respelling, as earlier releases require. */
function read(text: string): unknown {
  const reading = readStrictYaml(text, topologySchema, 'c.yaml', { spellings: topologySpellings });
  if (reading.kind === 'problems') return reading.problems;
  expect(topologySchema.parse(parse(reading.text))).toEqual(reading.value);
  return reading.value;
}

test.each(paths)(
  'the topology key %s is read the same in uppercase, in kebab-case and with equivalent forms of its value',
  (name, path) => {
    const sample = samples.find((each) => valueAt(each, path) !== undefined);
    expect(sample, `add ${name} to the sample`).toBeDefined();
    const key = path.at(-1)!;
    const isWord = keys.some((each) => each.isWord && each.path.join('.') === name);
    const names =
      typeof key === 'number' ? [] : [key.toUpperCase(), key.replace(/(?<=.)[A-Z]/g, '-$&').toLowerCase()];
    const changes = [
      ...names.map((each) => ({ key: each })),
      ...retyped(valueAt(sample, path), isWord).map((value) => ({ value })),
    ];
    const expected = topologySchema.parse(sample);
    for (const change of changes)
      expect(read(written(sample!, path, change)), JSON.stringify(change)).toEqual(expected);
  },
);

test.each([
  ['maintenance.window.days', ['[Sat, sunday]', 'Saturday, Sunday']],
  ['maintenance.window.from', ['22:00', '22:00:00', '10pm', '10:00 PM']],
  ['maintenance.window.to', ['4:00', '4 am']],
  ['maintenance.minReclaimablePercent', ['50%', '"50 %"']],
  ['maintenance.emergencyRetention', ['1_000', '1,000']],
])('the topology setting %s accepts the equivalent forms %j', (name, values) => {
  for (const value of values)
    expect(read(written(samples[0]!, name.split('.'), { value }))).toEqual(topologySchema.parse(samples[0]));
});

test.each([
  ['maintenance.window.days', '[sat, sunny]'],
  ['maintenance.window.to', '4'],
  ['maintenance.window.to', '13 pm'],
  ['maintenance.emergencyRetention', '50%'],
  ['maintenance.emergencyRetention', '1,5'],
  ['maintenance', ''],
  ['etcd.dataDir', ''],
  ['pki.expiry', '6M'],
  ['pki.etcdCa.signer', 'sign --profile etcd'],
])('the topology setting %s: %j is ambiguous or wrong, and is rejected', (name, value) => {
  expect(read(written(samples[1]!, name.split('.'), { value }))).toMatchObject([
    { path: expect.stringContaining(name) },
  ]);
});

const topologyOf = (text: string) => parseTopology(text, 'c.yaml', () => '');

test('a section whose entries are all commented out has its defaults', () => {
  const text = `${threeNodeTopology}agent:\n  # port: 1\netcd:\n  options:\n`;
  expect(topologyOf(text).topology).toEqual(topologyOf(threeNodeTopology).topology);
});

test('errors report the right line numbers in a topology whose keys and values were normalized', () => {
  const problems = (text: string) => {
    try {
      return topologyOf(threeNodeTopology + text);
    } catch (error) {
      return (error as Failure).parts.where;
    }
  };
  expect(problems('Etcd:\n  data_dir: /a/\n  dataDir: /b\n  client-port: "70000"\n')).toEqual([
    'c.yaml:8: etcd.data_dir is not a known key',
    'c.yaml:10: etcd.clientPort must be at most 65535, not 70000',
  ]);
});

test.each(['\r', '\r\n'])(
  'a stored topology with %j line endings and nonstandard spellings is edited like its normalized form',
  (end) => {
    const clean = `# Production\n${threeNodeTopology}etcd:\n  clientPort: 2379 # for clients\n`;
    const typed = clean.replace('nodes:', 'Nodes:').replace('2379', '"2379"').replaceAll('\n', end);
    const { topology, sources } = topologyOf(typed);
    const [node] = topology.nodes.map(({ name }) => name) as [string];
    const edits = (text: string) => [
      topologyDocument(text).toJS(),
      withQuota(topology, text, 2 ** 30).text,
      removeNodesFromYaml(topology, [node], text),
      addNodesToYaml(topology, [node], text),
      withNodeAddress(text, topology, topology, node),
    ];
    expect(edits(typed)).toEqual(edits(clean));
    expect(sources.get('cluster.yaml')).toBe(String(topologyDocument(clean)));
  },
);
