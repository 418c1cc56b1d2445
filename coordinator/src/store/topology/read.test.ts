/** Tests that topology errors report the file, line, key and offending value. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { authFixedIn, parseEtcdVersion } from '@etcd-agent/etcd';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Failure } from '../../base/failure.js';
import { formatFailure } from '../../cli/output/format-failure.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import { refuseNewHazards } from './hazards.js';
import { parseTopology, readTopology } from './read.js';
import { topologyTemplate } from './template.js';

const noFiles = (name: string): string => {
  throw new Failure({ exit: 'usage', what: `cannot read ${name}: there is no such file` });
};

function parse(text: string, files: Record<string, string> = {}) {
  return parseTopology(text, 'c.yaml', (name) => files[name] ?? noFiles(name));
}

/** Parses an invalid topology, checks the exit code and returns the reported problems. */
function problems(text: string, files: Record<string, string> = {}): readonly string[] {
  try {
    parse(text, files);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    expect(error.exitCode).toBe(2);
    expect(error.parts.what).toMatch(/^c\.yaml has (a problem|\d+ problems)$/);
    expect(error.parts.next).toMatch(/coordinator template/);
    return error.parts.where!;
  }
  throw new Error('the topology was accepted');
}

const nodes = (...lines: string[]) => `name: c1\nnodes:\n${lines.map((line) => `  - ${line}\n`).join('')}`;

