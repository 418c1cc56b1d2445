import type { TakeoverCheck } from '@etcd-agent/protocol';
import { describe, expect, test } from 'vitest';
import { Failure } from '../../../../base/failure.js';
import type { PatroniConflict } from '../../../../cluster/patroni/plan/conflicts.js';
import { topologySchema } from '../../../../store/topology/schema/schema.js';
import { inspectedLayouts, inspectionOfLayout } from '../../../../testing/inspected-layouts.js';
import type { EtcdFacts, InspectionFacts } from '../../inspect/plan/facts.js';
import { deriveTopology, type StoredTopologyDocument } from './derive-topology.js';
import { planTakeover, type TakeoverRequest } from './plan-take.js';
import { requireAdoptableMembers } from './refuse-take.js';

const stored: StoredTopologyDocument = {
  name: 'prod',
  nodes: [0, 1, 2].map((at) => ({ name: `etcd${at}`, address: `10.0.0.${at + 1}` })),
};

interface Given extends Partial<TakeoverRequest> {
  readonly own?: Partial<StoredTopologyDocument>;
  readonly check?: Partial<TakeoverCheck>;
  readonly taken?: readonly string[];
  readonly version?: string;
  readonly patroniConflicts?: readonly PatroniConflict[];
}

function plan(
  facts: InspectionFacts,
  { own, check, taken = [], version = '3.5.16', patroniConflicts = [], ...request }: Given = {},
) {
  const members = requireAdoptableMembers(facts, taken);
  const found = { problems: [], warnings: [], hasBinary: true, walDisk: null, ...check };
  const checks = new Map(members.map(({ node }) => [node, found]));
  const walDisks = new Map(members.map(({ node }) => [node, found.walDisk]));
  const document = deriveTopology({ ...stored, ...own }, facts, members, walDisks);
  const topology = topologySchema.parse(JSON.parse(JSON.stringify(document)));
  const observed = { topology, members, version, taken, checks, v2Keys: facts.v2.keys, patroniConflicts };
  return {
    topology,
    ...planTakeover(
      { node: undefined, drop: [], allowDowntime: false, disconnectClients: false, ...request },
      observed,
    ),
  };
}

/** Returns the nodes that a refusal names. */
function refused(facts: InspectionFacts, given?: Given): string[] {
  try {
    plan(facts, given);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    expect(error.parts).toMatchObject({ exit: 'refused', next: expect.any(String) });
    return [...new Set((error.parts.where ?? []).map((line) => /^etcd\d(?=:)/.exec(line)?.[0] ?? 'cluster'))];
  }
  throw new Error('the cluster was not refused');
}

const base = inspectionOfLayout(inspectedLayouts.kubespray);

function withHost(
  change: (host: InspectionFacts['hosts'][number]) => Partial<InspectionFacts['hosts'][number]>,
  facts = base,
): InspectionFacts {
  return { ...facts, hosts: facts.hosts.map((host, at) => (at === 1 ? { ...host, ...change(host) } : host)) };
}

const withEtcd = (change: (etcd: EtcdFacts) => Partial<EtcdFacts>) =>
  withHost(({ etcds }) => ({ etcds: etcds.map((etcd) => ({ ...etcd, ...change(etcd) })) }));

const withSetting = (name: string, value: string) =>
  withEtcd(({ settings }) => ({ settings: [...settings, { name, value, source: 'flag' }] }));

const withEndpoint = (change: object): InspectionFacts => ({
  ...base,
  endpoints: base.endpoints.map((endpoint, at) => (at === 1 ? { ...endpoint, ...change } : endpoint)),
});

