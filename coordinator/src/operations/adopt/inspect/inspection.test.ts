import { describe, expect, it } from 'vitest';
import { parseTopology } from '../../../store/topology/read.js';
import { annotatedTemplate } from '../../../store/topology/template.js';
import { inspectedLayouts, inspectionOfLayout } from '../../../testing/inspected-layouts.js';
import { requireAdoptableMembers } from '../take/plan/refuse-take.js';
import { draftTopology } from './plan/draft-topology.js';
import type { EtcdFacts, InspectionFacts } from './plan/facts.js';
import { planInspection } from './plan/plan-inspection.js';
import { renderTopology } from './topology-file.js';

const ids = (facts: InspectionFacts) => [...new Set(planInspection(facts).findings.map(({ id }) => id))];

function written(facts: InspectionFacts) {
  const draft = draftTopology(facts, planInspection(facts).members, 'found');
  const text = renderTopology(draft, facts.clusterId);
  return {
    ...parseTopology(text, 'cluster.yaml', () => '').topology,
    omitted: draft.omitted.join('\n'),
    text,
  };
}

const first = <T>(all: readonly T[], change: Partial<T>): T[] => [{ ...all[0]!, ...change }, ...all.slice(1)];

describe('inspecting common etcd installations', () => {
  it.each([
    [
      'runbook',
      'degraded',
      [
        'caKeyOnHost',
        'openAccess',
        'plaintextClient',
        'sharedCa',
        'sharedCertificate',
        'v2Api',
        'v2Keys',
        'authenticationDisabled',
      ],
    ],
    ['kubespray', 'degraded', ['caKeyOnHost', 'runsAsRoot', 'sharedCa', 'authenticationDisabled']],
    ['debian', 'degraded', ['openAccess', 'plaintextPeer', 'plaintextClient', 'authenticationDisabled']],
    ['pigsty', 'ok', ['sharedCa', 'versionAuthBypass']],
    ['kubeadm', 'ok', ['sharedCa', 'authenticationDisabled']],
  ] as const)(
    'a %s installation yields the expected findings, exit status and a valid topology',
    (name, exit, expected) => {
      const facts = inspectionOfLayout(inspectedLayouts[name]);
      expect(ids(facts)).toEqual(expected);
      expect(planInspection(facts).exit).toBe(exit);
      expect(written(facts).etcd.dataDir).toBe(inspectedLayouts[name].dataDir);
      expect(written({ ...facts, hosts: [] }).nodes.map(({ address }) => address)).toEqual([
        '10.0.0.1',
        '10.0.0.2',
        '10.0.0.3',
      ]);
    },
  );

  it.each([
    [null, false],
    ['the search timed out', true],
  ])(
    'the advice to enable authentication warns of Patroni unless it is known to be absent (%s)',
    (problem, warns) => {
      const facts = { ...inspectionOfLayout(inspectedLayouts.debian), patroni: { clusters: [], problem } };
      const { findings } = planInspection(facts);
      for (const id of ['openAccess', 'authenticationDisabled'])
        expect(findings.find((each) => each.id === id)?.fix?.includes('can demote a Patroni'), id).toBe(
          warns,
        );
      expect(findings.find(({ id }) => id === 'openAccess')?.fix).toContain('Give the clients certificates');
    },
  );

  it.each([
    [['1', '2', '3'], 1, true],
    [['1', '1', undefined], 1, false],
    [['1', '2', '3'], 3, false],
  ])('endpoints with the start times %j and %i members are separate servers: %s', (times, count, isFound) => {
    const found = inspectionOfLayout(inspectedLayouts.debian);
    const { memberId } = found.endpoints[0]!;
    const endpoints = times.map((startTime, at) => ({ ...found.endpoints[at]!, memberId, startTime }));
    const facts = { ...found, endpoints, members: found.members.slice(0, count), hosts: [] };
    const finding = planInspection(facts).findings.find(({ id }) => id === 'separateServers');
    expect(finding?.severity).toBe(isFound ? 'critical' : undefined);
    if (isFound)
      expect(() => requireAdoptableMembers(facts, [])).toThrow(
        expect.objectContaining({ parts: expect.objectContaining({ where: [finding!.message] }) }),
      );
  });

  it('the draft topology keeps timings, quota, options and certificate names, and lists the settings that it omits', () => {
    const runbook = written(inspectionOfLayout(inspectedLayouts.runbook));
    expect(runbook.etcd).toMatchObject({
      heartbeatInterval: 500,
      plaintext: { listenClient: ['127.0.0.1'] },
    });
    expect(runbook.nodes[0]).toEqual({ name: 'etcd0', address: '10.0.0.1', dns: ['etcd.example.org'] });
    expect(runbook.omitted).toContain('ETCD_AUTO_TLS');
    expect(runbook.text).toMatch(/^#.*\/etc\/etcd\/etcd-root-ca-key.pem/m);
    expect(written(inspectionOfLayout(inspectedLayouts.kubespray)).etcd).toMatchObject({
      heartbeatInterval: 100,
      autoCompactionRetention: '8',
      options: { ETCD_METRICS: 'basic' },
    });
    expect(written(inspectionOfLayout(inspectedLayouts.pigsty)).etcd.quotaBackendBytes).toBe(16 * 1024 ** 3);
    expect(written(inspectionOfLayout(inspectedLayouts.kubeadm)).omitted).toContain('INITIAL_CORRUPT_CHECK');
  });

  it.each([
    [{ ETCD_AUTO_COMPACTION_RETENTION: '8' }, ['periodic', '8']],
    [{ ETCD_AUTO_COMPACTION_MODE: 'revision', ETCD_AUTO_COMPACTION_RETENTION: '9' }, ['revision', '9']],
    [{ ETCD_AUTO_COMPACTION_MODE: 'periodic', ETCD_AUTO_COMPACTION_RETENTION: '0' }, [undefined, undefined]],
    [{ ETCD_AUTO_COMPACTION_MODE: 'periodic' }, [undefined, undefined]],
  ])(
    'the draft topology has both the auto-compaction mode and retention, or neither, for %j',
    (settings, expected) => {
      const { etcd } = written(inspectionOfLayout({ ...inspectedLayouts.debian, settings }));
      expect([etcd.autoCompactionMode, etcd.autoCompactionRetention]).toEqual(expected);
    },
  );

  it('the draft topology omits a WAL directory that lies inside the data directory', () => {
    const { etcd, omitted } = written(
      inspectionOfLayout({
        ...inspectedLayouts.debian,
        settings: { ETCD_WAL_DIR: '/var/lib/etcd/default/member/wal' },
      }),
    );
    expect([etcd.dataDir, etcd.walDir]).toEqual(['/var/lib/etcd/default', undefined]);
    expect(omitted).toContain('walDir');
  });

  it('values that are invalid in a topology are listed as omitted instead of being written to the draft', () => {
    const facts = inspectionOfLayout({
      version: '3.5.16',
      dataDir: '/my data',
      settings: { ETCD_QUOTA_BACKEND_BYTES: '99999999999' },
    });
    const { nodes, omitted, text } = written({
      ...facts,
      members: first(facts.members, { name: 'a\nhealing: 1', role: 'learner' }),
    });
    expect(nodes[0]!.name).toBe('member-00000000000000a0');
    expect(omitted).toMatch(/my data[\s\S]*quotaBackendBytes/);
    expect(text).not.toMatch(/^healing/m);
  });
});

describe('problems in an otherwise healthy cluster', () => {
  const baseline = inspectionOfLayout(inspectedLayouts.kubeadm);
  const etcd = baseline.hosts[0]!.etcds[0]!;
  const withEtcds = (...changes: Partial<EtcdFacts>[]) => ({
    hosts: first(baseline.hosts, { etcds: changes.map((change) => ({ ...etcd, ...change })) }),
  });
  const otherWal = { ...etcd.wal!, clusterId: 'f'.repeat(16) };
  const down = {
    clusterId: null,
    memberId: null,
    isHealthy: false,
    error: { kind: 'unreachable', reason: 'refused' },
  } as const;

  it.each<[string, Partial<InspectionFacts>]>([
    ['severalEtcds', withEtcds({ pid: 8, wal: otherWal, settings: [] }, {})],
    ['hostInOtherCluster', withEtcds({ wal: otherWal })],
    ['etcdNotRunning', withEtcds()],
    ['fileChanged', withEtcds({ files: [{ path: '/etc/etcd.env', role: 'environment', isChanged: true }] })],
    [
      'stackedControlPlane',
      withEtcds({ launcher: { kind: 'staticPod', manifest: '/m', isControlPlane: true } }),
    ],
    [
      'settingsDiffer',
      withEtcds({ settings: [{ name: 'ETCD_ELECTION_TIMEOUT', value: '5000', source: 'flag' }] }),
    ],
    [
      'settingUnsafe',
      withEtcds({ settings: [{ name: 'ETCD_FORCE_NEW_CLUSTER', value: 'true', source: 'flag' }] }),
    ],
    ['hostNotInspected', { hosts: first(baseline.hosts, { etcds: [], error: 'not enrolled' }) }],
    ['memberUnhealthy', { endpoints: first(baseline.endpoints, down) }],
    ['databaseNearQuota', { endpoints: first(baseline.endpoints, { quotaBytes: 1_000 }) }],
    [
      'otherCluster',
      {
        endpoints: [
          ...baseline.endpoints,
          { ...baseline.endpoints[0]!, url: 'https://10.0.0.9:2379', clusterId: 'f' },
        ],
      },
    ],
    ['alarm', { alarms: [{ memberId: baseline.members[1]!.id, type: 'NOSPACE' }] }],
    [
      'peerCertificateOptional',
      {
        ports: baseline.ports.map((port, at) =>
          at === 1 ? { ...port, clientCertificate: 'notRequired' } : port,
        ),
      },
    ],
    [
      'certificateExpired',
      {
        ports: first(baseline.ports, {
          certificate: { ...baseline.ports[0]!.certificate!, sha256: 'old', expiry: 'expired' },
        }),
      },
    ],
    ['versionUnsafe', inspectionOfLayout({ ...inspectedLayouts.kubeadm, version: '3.5.2' })],
    ['versionUnsupported', inspectionOfLayout({ ...inspectedLayouts.kubeadm, version: '3.2.15' })],
  ])('a cluster with the problem %s gets that finding and no other', (id, change) => {
    expect(ids({ ...baseline, ...change }).filter((each) => !ids(baseline).includes(each))).toEqual([id]);
  });

  it('matches hosts by peer URL when two members have swapped names', () => {
    const members = baseline.members.map((member, at) => ({
      ...member,
      name: ['etcd1', 'etcd0', 'etcd2'][at]!,
    }));
    const hosts = baseline.hosts.map((host) => ({ ...host, etcds: [{ ...host.etcds[0]!, wal: null }] }));
    const plan = planInspection({ ...baseline, members, hosts });
    expect(plan.members.map(({ name, host }) => `${name} ${host?.hostname}`)).toEqual([
      'etcd0 etcd1',
      'etcd1 etcd0',
      'etcd2 etcd2',
    ]);
    expect(plan.findings.filter(({ id }) => id === 'nameMismatch').map(({ node }) => node)).toEqual([
      'etcd0',
      'etcd1',
    ]);
  });

  it('reports a learner, and a voter that has never started', () => {
    expect(ids({ ...baseline, members: first(baseline.members, { role: 'learner' }) })).toContain('learner');
    expect(ids({ ...baseline, members: first(baseline.members, { started: false }) })).toContain(
      'memberUnstarted',
    );
  });

  it('reports quorum loss only if no voter answers a linearizable read', () => {
    const unreachable: InspectionFacts['endpoints'] = baseline.endpoints.map((each) => ({
      ...each,
      ...down,
    }));
    expect(planInspection({ ...baseline, endpoints: first(unreachable, baseline.endpoints[0]!) }).exit).toBe(
      'degraded',
    );
    expect(
      planInspection({
        ...baseline,
        endpoints: first(unreachable, { ...baseline.endpoints[0]!, isHealthy: false }),
      }).exit,
    ).toBe('noQuorum');
  });
});

it('NOSPACE comes with a command for every member, unless that would also disarm CORRUPT', () => {
  const facts = inspectionOfLayout(inspectedLayouts.kubespray);
  const fixFor = (...types: string[]) => {
    const alarms = types.map((type) => ({ type, memberId: facts.members[0]!.id }));
    return planInspection({ ...facts, alarms }).findings.find(({ id }) => id === 'alarm')?.fix;
  };
  expect(fixFor('NOSPACE')).toContain('=https://10.0.0.1:2379,https://10.0.0.2:2379,https://10.0.0.3:2379;');
  expect(fixFor('NOSPACE', 'CORRUPT')).not.toContain('compact');
});

it.each([
  ['runbook', true, 5, true],
  ['kubespray', true, 0, false],
  ['kubespray', false, 2, false],
  ['runbook', false, 1, true],
] as const)(
  'a long history in a %s cluster (agents: %s, compactions: %i) is reported: %s',
  (name, hasAgents, compactions, expected) => {
    const facts = { ...inspectionOfLayout(inspectedLayouts[name]), isHistoryUncompacted: true };
    const endpoints = facts.endpoints.map((each) => ({ ...each, compactions }));
    expect(
      ids({ ...facts, endpoints, hosts: hasAgents ? facts.hosts : [] }).includes('historyNotCompacted'),
    ).toBe(expected);
  },
);

describe('the backups of the written topology', () => {
  const { snapshots } = parseTopology(annotatedTemplate(undefined), 'cluster.yaml', () => '').topology;
  const running = (...versions: (string | null)[]): InspectionFacts => {
    const facts = inspectionOfLayout(inspectedLayouts.kubespray);
    return {
      ...facts,
      endpoints: facts.endpoints.map((each, at) => ({ ...each, version: versions[at] ?? null })),
    };
  };

  it('are those of the template, even if a member does not respond', () => {
    expect(snapshots).toMatchObject({ continuous: true });
    expect(written(running('3.4.23', '3.5.16', null)).snapshots).toEqual(snapshots);
  });

  it.each([
    ['3.4.23', '3.3.25'],
    ['3.7.5', '3.8.0'],
    [null, null],
  ])('omit the log archive if the members run %s and %s', (...versions) => {
    expect(written(running(...versions)).snapshots).toEqual({ ...snapshots, continuous: undefined });
  });
});