describe('a topology', () => {
  it.each([
    ['an unknown key at the top', `colour: red\n${threeNodeTopology}`, 'c.yaml:1: colour is not a known key'],
    [
      'an unknown key of a node',
      nodes('{ name: a, address: 10.0.0.1, adress: 10.0.0.2 }'),
      'c.yaml:3: nodes[0].adress is not a known key',
    ],
    [
      'an invalid duration',
      `${threeNodeTopology}etcd: { heartbeatInterval: fast }\n`,
      'c.yaml:7: etcd.heartbeatInterval "fast" is not a valid duration, such as 250ms',
    ],
    [
      'a list instead of a string',
      `${threeNodeTopology.replace('name: c1', 'name: [5]')}`,
      'c.yaml:1: name must be a string',
    ],
    ['a list instead of a mapping', `${threeNodeTopology}etcd: [1]\n`, 'c.yaml:7: etcd must be a mapping'],
    [
      'a port out of range',
      nodes('{ name: a, address: 10.0.0.1, clientPort: 70000 }'),
      'c.yaml:3: nodes[0].clientPort must be at most 65535, not 70000',
    ],
    [
      'an address with an octet of 999',
      nodes('{ name: a, address: 999.1.1.1 }'),
      'c.yaml:3: nodes[0].address "999.1.1.1" is not an IP address or a DNS name, such as 10.0.0.1 or etcd0.example.org',
    ],
    [
      'a loopback peer address',
      nodes('{ name: a, address: etcd0.example.org, peerAddress: localhost }'),
      'c.yaml:3: nodes[0].peerAddress localhost is a loopback address: the other hosts cannot reach it',
    ],
    [
      'a wildcard address',
      nodes('{ name: a, address: 0.0.0.0 }'),
      'c.yaml:3: nodes[0].address "0.0.0.0" is not a unicast address',
    ],
    [
      'an invisible character in a subject',
      `${threeNodeTopology.split('pki:')[0]}pki: { names: [{ C: DE, O: Grö\u200bße }] }\n`,
      'c.yaml:6: pki.names[0].O "Grö\\u200bße" contains the invisible character U+200B; delete the value and retype it',
    ],
    ['no nodes in the list', 'name: c1\nnodes: []\n', 'c.yaml:2: nodes must list at least one node'],
    ['nodes without a value', 'name: c1\nnodes:\n', 'c.yaml:2: nodes must be a list, not null'],
    ['no nodes at all', 'name: c1\n', 'c.yaml:1: nodes is required'],
    ['a duplicate key', 'name: c1\nname: c2\n', 'c.yaml:2: duplicate key name'],
    [
      'a duplicate node name',
      nodes(
        '{ name: a, address: 10.0.0.1 }',
        '{ name: b, address: 10.0.0.2 }',
        '{ name: a, address: 10.0.0.3 }',
      ),
      'c.yaml:5: nodes[2].name a is already the name of nodes[0]',
    ],
    [
      'a duplicate address',
      nodes(
        '{ name: a, address: 10.0.0.1 }',
        '{ name: b, address: 10.0.0.2 }',
        '{ name: c, address: 10.0.0.1 }',
      ),
      'c.yaml:5: nodes[2].address 10.0.0.1 is already the address of a, with the same ports',
    ],
    [
      'the same port for two listeners of a node',
      nodes('{ name: a, address: 10.0.0.1, peerPort: 2379 }'),
      "c.yaml:3: nodes[0].peerPort 10.0.0.1 port 2379 is already in use as a's clientPort",
    ],
    [
      'an election timeout that etcd would refuse',
      `${threeNodeTopology}etcd: { heartbeatInterval: 500, electionTimeout: 1000 }\n`,
      'c.yaml:7: etcd.electionTimeout 1000 ms is less than five heartbeat intervals of 500 ms: etcd would not start',
    ],
  ])('with %s is rejected, with the line number and the problem', (_what, text, line) => {
    expect(problems(text)).toEqual([line]);
  });

  it('with the same port for two nodes on one host is rejected, naming the other node', () => {
    const text = nodes(
      '{ name: a, address: 10.0.0.1 }',
      '{ name: b, address: 10.0.0.1, agentPort: 3400, clientPort: 2380, peerPort: 3380, dataDir: /b }',
    );
    expect(problems(text)).toContain(
      "c.yaml:4: nodes[1].clientPort 10.0.0.1 port 2380 is already in use as a's peerPort",
    );
  });

  it('with two nodes on one host requires a separate data directory for each', () => {
    const text = nodes(
      '{ name: a, address: 10.0.0.1 }',
      '{ name: b, address: 10.0.0.1, agentPort: 3400, clientPort: 3379, peerPort: 3380 }',
    );
    expect(problems(text)).toEqual([
      'c.yaml:4: nodes[1] uses the same data directory as a on the same host: set a different dataDir',
    ]);
  });

  it('with two spellings of one IPv6 address is rejected as a duplicate', () => {
    const text = nodes('{ name: a, address: "fd00::1" }', '{ name: b, address: "fd00:0::0001" }');
    expect(problems(text)).toEqual([
      'c.yaml:4: nodes[1].address fd00:0::0001 is already the address of a, with the same ports',
    ]);
  });

  it('that mixes loopback and routable addresses is rejected', () => {
    const text = nodes(
      '{ name: a, address: 10.0.0.1 }',
      '{ name: b, address: 127.0.0.1 }',
      '{ name: c, address: 10.0.0.3 }',
    );
    expect(problems(text)).toEqual([
      'c.yaml:4: nodes[1].address 127.0.0.1 is a loopback address: the other hosts cannot reach it',
    ]);
  });

  it('with several problems reports all of them in line order', () => {
    const found = problems(
      'name: c 1\ncolour: red\nnodes:\n  - { name: a, address: 1.2.3 }\n  - { name: b }\netcd: { clientPort: x }\n',
    );
    expect(found.map((line) => /^c\.yaml:(\d+)/.exec(line)![1])).toEqual(['1', '2', '4', '5', '6']);
  });

  it('with an even number of voters is accepted with a warning', () => {
    const text = nodes('{ name: a, address: 10.0.0.1 }', '{ name: b, address: 10.0.0.2 }');
    const { warnings, topology } = parse(text);
    expect(topology.nodes).toHaveLength(2);
    expect(warnings).toEqual([
      {
        where: 'c.yaml:2',
        path: 'nodes',
        message: 'lists 2 hosts, which survive no more failures than 1 would: use an odd number',
      },
    ]);
  });

  it('accepts a compaction retention without a unit, as etcd does', () => {
    const etcd = (retention: string) =>
      parse(
        `${threeNodeTopology}etcd: { autoCompactionMode: revision, autoCompactionRetention: ${retention} }\n`,
      );
    for (const retention of ['1000', '"1000"'])
      expect(etcd(retention).topology.etcd.autoCompactionRetention).toBe('1000');
    expect(() => etcd('fast')).toThrow();
  });

  it.each([
    ['periodic', '25000', [expect.stringContaining('25000 hours (1042 days)')]],
    ['periodic', '72', []],
    ['periodic', '1000h', []],
    ['revision', '25000', []],
  ])('with the %s retention %s warns only if the unit is probably a mistake', (mode, retention, expected) => {
    const etcd = `etcd: { autoCompactionMode: ${mode}, autoCompactionRetention: ${retention} }\n`;
    expect(parse(threeNodeTopology + etcd).warnings.map(({ message }) => message)).toEqual(expected);
  });

  it('with three nodes has no warnings', () => {
    expect(parse(threeNodeTopology).warnings).toEqual([]);
  });

  it('that cannot be read is a usage error that suggests the template command', () => {
    const { text, exitCode } = formatFailure(caught(() => readTopology('/nowhere/c.yaml')));
    expect(exitCode).toBe(2);
    expect(text).toBe(
      'error: cannot read /nowhere/c.yaml: no such file\n' +
        '  next:  check the file name; to print an example file: coordinator template\n',
    );
  });

  it('from the template is valid and has the documented CA settings', () => {
    const { topology, warnings } = parse(topologyTemplate);
    expect(warnings).toEqual([]);
    expect(topology.pkiSettings.ca).toEqual({
      subject: {
        CN: 'etcd-root-ca',
        names: [{ O: 'etcd' }],
      },
      key: { algo: 'rsa', size: 4096 },
      // Twice the certificate lifetime.
      expiry: '175200h',
    });
  });
});