describe('the topology that adopt take derives from an existing cluster', () => {
  test.each(Object.entries(inspectedLayouts))(
    'keeps the data directory of a %s installation',
    (_name, layout) => {
      expect(plan(inspectionOfLayout(layout))).toMatchObject({
        nodes: ['etcd0', 'etcd1', 'etcd2'],
        completes: true,
        topology: { etcd: { dataDir: layout.dataDir } },
      });
    },
  );

  test("keeps the operator's install, healing and PKI settings, but takes etcd's settings from the hosts", () => {
    const install = { from: 'package' };
    const etcd = { install, heartbeatInterval: 300, options: { 'max-txn-ops': 9 } };
    const own = { etcd, healing: { mode: 'watch' }, pki: { expiry: '8760h' } };
    const { topology } = plan(base, { own, check: { walDisk: '/wal' } });
    expect(topology).toMatchObject({ name: 'prod', healing: { mode: 'watch' }, pki: { expiry: '8760h' } });
    expect(topology.etcd).toMatchObject({ install, heartbeatInterval: 100, walDir: '/wal' });
    expect(topology.etcd.options).toEqual({ ETCD_METRICS: 'basic' });
  });

  test('keeps the backups of the stored topology, and refuses a log archive that this etcd cannot replay', () => {
    const own = { snapshots: { every: '6h', continuous: true } };
    expect(plan(base, { own }).topology.snapshots).toMatchObject(own.snapshots);
    expect(() => plan(base, { own, version: '3.3.25' })).toThrow('snapshots.continuous cannot be used');
  });

  test("uses the operator's value for an option that differs between members", () => {
    const facts = withSetting('ETCD_LISTEN_METRICS_URLS', 'http://10.0.0.2:2381');
    const options = { ETCD_LISTEN_METRICS_URLS: 'http://0.0.0.0:2381' };
    const { topology } = plan(facts, { own: { etcd: { options } }, drop: ['listen-metrics-urls'] });
    expect(topology.etcd.options).toMatchObject(options);
  });

  test('matches members to nodes by address if the member names are swapped', () => {
    const members = base.members.map((member, at) => ({ ...member, name: `etcd${2 - at}` }));
    expect(plan({ ...base, members }).topology.nodes).toMatchObject(stored.nodes);
  });
});

describe('adoption checks', () => {
  test('refuse restarts that can demote a Patroni primary, unless the operator accepts that', () => {
    const patroniConflicts = [
      { id: 'abortedRenewal', severity: 'blocks', message: 'db', before: ['pause'], after: ['resume'] },
    ] as const;
    expect(() => plan(base, { patroniConflicts })).toThrow('can demote a PostgreSQL primary');
    expect(plan(base, { patroniConflicts, disconnectClients: true }).warnings.join()).toContain('resume');
    expect(plan(base, { patroniConflicts, taken: ['etcd0', 'etcd1', 'etcd2'] }).nodes).toEqual([]);
  });

  test.each(['true', '1', 'yes'])('refuse force-new-cluster=%s, even with --drop', (value) => {
    const drop = ['force-new-cluster'];
    expect(refused(withSetting('ETCD_FORCE_NEW_CLUSTER', value), { drop })).toEqual(['etcd1']);
    expect(plan(withSetting('ETCD_FORCE_NEW_CLUSTER', 'false')).completes).toBe(true);
  });

  const manifest = '/etc/kubernetes/manifests/etcd.yaml';
  const changed = withEtcd(() => ({
    files: [{ path: '/etc/etcd.env', role: 'environment', isChanged: true }],
  }));

  test.each<[string, InspectionFacts]>([
    [
      'two etcds on a host',
      withHost(({ etcds }) => ({ etcds: [...etcds, { ...etcds[0]!, pid: 8, wal: null }] })),
    ],
    ['a WAL of another cluster', withEtcd(({ wal }) => ({ wal: { ...wal!, clusterId: 'f'.repeat(16) } }))],
    [
      'a learner',
      { ...base, members: base.members.map((each, at) => (at === 1 ? { ...each, role: 'learner' } : each)) },
    ],
    ['an unhealthy member', withEndpoint({ isHealthy: false })],
    ['an alarm', { ...base, alarms: [{ type: 'NOSPACE', memberId: base.members[1]!.id }] }],
    ['a changed file', changed],
    ['incomplete settings', withEtcd(() => ({ isComplete: false }))],
    ['a container', withEtcd(() => ({ launcher: { kind: 'container' } }))],
    [
      'a stacked control plane',
      withEtcd(() => ({ launcher: { kind: 'staticPod', manifest, isControlPlane: true } })),
    ],
    ['a host without an agent', withHost(() => ({ etcds: [], error: 'no agent' }))],
    ['a revocation list', withSetting('ETCD_CLIENT_CRL_FILE', '/etc/ssl/etcd.crl')],
    ['a metrics URL on one member', withSetting('ETCD_LISTEN_METRICS_URLS', 'http://10.0.0.2:2381')],
    ['a different quota', withSetting('ETCD_QUOTA_BACKEND_BYTES', '8589934592')],
    [
      'a listener that would be closed',
      withEtcd(({ listeners }) => ({
        listeners: [...listeners, { url: 'https://10.0.0.2:4001', kind: 'client', clients: [] }],
      })),
    ],
  ])('a cluster with %s is refused', (_name, facts) => {
    // Every host is checked, even if only one is being adopted.
    expect(refused(facts, { node: 'etcd0' })).toEqual(['etcd1']);
  });

  test('mixed and unsupported etcd versions are refused', () => {
    expect(refused(withEndpoint({ version: '3.5.17' }))).toEqual(['cluster']);
    expect(refused(inspectionOfLayout({ ...inspectedLayouts.runbook, version: '3.2.32' }))).toHaveLength(3);
  });

  test('an etcd option that cannot be carried over blocks the adoption unless --drop names it', () => {
    const facts = withSetting('ETCD_CLIENT_CRL_FILE', '/etc/ssl/etcd.crl');
    expect(refused(facts, { drop: ['cors'] })).toEqual(['etcd1']);
    expect(plan(facts, { drop: ['client-crl-file'] }).warnings).toEqual([
      expect.stringContaining('client-crl-file'),
    ]);
  });

  test('a misspelled option in --drop is a usage error', () => {
    expect(() => plan(base, { drop: ['client-crl-flie'] })).toThrow(/does not have: client-crl-flie/);
    expect(plan(base, { drop: ['--cors', 'ETCD_LISTEN_CLIENT_URLS'] }).nodes).toHaveLength(3);
  });

  test('the settings for the v2 API, JWT tokens and the initial election tick advance are carried over to etcd.options', () => {
    const settings = {
      ETCD_ENABLE_V2: 'true',
      ETCD_INITIAL_ELECTION_TICK_ADVANCE: 'false',
      ETCD_AUTH_TOKEN: 'jwt,pub-key=/a,priv-key=/b,sign-method=RS256',
    };
    expect(plan(inspectionOfLayout({ ...inspectedLayouts.debian, settings })).topology.etcd.options).toEqual(
      settings,
    );
  });

  test('a host without an etcd binary is refused unless the topology sets etcd.install', () => {
    const check = { hasBinary: false };
    expect(refused(base, { check })).toHaveLength(3);
    expect(
      plan(base, { check, node: 'etcd2', own: { etcd: { install: { from: 'package' } } } }),
    ).toMatchObject({
      installs: ['etcd2'],
      completes: false,
    });
  });

  test('a cluster with fewer than three members requires --allow-downtime', () => {
    const two = {
      ...base,
      members: base.members.slice(0, 2),
      endpoints: base.endpoints.slice(0, 2),
      hosts: base.hosts.slice(0, 2),
    };
    const own = { nodes: stored.nodes.slice(0, 2) };
    expect(refused(two, { own })).toEqual([]);
    expect(plan(two, { own, allowDowntime: true }).nodes).toHaveLength(2);
  });

  test('a rerun skips adopted nodes, whose files the agent has rewritten', () => {
    expect(plan(changed, { taken: ['etcd1'] })).toMatchObject({ nodes: ['etcd0', 'etcd2'], completes: true });
  });
});

