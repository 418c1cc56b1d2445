/** Tests sizes, durations, option names and cipher suites in the topology, and that the JSON schema agrees. */
import { Ajv2020 } from 'ajv/dist/2020.js';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import type { Failure } from '../../../base/failure.js';
import { diffTopologies } from '../changes/differences.js';
import { preserveRetentionNotation } from '../changes/edit.js';
import { parseTopology } from '../read.js';
import { topologyTemplate } from '../template.js';
import { topologyJsonSchema, topologySchema } from './schema.js';

const fitsJsonSchema = new Ajv2020({ keywords: ['range'], allowUnionTypes: true }).compile(
  topologyJsonSchema(),
);
const base = { name: 'c', nodes: [{ name: 'a', address: '10.0.0.1' }], snapshots: { every: '1h' } };

function fileWith(path: string, value: unknown): object {
  const [section, key] = path.split('.') as [string, string];
  const others = { snapshots: base.snapshots, etcd: { autoCompactionMode: 'periodic' } }[section];
  return { ...base, [section]: { ...others, [key]: value } };
}

const read = (file: object) => parseTopology(stringify(file), 'c.yaml', () => '');

function problemsOf(file: object): string {
  try {
    read(file);
    return '';
  } catch (error) {
    return (error as Failure).parts.where!.join('\n');
  }
}

it.each<[string, unknown, unknown]>([
  ['etcd.quotaBackendBytes', '8GiB', 2 ** 33],
  ['etcd.quotaBackendBytes', '8Gi', 2 ** 33],
  ['etcd.quotaBackendBytes', '512 MiB', 2 ** 29],
  ['etcd.quotaBackendBytes', '8GB', 8e9],
  ['etcd.quotaBackendBytes', '8gb', 8e9],
  ['etcd.quotaBackendBytes', 8192, 8192],
  ['etcd.quotaBackendBytes', '8192', 8192],
  ['etcd.maxRequestBytes', '1.5MiB', 1_572_864],
  ['healing.quarantineBytesMax', '1TiB', 2 ** 40],
  ['snapshots.minFreeBytes', '500MB', 5e8],
  ['etcd.heartbeatInterval', '250ms', 250],
  ['etcd.heartbeatInterval', '250', 250],
  ['etcd.electionTimeout', '2.5s', 2500],
  ['etcd.autoCompactionRetention', '7d', '168h'],
  ['etcd.autoCompactionRetention', '1h30m', '90m'],
  // Earlier releases put these spellings into the member specs unchanged.
  ['etcd.autoCompactionRetention', '60m', '60m'],
  ['etcd.autoCompactionRetention', 8, '8'],
  ['healing.orphan', '1h30m', '1h30m'],
  ['pki.expiry', '365d', '8760h'],
  ['pki.caExpiry', '3153600000s', '3153600000s'],
  [
    'etcd.options',
    { 'max-txn-ops': 256, '--log-level': 'warn' },
    { ETCD_MAX_TXN_OPS: '256', ETCD_LOG_LEVEL: 'warn' },
  ],
  ['etcd.options', { ETCD_FEATURE_GATES: ['A=true', 'B=false'] }, { ETCD_FEATURE_GATES: 'A=true,B=false' }],
])('the topology setting %s: %j is read as %j', (path, written, value) => {
  expect(read(fileWith(path, written)).topology).toHaveProperty(path, value);
  expect(fitsJsonSchema(fileWith(path, written))).toBe(true);
});

it.each<[string, unknown, string]>([
  ['etcd.quotaBackendBytes', '8G', '8GiB'],
  ['etcd.quotaBackendBytes', '1,5GiB', '8GiB'],
  ['etcd.quotaBackendBytes', '8s', '8GiB'],
  ['etcd.quotaBackendBytes', 1.5, '8GiB'],
  ['etcd.quotaBackendBytes', 2 ** 40, '16GiB'],
  ['etcd.maxRequestBytes', '10m', '10MiB'],
  ['etcd.heartbeatInterval', '1MiB', '250ms'],
  ['etcd.heartbeatInterval', 1, '250ms'],
  ['etcd.heartbeatInterval', null, '250ms'],
  ['etcd.autoCompactionRetention', '1w', '7d'],
  ['healing.hang', 10, '10s'],
  ['snapshots.every', '1h30', '6h'],
  ['snapshots.every', undefined, 'required'],
  ['pki.expiry', '1y', '365d'],
  ['pki.expiry', '6M', '365d'],
  ['pki.expiry', 365, '365d'],
  ['etcd.options', { maxTxnOps: 1 }, 'max-txn-ops'],
  ['etcd.options', { MAX_TXN_OPS: 1 }, 'ETCD_MAX_TXN_OPS'],
  ['etcd.options', { 'cipher-suites': [] }, 'cipher-suites'],
  ['etcd.options', { 'force-new-cluster': true }, 'force-new-cluster'],
  ['etcd.options', { '--peer-auto-tls': true }, '--peer-auto-tls'],
  ['etcd.options', { ETCD_DATA_DIR: '/x' }, 'ETCD_DATA_DIR'],
  ['etcd.options', { 'wal-dir': '/x' }, 'etcd.walDir'],
  ['etcd.options', { 'quota-backend-bytes': 1 }, 'etcd.quotaBackendBytes'],
])('the topology setting %s: %j is rejected with a message that mentions %s', (path, written, example) => {
  expect(problemsOf(fileWith(path, written))).toContain(example);
  expect(fitsJsonSchema(fileWith(path, written))).toBe(false);
});

