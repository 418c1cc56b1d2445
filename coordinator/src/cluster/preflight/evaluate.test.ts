/** Tests which conditions block a bootstrap and how they are reported. */

import type { PreflightFacts, ProbeResult } from '@etcd-agent/protocol';
import { moveDataAsideCommand } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import { nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { parseTopology } from '../../store/topology/read.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import { evaluatePreflight } from './evaluate.js';
import type { PreflightFinding, PreflightReport } from './findings.js';

const { topology } = parseTopology(threeNodeTopology, 'c.yaml', () => '');
const nodeAddresses = nodeAddressesOf(topology);
const incarnationId = '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11';

const goodFacts = (address: string): PreflightFacts => ({
  now: '2026-01-01T00:00:00.000Z',
  environment: { proxies: [], overridden: [] },
  etcd: { kind: 'found', path: '/usr/bin/etcd', version: '3.5.16' },
  service: {
    manager: 'systemd',
    state: { kind: 'inactive' },
    unit: { style: 'environment', detail: '/lib/systemd/system/etcd.service' },
  },
  addresses: ['127.0.0.1', address],
  dataDir: { kind: 'missing' },
  disk: { kind: 'measured', freeBytes: 50 * 1024 ** 3, fsyncMsMedian: 1.2, fsyncMsMax: 4 },
  memory: { totalBytes: 8 * 1024 ** 3, availableBytes: 6 * 1024 ** 3, swapUsedBytes: 0 },
  account: { kind: 'present', name: 'etcd', uid: 990, gid: 990 },
  ports: { client: { kind: 'listening' }, peer: { kind: 'listening' } },
});

function goodReport(index: number): PreflightReport {
  const nodeAddress = nodeAddresses[index]!;
  const probes = nodeAddresses.flatMap((target): ProbeResult[] =>
    target === nodeAddress
      ? []
      : (['agent', 'client', 'peer'] as const).map((listener) => ({
          target: { node: target.name, door: listener, endpoint: { host: target.address, port: 1 } },
          outcome: { kind: 'reached', sourceAddress: nodeAddress.address },
          ms: 1,
        })),
  );
  return {
    nodeAddress,
    facts: goodFacts(nodeAddress.address),
    probes,
    clock: { offsetMs: 3, uncertainMs: 1 },
    security: { errors: [] },
  };
}

const good = (): PreflightReport[] => nodeAddresses.map((_address, index) => goodReport(index));

/** Applies `change` to the second node's report and returns the warnings and failures. */
function problemsWith(
  change: Partial<Omit<PreflightReport, 'facts'>> & { facts?: Partial<PreflightFacts> },
  expected?: { bootstrapId: string; etcdVersion: string; completedAt?: string },
): PreflightFinding[] {
  const reports = good();
  const report = reports[1]!;
  reports[1] = { ...report, ...change, facts: { ...report.facts, ...change.facts } };
  return evaluatePreflight(reports, expected).filter(({ result }) => result !== 'ok');
}

it('the free disk space that a host needs follows the quota', () => {
  const disk = { ...goodReport(1).facts.disk, freeBytes: 800 * 1024 ** 2 };
  expect(problemsWith({ facts: { disk } })).toMatchObject([{ check: 'disk-free', result: 'warn' }]);
  expect(problemsWith({ facts: { disk }, quotaBackendBytes: 128 * 1024 ** 2 })).toEqual([]);
});

const found = (version: string) => ({
  facts: { etcd: { kind: 'found', path: '/usr/bin/etcd', version } as const },
});

describe('preflight', () => {
  it('passes three healthy hosts and lists the checks that ran', () => {
    const findings = evaluatePreflight(good(), undefined);
    expect(findings.filter(({ result }) => result !== 'ok')).toEqual([]);
    expect(findings.filter(({ node }) => node === 'n1').map(({ check }) => check)).toEqual([
      'clock',
      'etcd',
      'etcd-version',
      'unit',
      'account',
      'address',
      'port-client',
      'port-peer',
      'data-dir',
      'disk-free',
      'disk-fsync',
      'memory',
      'reach-agent',
      'reach-client',
      'reach-peer',
      'source-address',
    ]);
  });

  it.each([
    ['fail', 10_000, 5],
    ['fail', -10_000, 5],
    ['fail', 5_200, 100],
    ['warn', 4_900, 5],
    ['warn', -1_200, 5],
  ] as const)('reports "%s" for a clock offset of %d ms', (result, offsetMs, uncertainMs) => {
    const [finding, ...more] = problemsWith({ clock: { offsetMs, uncertainMs } });
    expect(more).toEqual([]);
    expect(finding).toMatchObject({ node: 'n1', check: 'clock', result });
    expect(finding!.message).toContain(
      `${offsetMs > 0 ? '+' : ''}${(offsetMs / 1000).toFixed(2)} s offset from the coordinator`,
    );
    expect(finding!.next).toMatch(/chronyc|timedatectl/);
  });

  it('ignores a clock offset that a slow response makes uncertain', () => {
    expect(problemsWith({ clock: { offsetMs: 6_000, uncertainMs: 5_500 } })).toEqual([]);
  });

  it('fails if etcd is missing, and reports the expected path', () => {
    const findings = problemsWith({ facts: { etcd: { kind: 'missing', path: '/opt/etcd' } } });
    expect(findings).toContainEqual({
      node: 'n1',
      check: 'etcd',
      result: 'fail',
      message: '/opt/etcd does not exist',
      next: expect.stringMatching(/etcd: \{ install: .*coordinator apply -f FILE$/),
    });
  });

  it('fails if the etcd binary does not run, and quotes its error', () => {
    const [finding] = problemsWith({
      facts: { etcd: { kind: 'broken', path: '/usr/bin/etcd', why: 'Exec format error' } },
    });
    expect(finding).toMatchObject({
      check: 'etcd',
      result: 'fail',
      message: 'Exec format error',
      next: 'on n1: /usr/bin/etcd --version',
    });
  });

  it("fails on every node if versions differ, and lists each node's version", () => {
    const findings = problemsWith(found('3.5.30'));
    expect(
      findings.map(({ node, check, result, message }) => `${node} ${check} ${result}: ${message}`),
    ).toEqual([
      'n0 etcd-version fail: 3.5.16, but n1 has 3.5.30',
      'n1 etcd-version fail: 3.5.30, but n0 has 3.5.16, n2 has 3.5.16',
      'n2 etcd-version fail: 3.5.16, but n1 has 3.5.30',
    ]);
  });

  it.each(['3.5.0', '3.5.1', '3.5.2'])('refuses etcd %s, which can lose consistency', (version) => {
    const reports = good().map((report) => ({
      ...report,
      facts: { ...report.facts, ...found(version).facts },
    }));
    const failed = evaluatePreflight(reports, undefined).filter(({ result }) => result === 'fail');
    expect(failed.map(({ node, check }) => `${node} ${check}`)).toEqual([
      'n0 etcd-version',
      'n1 etcd-version',
      'n2 etcd-version',
    ]);
    expect(failed[0]!.message).toContain('install 3.5.3 or newer');
    expect(failed[0]!.message).toContain('can lose consistency');
  });

  it('fails if the installed etcd is older than the cluster, and states the minimum version', () => {
    const findings = problemsWith({}, { bootstrapId: incarnationId, etcdVersion: '3.6.17' });
    expect(findings).toHaveLength(3);
    expect(findings[0]).toMatchObject({
      check: 'etcd-version',
      result: 'fail',
      message: '3.5.16, but the members of this cluster run 3.6 or newer',
      next: 'install etcd 3.6 or newer',
    });
  });

  it('accepts an etcd newer than the version recorded at bootstrap', () => {
    expect(problemsWith({}, { bootstrapId: incarnationId, etcdVersion: '3.4.23' })).toEqual([]);
  });

  it('fails if the installed etcd skips a minor version, before a reboot can start it', () => {
    const running = { bootstrapId: incarnationId, completedAt: '2026-12-01T00:00:00Z' };
    expect(problemsWith({}, { ...running, etcdVersion: '3.3.25' })[0]).toMatchObject({
      check: 'etcd-version',
      result: 'fail',
      message: expect.stringMatching(/^3\.5\.16 is installed, but the members run 3\.3\.25/),
      next: expect.stringContaining('install etcd 3.4'),
    });
    expect(problemsWith({}, { ...running, etcdVersion: '3.4.23' })).toEqual([]);
  });

  it('warns about the members that still run the old version while a cluster is being upgraded', () => {
    const running = {
      bootstrapId: incarnationId,
      etcdVersion: '3.5.16',
      completedAt: '2026-01-01T00:00:00.000Z',
    };
    const findings = problemsWith(found('3.5.30'), running);
    expect(findings.map(({ node, result, next }) => [node, result, next])).toEqual(
      ['n0', 'n2'].map((node) => [
        node,
        'warn',
        'an etcd upgrade is in progress: once all members are healthy, upgrade this node to 3.5.30 too',
      ]),
    );
  });

  it.each(['client', 'peer'] as const)(
    'fails if another process uses the %s port, and suggests how to find it',
    (listener) => {
      const ports = {
        client: { kind: 'listening' },
        peer: { kind: 'listening' },
        [listener]: { kind: 'inUse' },
      } as never;
      const number = listener === 'client' ? 2379 : 2380;
      expect(problemsWith({ facts: { ports } })).toEqual([
        {
          node: 'n1',
          check: `port-${listener}`,
          result: 'fail',
          message: `10.0.0.11 port ${number} is in use by another process`,
          next: `on n1: ss -ltnp sport = :${number}`,
        },
      ]);
    },
  );

  it("fails if the address is not assigned to the host, and lists the host's addresses", () => {
    const findings = problemsWith({
      facts: {
        addresses: ['127.0.0.1', '10.0.0.99'],
        ports: { client: { kind: 'notLocal' }, peer: { kind: 'notLocal' } },
      },
    });
    expect(findings.map(({ check }) => check)).toEqual(['address', 'port-client', 'port-peer']);
    expect(findings[0]).toMatchObject({
      result: 'fail',
      message: '10.0.0.11 is not assigned to this host, whose addresses are 127.0.0.1, 10.0.0.99',
      next: 'correct the address in your topology file (behind NAT, use the private one), then coordinator apply -f FILE',
    });
  });

  it('fails for a non-empty foreign data directory, and never suggests deleting it', () => {
    const [finding, ...more] = problemsWith({
      facts: { dataDir: { kind: 'foreign', why: 'it holds important.txt, which this agent did not make' } },
    });
    expect(more).toEqual([]);
    expect(finding).toMatchObject({ check: 'data-dir', result: 'fail' });
    expect(finding!.message).toBe(
      '/var/lib/etcd/default.etcd: it holds important.txt, which this agent did not make',
    );
    expect(finding!.next).toMatch(/mv \/var\/lib\/etcd\/default\.etcd\/member /);
    expect(finding!.next).not.toMatch(/\brm\b/);
  });

  it('accepts a data directory only if it belongs to the current bootstrap', () => {
    const dataDir = { kind: 'ours', bootstrapId: incarnationId, wal: { kind: 'none' } } as const;
    const expected = { bootstrapId: incarnationId, etcdVersion: '3.5.16' };
    expect(problemsWith({ facts: { dataDir } }, expected)).toEqual([]);
    const other = { ...expected, bootstrapId: 'c0ffee00-6b6b-4f4e-9c0f-3a6b0b6f2d11' };
    expect(problemsWith({ facts: { dataDir } }, other)).toMatchObject([
      { check: 'data-dir', result: 'fail' },
    ]);
    expect(problemsWith({ facts: { dataDir } })).toMatchObject([
      { check: 'data-dir', result: 'fail', next: expect.stringContaining('use the state directory') },
    ]);
  });

  it('warns if snapshots are configured but a host cannot take them', () => {
    const lacking = {
      kind: 'lacking',
      why: 'nothing on this host restores snapshots',
      next: 'a program',
    } as const;
    expect(problemsWith({ facts: { snapshots: lacking } })).toMatchObject([
      { node: nodeAddresses[1]!.name, check: 'snapshots', result: 'warn', next: 'a program' },
    ]);
    expect(problemsWith({ facts: { snapshots: { kind: 'ready', dir: '/var/backups' } } })).toEqual([]);
  });

  it('fails for a full disk and warns about a small or slow one', () => {
    const disk = (freeBytes: number, fsyncMsMedian = 1) =>
      problemsWith({ facts: { disk: { kind: 'measured', freeBytes, fsyncMsMedian, fsyncMsMax: 50 } } });
    expect(disk(10 * 1024 ** 2)).toMatchObject([
      { check: 'disk-free', result: 'fail', next: 'free up disk space for /var/lib/etcd/default.etcd' },
    ]);
    expect(disk(1024 ** 3)).toMatchObject([{ check: 'disk-free', result: 'warn' }]);
    expect(disk(50 * 1024 ** 3, 30)).toMatchObject([{ check: 'disk-fsync', result: 'warn' }]);
    expect(
      problemsWith({ facts: { disk: { kind: 'failed', why: 'no space left on device' } } }),
    ).toMatchObject([
      {
        check: 'disk-free',
        result: 'fail',
        message: 'no space left on device',
        next: 'free up disk space for /var/lib/etcd/default.etcd',
      },
    ]);
    // Prefer the agent's advice if its own systemd unit blocks access to the directory.
    const next = 'another dataDir, or on the host: …';
    expect(problemsWith({ facts: { disk: { kind: 'failed', why: 'closed', next } } })).toMatchObject([
      { next },
    ]);
  });

  it('warns about low memory and swap usage', () => {
    const gib = 1024 ** 3;
    const memory = (availableBytes: number, swapUsedBytes = 0) =>
      problemsWith({ facts: { memory: { totalBytes: 8 * gib, availableBytes, swapUsedBytes } } });
    expect(memory(gib)).toEqual([]);
    expect(memory(gib, 200 * 1024 ** 2)).toEqual([]);
    expect(memory(gib - 1)).toMatchObject([
      { check: 'memory', result: 'warn', message: expect.stringContaining('1024 MiB of 8.00 GiB available') },
    ]);
    expect(memory(2 * gib, gib)).toMatchObject([
      { check: 'memory', result: 'warn', message: expect.stringContaining('1.00 GiB swapped out') },
    ]);
  });

  it('reports low free space in a readable unit', () => {
    const [finding] = problemsWith({
      facts: { disk: { kind: 'measured', freeBytes: 10 * 1024 ** 2, fsyncMsMedian: 1, fsyncMsMax: 1 } },
    });
    expect(finding!.message).toBe('10.0 MiB free: etcd needs at least 256 MiB to start');
  });

  it("fails if a peer's port is unreachable, and includes the error", () => {
    const probes: ProbeResult[] = [
      {
        target: { node: 'n2', door: 'peer', endpoint: { host: '10.0.0.12', port: 2380 } },
        outcome: { kind: 'failed', why: 'no answer in 3000 ms' },
        ms: 3000,
      },
    ];
    expect(problemsWith({ probes })).toEqual([
      {
        node: 'n1',
        check: 'reach-peer',
        result: 'fail',
        message: 'cannot reach n2 (10.0.0.12 port 2380): no answer in 3000 ms',
        next: 'another node reaches that port; check the routes and firewalls between n1 and n2, in both directions',
      },
    ]);
  });

  it.each([
    [3_000, 'open the port in the firewalls'],
    [13_000, 'on n0, check the MTU'],
  ])('if all probes time out after %d ms, advises: %s', (ms, next) => {
    const reports = good().map((report) => ({
      ...report,
      probes: report.probes.map((probe) => ({
        ...probe,
        ms,
        outcome: { kind: 'failed', why: 'timed out' } as const,
      })),
    }));
    expect(
      evaluatePreflight(reports, undefined).find(({ check }) => check === 'reach-agent')?.next,
    ).toContain(next);
  });

  it("fails if a node's source address is not covered by its certificate", () => {
    const probes = goodReport(1).probes.map((probe) => ({
      ...probe,
      outcome: { kind: 'reached', sourceAddress: '10.9.9.9' } as const,
    }));
    const [finding, ...more] = problemsWith({ probes });
    expect(more).toEqual([]);
    expect(finding).toMatchObject({ node: 'n1', check: 'source-address', result: 'fail' });
    expect(finding!.message).toBe(
      "n0 sees this node's connections coming from 10.9.9.9; n2 sees this node's connections coming from 10.9.9.9, but the node's certificate only covers 10.0.0.11",
    );
  });

  it('accepts an equivalent spelling of an IPv6 source address', () => {
    const nodeAddress = {
      ...nodeAddresses[1]!,
      address: 'fd00:0:0::11',
      listenClientURLs: [],
      listenPeerURL: 'https://[fd00::11]:2380',
    };
    const probes = goodReport(1).probes.map((probe) => ({
      ...probe,
      outcome: { kind: 'reached', sourceAddress: 'fd00::11' } as const,
    }));
    expect(problemsWith({ nodeAddress, probes, facts: { addresses: ['fd00::11'] } })).toEqual([]);
  });

  it('fails if the etcd user cannot enter a parent of the data directory, and suggests chmod', () => {
    const account = { kind: 'present', name: 'etcd', uid: 990, gid: 990, closed: '/var/lib/etcd' } as const;
    expect(problemsWith({ facts: { account } })).toMatchObject([
      { check: 'account', result: 'fail', next: 'on n1: chmod a+x /var/lib/etcd' },
    ]);
  });

  it('warns about overridden etcd variables and names their file, but not about a proxy alone', () => {
    const file = '/etc/systemd/system/etcd.service.d/override.conf';
    const overridden = ['ETCD_NAME', 'HTTPS_PROXY'].map((name) => ({ name, file }));
    expect(problemsWith({ facts: { environment: { proxies: [], overridden } } })).toMatchObject([
      {
        check: 'environment',
        result: 'warn',
        message: expect.stringContaining(`ETCD_NAME, HTTPS_PROXY in ${file}`),
      },
    ]);
    expect(problemsWith({ facts: { environment: { proxies: ['HTTPS_PROXY'], overridden: [] } } })).toEqual(
      [],
    );
  });

  it('fails if the etcd user does not exist', () => {
    expect(problemsWith({ facts: { account: { kind: 'missing', name: 'etcd' } } })).toMatchObject([
      { check: 'account', result: 'fail', message: 'user etcd does not exist' },
    ]);
  });

  it.each([
    ['flags', 'warn', '/usr/lib/systemd/system/etcd.service passes --name --data-dir --listen-client-urls'],
    ['configFile', 'warn', '/etc/systemd/system/etcd.service passes --config-file'],
    ['unknown', 'fail', 'etcd.service is masked'],
  ] as const)(
    'rates an existing etcd.service with the configuration style "%s" as "%s", with details',
    (style, result, detail) => {
      const service = { ...goodFacts('').service, unit: { style, detail } };
      const [finding, ...more] = problemsWith({ facts: { service } });
      expect(more).toEqual([]);
      expect(finding).toMatchObject({ check: 'unit', result });
      expect(finding!.message).toContain(detail);
      expect(finding!.next).toBeDefined();
    },
  );

  it.each(['environment', 'flags'] as const)(
    'fails if an etcd.service configured through %s is already running, because it would keep its own data',
    (style) => {
      const service = {
        ...goodFacts('').service,
        state: { kind: 'active', pid: 7 } as const,
        unit: { style, detail: '/lib/systemd/system/etcd.service' },
      };
      expect(problemsWith({ facts: { service } })).toMatchObject([
        { check: 'unit', result: 'fail', next: expect.stringContaining('systemctl disable --now etcd') },
      ]);
    },
  );

  it('suggests adopting a running etcd rather than stopping it or moving its data, but only before a cluster is bootstrapped', () => {
    const service = { ...goodFacts('').service, state: { kind: 'active', pid: 7 } as const };
    const facts = { service, dataDir: { kind: 'foreign', why: 'another WAL' } as const };
    const [unit, dataDir] = problemsWith({ facts });
    expect(unit!.next!.split('\n')[0]).toMatch(/ adopt take$/);
    expect(dataDir!.next).toBe(
      `only if that etcd is no longer needed, and after you have stopped it, on n1: ${moveDataAsideCommand(nodeAddresses[1]!.dataDir)}`,
    );
    expect(
      problemsWith({ facts }, { bootstrapId: incarnationId, etcdVersion: '3.5.16' })[0]!.next,
    ).not.toContain('adopt take');
  });

  it.each([
    ['managed by the agent through systemd', { manager: 'systemd', unit: { style: 'ours', detail: '' } }],
    ['supervised by the agent itself', { manager: 'process', unit: { style: 'none', detail: '' } }],
  ] as const)('accepts a running etcd that is %s, so that a bootstrap can resume', (_what, service) => {
    const state = { kind: 'active', pid: 7 } as const;
    expect(problemsWith({ facts: { service: { ...service, state } } })).toEqual([]);
  });

  it('gives every failure and warning a next step', () => {
    const all = [
      ...problemsWith({ clock: { offsetMs: 60_000, uncertainMs: 1 } }),
      ...problemsWith({ facts: { etcd: { kind: 'missing', path: '/x' } } }),
      ...problemsWith({ facts: { dataDir: { kind: 'unknown', why: 'no access (EACCES)' } } }),
      ...problemsWith({
        facts: { ports: { client: { kind: 'failed', why: 'EACCES' }, peer: { kind: 'listening' } } },
      }),
      ...problemsWith({
        facts: { disk: { kind: 'measured', freeBytes: 1024 ** 3, fsyncMsMedian: 99, fsyncMsMax: 99 } },
      }),
      ...problemsWith({ probes: [], facts: { disk: { kind: 'failed', why: 'x' } } }),
      ...problemsWith(found('3.5.1')),
      ...problemsWith(found('3.6.0')),
    ];
    expect(all.filter(({ next }) => next === undefined)).toEqual([]);
  });
});

it.each([
  ['inactive', 'ownEtcd', 'connect ECONNREFUSED', 'ok'],
  ['inactive', 'ownEtcd', 'no response within 3000 ms', 'fail'],
  ['inactive', 'listening', 'connect ECONNREFUSED', 'fail'],
  ['active', 'ownEtcd', 'connect ECONNREFUSED', 'fail'],
] as const)('if etcd is %s and its port is %s, a probe with "%s" is rated %s', (state, port, why, result) => {
  const reports = good();
  const { facts } = reports[1]!;
  facts.service.state = { kind: state };
  facts.ports.peer = { kind: port };
  reports[0]!.probes.find(({ target }) => target.door === 'peer')!.outcome = { kind: 'failed', why };
  expect(evaluatePreflight(reports, undefined).find(({ check }) => check === 'reach-peer')?.result).toBe(
    result,
  );
});

it('a host that maps its own name to 127.0.1.1 has one failure, with the line for /etc/hosts', () => {
  const reports = good().map((report): PreflightReport => {
    const own = report.nodeAddress.name;
    const lookups = nodeAddresses.map(({ name, address }) => ({
      name: `${name}.test`,
      addresses: [name === own ? '127.0.1.1' : address],
    }));
    const nodeAddress = { ...report.nodeAddress, address: `${own}.test`, peerAddress: `${own}.test` };
    return { ...report, nodeAddress, dns: { report: { lookups, local: report.facts.addresses } } };
  });
  expect(evaluatePreflight(reports, undefined).filter(({ result }) => result === 'fail')).toMatchObject(
    nodeAddresses.map(({ name, address }) => ({
      node: name,
      check: 'dns',
      next: `on ${name}, remove ${name}.test from the 127.0.1.1 line in /etc/hosts, and add this line: ${address} ${name}.test`,
    })),
  );
});

it.each([
  [
    'cannot take snapshots',
    { facts: { ...good()[0]!.facts, snapshots: { kind: 'lacking', why: 'no etcdutl' } } },
  ],
  [
    'opens the peer port only until its next reboot',
    {
      security: {
        errors: [],
        firewalld: { ports: [{ door: 'peer', port: 2380, zone: 'public', state: 'runtimeOnly' }] },
      },
    },
  ],
])('a host that %s stops a new cluster, but no repair', (_, change) => {
  const reports = good().map((report, at) => (at === 0 ? { ...report, ...change } : report));
  const results = (isNewCluster: boolean) =>
    evaluatePreflight(reports as PreflightReport[], undefined, { isNewCluster })
      .map(({ result }) => result)
      .filter((result) => result !== 'ok');
  expect(results(true)).toEqual(['fail']);
  expect(results(false)).toEqual(['warn']);
});