test.each<[string, InspectionFacts]>([
  ['a denied status request', withEndpoint({ status: null })],
  ['an unknown data directory', withEtcd(() => ({ dataDir: null }))],
  ['an unreadable WAL', withEtcd(() => ({ wal: null }))],
  ['no host in the topology', { ...base, hosts: base.hosts.filter((_, at) => at !== 1) }],
  [
    'a second peer URL',
    {
      ...base,
      members: base.members.map((each, at) =>
        at === 1 ? { ...each, peerURLs: [...each.peerURLs, 'https://10.0.1.2:2380'] } : each,
      ),
    },
  ],
])('a member with %s is not taken', (_, facts) => {
  expect(refused(facts)).toContain('etcd1');
});

test('an unhealthy member blocks the others even after it was taken', () => {
  expect(refused(withEndpoint({ isHealthy: false }), { taken: ['etcd1'] })).toEqual(['etcd1']);
});

test('a member whose data directory has moved since the first takeover is not taken', () => {
  const members = requireAdoptableMembers(
    withEtcd(({ dataDir }) => ({ dataDir: { ...dataDir!, path: '/moved' } })),
    [],
  );
  const checks = new Map(
    members.map(({ node }) => [node, { problems: [], warnings: [], hasBinary: true, walDisk: null }]),
  );
  const facts = {
    topology: plan(base).topology,
    members,
    checks,
    version: '3.5.16',
    taken: ['etcd0'],
    patroniConflicts: [],
    v2Keys: null,
  };
  expect(() =>
    planTakeover({ node: undefined, drop: [], allowDowntime: false, disconnectClients: false }, facts),
  ).toThrow('cannot be adopted');
});

test('a takeover during NOSPACE is refused with one etcdctl command that clears the alarm', () => {
  const facts = inspectionOfLayout(inspectedLayouts.kubespray);
  const alarms = facts.members.map(({ id }) => ({ type: 'NOSPACE', memberId: id }));
  const next = expect.stringMatching(
    /^.*\n\(export .* etcdctl alarm disarm\)\n.*\nthen run the same command again$/,
  );
  expect(() => requireAdoptableMembers({ ...facts, alarms }, [])).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ next }) }),
  );
});