describe('cfssl files in a topology', () => {
  const named = (pki: string) => `${threeNodeTopology.split('pki:')[0]}pki: ${pki}\n`;
  const csr = JSON.stringify({
    CN: 'etcd',
    hosts: ['10.0.0.10', 'elsewhere.example'],
    key: { algo: 'ecdsa', size: 256 },
    names: [{ C: 'DE', O: 'x' }],
  });

  it('are reported with the referencing line if they are missing', () => {
    expect(problems(named('{ csr: gone.json }'))).toEqual([
      'c.yaml:6: pki.csr cannot read gone.json: there is no such file',
    ]);
  });

  it('are reported with the referencing line if they are not valid JSON', () => {
    expect(problems(named('{ csr: a.json }'), { 'a.json': '{ "CN": ' })[0]).toMatch(
      /^c\.yaml:6: pki\.csr .*a\.json/,
    );
  });

  it('are rejected if the topology sets the same keys', () => {
    expect(problems(named('{ csr: a.json, key: { algo: ecdsa, size: 256 } }'), { 'a.json': csr })).toEqual([
      'c.yaml:6: pki.key is also set by the referenced cfssl files: use one or the other',
    ]);
  });

  it('cause a warning that lists any hosts that belong to no node', () => {
    const { warnings, topology } = parse(named('{ csr: a.json }'), { 'a.json': csr });
    expect(topology.pkiSettings.leaf.names).toEqual([{ C: 'DE', O: 'x' }]);
    expect(warnings.map(({ message }) => message)).toEqual([
      "hosts in a.json that do not belong to any node are ignored: elsewhere.example (to include them, add them to a node's dns or ips)",
    ]);
  });

  const both = ['signing', 'key encipherment', 'server auth', 'client auth'];
  const policy = (signing: object) => ({ 'p.json': JSON.stringify({ signing }) });
  const profiled = (pki: string, signing: object) => {
    const { topology, warnings } = parse(named(pki), policy(signing));
    return [topology.pkiSettings.leaf.expiry, ...warnings.map(({ message }) => message)];
  };

  it('use the only profile if the default has no usages, and report that choice', () => {
    const one = {
      default: { expiry: '8760h' },
      profiles: { kubernetes: { expiry: '87600h', usages: both } },
    };
    const notice = 'certificates are issued with profile kubernetes';
    expect(profiled('{ config: p.json }', one)).toEqual(['87600h', notice]);
    expect(profiled('{ config: p.json }', { profiles: one.profiles })).toEqual(['87600h', notice]);
  });

  it('use the peer profile if there are server, client and peer profiles', () => {
    const profiles = {
      server: { expiry: '1h', usages: ['server auth'] },
      client: { expiry: '2h', usages: ['client auth'] },
      peer: { expiry: '3h', usages: both },
    };
    expect(profiled('{ config: p.json }', { default: { expiry: '168h' }, profiles })).toEqual([
      '3h',
      'certificates are issued with profile peer',
    ]);
  });

  it('require pki.profile if several profiles fit, and validate it', () => {
    const usages = ['server auth'];
    const profiles = {
      server: { expiry: '1h', usages },
      peer: { expiry: '2h', usages: both },
      www: { expiry: '3h', usages: both },
    };
    const signing = { default: { expiry: '8760h' }, profiles };
    const problemsFor = (pki: string) => problems(named(pki), policy(signing));
    expect(problemsFor('{ config: p.json }')).toEqual([
      'c.yaml:6: pki.config has 3 profiles: set pki.profile to peer or www',
    ]);
    expect(problemsFor('{ config: p.json, profile: server }')).toEqual([
      'c.yaml:6: pki.profile server lacks "client auth": etcd needs both',
    ]);
    expect(problemsFor('{ config: p.json, profile: peeer }')).toEqual([
      'c.yaml:6: pki.profile peeer is not a profile in pki.config (available: default, server, peer, www)',
    ]);
    expect(profiled('{ config: p.json, profile: peer }', signing)).toEqual(['2h']);
    expect(problems(named('{ profile: peer }'))).toEqual([
      'c.yaml:6: pki.profile requires pki.config to be set',
    ]);
  });

  it("use cfssl's default, with a warning, if there is no default and no profile is selected", () => {
    const server = { expiry: '1h', usages: ['server auth'] };
    const peer = { expiry: '2h', usages: both };
    for (const profiles of [{ server }, { server, peer }])
      expect(profiled('{ config: p.json }', { profiles })).toEqual([
        '8760h',
        expect.stringContaining("cfssl's default lifetime of 8760h"),
      ]);
    expect(profiled('{ config: p.json, profile: peer }', { profiles: { server, peer } })).toEqual(['2h']);
  });

  it('set the CA lifetime, with a warning if it is shorter than the certificate lifetime', () => {
    const ca = (expiry: string) => ({ 'ca.json': JSON.stringify({ CN: 'ca', ca: { expiry } }) });
    const text = named('{ caCsr: ca.json, expiry: 87600h }');
    const long = parse(text, ca('876000h'));
    expect([long.topology.pkiSettings.ca.expiry, long.warnings]).toEqual(['876000h', []]);
    expect(parse(text, ca('')).topology.pkiSettings.ca.expiry).toBe('175200h');
    expect(parse(text, ca('43800h')).warnings.map(({ message }) => message)).toEqual([
      'ca.expiry in ca.json is 43800h, shorter than the certificate lifetime of 87600h: certificates will expire with their CA',
    ]);
  });

  it('are rejected if the policy lacks a usage that etcd needs', () => {
    const config = JSON.stringify({
      signing: { default: { expiry: '8760h', usages: ['signing', 'server auth'] } },
    });
    expect(problems(named('{ config: p.json }'), { 'p.json': config })).toEqual([
      'c.yaml:6: pki.config default profile lacks "client auth": etcd needs both',
    ]);
  });
});