it.each<[string, unknown]>([
  ['etcd.quotaBackendBytes', '17GiB'],
  ['etcd.heartbeatInterval', '250s'],
  ['pki.caExpiry', '0h'],
  ['etcd.options', { 'max-txn-ops': 1, ETCD_MAX_TXN_OPS: 1 }],
])(
  'the topology setting %s: %j is rejected, although a JSON schema cannot express the rule',
  (path, written) => {
    expect(problemsOf(fileWith(path, written))).toContain(path);
  },
);

it('the JSON schema accepts the template and agrees with the parser on random spellings', async () => {
  expect(fitsJsonSchema(parse(topologyTemplate))).toBe(true);
  const units = ['', 'ms', 's', 'm', 'h', 'd', 'M', 'G', 'Ki', 'MiB', 'kb', 'B', 'i', 'y', 'm5s', 'm5', 's '];
  const parts = [['', '', '-'], ['1', '20', '1.5', '1,5', '2.0', '.5', ''], ['', ' '], units];
  const spelling = fc.tuple(...parts.map((each) => fc.constantFrom(...each))).map((each) => each.join(''));
  const paths = fc.constantFrom(
    ...['etcd.maxRequestBytes', 'etcd.electionTimeout', 'etcd.autoCompactionRetention'],
    ...['healing.quarantine', 'snapshots.minFreeBytes', 'pki.expiry'],
  );
  await fc.assert(
    fc.property(paths, spelling, (path, text) => {
      const issues = topologySchema.safeParse(fileWith(path, text)).error?.issues ?? [];
      const isWellFormed = issues.every(({ message }) => /out of range|not between/.test(message));
      expect(fitsJsonSchema(fileWith(path, text))).toBe(isWellFormed);
    }),
    { numRuns: 500 },
  );
});

it.each<[string, unknown, unknown, unknown]>([
  ['etcd.quotaBackendBytes', 2 ** 33, '8GiB', '8GB'],
  ['etcd.electionTimeout', 3000, '3s', '4s'],
  ['etcd.autoCompactionRetention', '1440m', '1d', '2d'],
  ['etcd.autoCompactionRetention', 24, '1d', '24m'],
  ['etcd.options', { ETCD_MAX_TXN_OPS: 256 }, { 'max-txn-ops': '256' }, { 'max-txn-ops': 257 }],
  ['healing.orphan', '90m', '1h30m', '1h'],
  ['snapshots.every', '24h', '1d', '2d'],
  ['pki.expiry', '525600m', '365d', '366d'],
])(
  'for the setting %s stored as %j, the equivalent %j is not a change, but %j is',
  (path, stored, same, other) => {
    const before = read(fileWith(path, stored)).topology;
    const edited = (value: unknown) => preserveRetentionNotation(before, read(fileWith(path, value)));
    expect(diffTopologies(before, edited(same).topology)).toEqual([]);
    expect(read(parse(edited(same).sources.get('cluster.yaml')!)).topology.etcd).toEqual(before.etcd);
    expect(diffTopologies(before, edited(other).topology)).not.toEqual([]);
  },
);

describe('cipher suites', () => {
  const rsa = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256';
  const ecdsa = 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256';
  const chacha = 'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305';
  const withSuites = (suites: unknown, more = {}) =>
    fileWith('etcd.options', { 'cipher-suites': suites, ...more });

  it.each([[[rsa, chacha]], [`${rsa},${chacha}`], [`${rsa}, ${chacha}`]])('%j is accepted', (suites) => {
    expect(read(withSuites(suites)).topology.etcd.options).toEqual({
      ETCD_CIPHER_SUITES: `${rsa},${chacha}`,
    });
  });

  it.each<[string, object, string]>([
    ['ECDSA suites for the default RSA keys', withSuites(ecdsa), rsa],
    ['RSA suites for ECDSA keys', { ...withSuites(rsa), pki: { key: { algo: 'ecdsa', size: 256 } } }, ecdsa],
    ['an OpenSSL name', withSuites([rsa, 'ECDHE-RSA-AES128-GCM-SHA256']), 'ECDHE-RSA'],
    ['an empty value', withSuites(''), rsa],
    ['a suite that HTTP/2 prohibits', withSuites([rsa, 'TLS_RSA_WITH_AES_128_CBC_SHA']), 'CBC_SHA'],
    ['a list without the suite that HTTP/2 requires', withSuites(chacha), rsa],
    ['only TLS 1.3 suites', withSuites('TLS_AES_128_GCM_SHA256'), 'tls-min-version'],
    ['suites with TLS 1.3 as the minimum', withSuites(rsa, { 'tls-min-version': 'TLS1.3' }), 'TLS1.3'],
  ])('rejects %s', (_, file, shown) => expect(problemsOf(file)).toContain(shown));
});

it('CIS options that equal our settings are accepted, and change nothing', () => {
  const cis = {
    'client-cert-auth': true,
    '--peer-client-cert-auth': 'true',
    ETCD_AUTO_TLS: false,
    'peer-auto-tls': false,
  };
  expect(fitsJsonSchema(fileWith('etcd.options', cis))).toBe(true);
  expect(read(fileWith('etcd.options', cis)).topology).toStrictEqual(
    read(fileWith('etcd.clientPort', 2379)).topology,
  );
  expect(read(fileWith('etcd.options', { ...cis, metrics: 'basic' })).topology).toStrictEqual(
    read(fileWith('etcd.options', { metrics: 'basic' })).topology,
  );
});