function caught(act: () => unknown): unknown {
  try {
    act();
  } catch (error) {
    return error;
  }
  throw new Error('expected an error, but none was thrown');
}

it.each(['expiry', 'caExpiry'])(
  'pki.%s below 6 minutes is rejected in an edited file, but opens in a stored one',
  (key) => {
    const dir = mkdtempSync(join(tmpdir(), 'topology-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const file = join(dir, 'c.yaml');
    const text = `${nodes('{ name: a, address: 10.0.0.1 }')}pki: { ${key}: 3m }\n`;
    expect(parse(text).topology.pki).toMatchObject({ [key]: '3m' });
    writeFileSync(file, text);
    expect(() => readTopology(file)).toThrow('has a problem');
    writeFileSync(file, text.replace('3m', '6m'));
    expect(readTopology(file).topology.pki).toMatchObject({ [key]: '6m' });
  },
);

it("the template's example etcd has no known authorization vulnerability", () => {
  const [, version = ''] = /etcd-v([\d.]+)-linux/.exec(topologyTemplate) ?? [];
  expect(authFixedIn(parseEtcdVersion(version)!)).toBeUndefined();
});

it.each([
  ['pki: { expiry: 12m }', ['pki.expiry is 12 minutes; for 12 months, use 365d']],
  ['pki: { expiry: 1h, caExpiry: 120m }', ['pki.caExpiry is 120 minutes; for 120 months, use 3650d']],
  ['snapshots: { every: 1m, maxAge: 3m }', ['snapshots.maxAge is 3 minutes; for 3 months, use 91d']],
  ['healing: { quarantine: 1m, orphan: 6m }', ['healing.quarantine is 1 minute; for 1 month, use 30d']],
  ['pki: { expiry: 720s }', []],
  ['healing: { quarantine: 0m }', []],
  ['snapshots: { every: 1m, maxAge: 30m }', []],
])('%s has these warnings about minutes that may mean months: %j', (line, expected) => {
  const { warnings } = parse(`${threeNodeTopology.split('pki:')[0]}${line}\n`);
  expect(warnings.map(({ path, message }) => `${path} ${message}`)).toEqual(expected);
});

it.each([
  ['identify', false],
  ['ignore', true],
])('clientCertificates: %s rejects client-cert-auth: %s', (mode, value) => {
  const etcd = `etcd: { clientCertificates: ${mode}, options: { client-cert-auth: ${value} } }\n`;
  expect(problems(threeNodeTopology + etcd).join()).toContain(`contradicts etcd.clientCertificates: ${mode}`);
});

it.each([
  ['snapshots: { every: 1m, maxAge: 3m }', 'snapshots: { every: 1m, maxAge: 180s }'],
  ['pki: { expiry: 12m }', 'pki: { expiry: 720s }'],
  [
    'etcd: { autoCompactionMode: periodic, autoCompactionRetention: "25000" }',
    'etcd: { autoCompactionMode: periodic, autoCompactionRetention: 25000h }',
  ],
  [
    'etcd: { dataDir: /data }\nsnapshots: { every: 1h, dir: /data/member/backups }',
    'etcd: { dataDir: /data }\nsnapshots: { every: 1h, dir: /backups }',
  ],
])('%s is refused unless the cluster already has that value', (doubtful, explicit) => {
  const topologyWith = (lines: string) => parse(`${threeNodeTopology.split('pki:')[0]}${lines}\n`).topology;
  const [harmful, intended] = [doubtful, explicit].map(topologyWith);
  expect(() => refuseNewHazards('cluster.yaml', harmful!)).toThrow('cluster.yaml has a problem');
  expect(() => refuseNewHazards('cluster.yaml', harmful!, intended)).toThrow('cluster.yaml has a problem');
  expect(() => refuseNewHazards('cluster.yaml', harmful!, harmful)).not.toThrow();
  expect(() => refuseNewHazards('cluster.yaml', intended!)).not.toThrow();
});
