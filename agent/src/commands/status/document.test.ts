import { execFileSync } from 'node:child_process';
import type { MemberStatus } from '@etcd-agent/etcd';
import type { WaitReason } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { statusDocument } from './document.js';
import type { EtcdctlFacts, MemberProbe, StatusFacts } from './facts.js';
import { statusTable } from './table.js';

function probe(index: number, change: Partial<MemberProbe> = {}, leader = '0'): MemberProbe {
  const status = { memberId: `${index}`, leader, version: '3.5.30', raftTerm: '2', raftIndex: '9' };
  return {
    node: `etcd${index}`,
    endpoint: `https://[::1]:${2379 + index}`,
    isLocal: index === 0,
    status: status as MemberStatus,
    servesReads: true,
    members: undefined,
    alarms: [],
    failure: undefined,
    ...change,
  };
}

const failing = (kind: 'unreachable' | 'tls' | 'deadline') => ({
  servesReads: false,
  failure: { kind, reason: kind },
});
const down = (index: number, kind: 'unreachable' | 'tls' = 'unreachable') =>
  probe(index, { ...failing(kind), status: undefined });
const outOfDescriptors: MemberProbe = {
  ...down(0),
  failure: { kind: 'tls', reason: 'tlsv1 alert internal error' },
};
const etcdctl: EtcdctlFacts = {
  program: '/usr/bin/etcdctl',
  defaultsToV3: true,
  files: { ca: '/ca', cert: '/cert', key: '/key', login: undefined },
  hasProxy: false,
  needsSudo: false,
};
const healthy: StatusFacts = {
  hostname: 'host',
  now: new Date('2030-01-01T00:00:00Z'),
  stateDir: '/state',
  serviceManager: 'systemd',
  agentPid: 7,
  identity: { cluster: 'prod', node: 'etcd0' },
  token: undefined,
  spec: {
    unwanted: [],
    generation: 1,
    memberId: '0',
    cluster: { clusterId: 'c' },
    healing: {},
    etcd: { dataDir: '/data' },
  } as never,
  lacksAddress: false,
  dataDir: { kind: 'empty' },
  service: { kind: 'active', pid: 8 },
  probes: [probe(0), probe(1), probe(2)],
  certificates: [],
  activity: { pid: 7, action: null, pausedUntil: null, waiting: [], degrading: [] },
  startBlocked: undefined,
  isUnverified: false,
  etcdctl,
  configProblems: [],
  stateProblems: [],
};
const documentOf = (change: Partial<StatusFacts>) => statusDocument({ ...healthy, ...change });
const idsOf = (change: Partial<StatusFacts>) => documentOf(change).diagnosis.map(({ id }) => id);
const reporting = (...waiting: Omit<WaitReason, 'reason'>[]) => ({
  activity: { ...healthy.activity!, waiting: waiting.map((wait) => ({ ...wait, reason: 'why' })) },
});

test.each([
  ['healthy', 'serving', [], healthy.probes],
  ['degraded', 'degraded', ['memberUnhealthy'], [down(0), probe(1), probe(2)]],
  ['degraded', 'rejectingWrites', ['quotaExceeded'], [probe(0, { alarms: ['NOSPACE'] }), probe(1), probe(2)]],
  ['noQuorum', 'down', ['quorumLost'], [0, 1, 2].map((index) => probe(index, failing('deadline'), 'none'))],
  ['noQuorum', 'unknown', ['quorumLost'], [probe(0, failing('deadline'), 'none'), down(1), down(2)]],
  ['readsTimeOut', 'degraded', ['readsTimeOut'], [0, 1, 2].map((index) => probe(index, failing('deadline')))],
  ['unreachable', 'unknown', ['quorumLost'], [down(0), down(1), down(2)]],
  ['tlsFailure', 'unknown', ['tlsFailure'], [down(0, 'tls'), down(1, 'tls'), down(2)]],
])('a cluster is reported as %s (case %#)', (health, expected, ids, probes) => {
  const { cluster, verdict } = documentOf({ probes });
  expect(cluster?.health).toBe(health);
  expect(verdict).toBe(expected);
  expect(idsOf({ probes })).toEqual(ids);
});

test.each([
  ['an IP address', { lacksAddress: true, activity: undefined }],
  ['a running etcd', { lacksAddress: true, lacksEndpoint: true, service: healthy.service }],
  ['a DNS name and no agent', { agentPid: undefined, activity: undefined }],
  ['a DNS name', { activity: { ...healthy.activity!, waiting: [{ rule: 'wrongAddress', reason: '' }] } }],
])("the clone of a node with %s does not report the original's health as its own", (_, change) => {
  const document = documentOf({ service: { kind: 'inactive' }, ...change });
  expect(statusTable(document)).toMatch(/^member +unreachable: .*may be a clone/m);
  expect(document.cluster?.health).toBe('healthy');
});

test('a running member that has lost its peer address reports its own health', () => {
  expect(documentOf({ lacksAddress: true }).member?.health).toBe('healthy');
});

test('an expired certificate is named with the command that renews it', () => {
  const certificates = [
    { name: 'peer', sha256: '', notBefore: '2020-01-01T00:00:00.000Z', notAfter: '2029-12-31T00:00:00.000Z' },
  ];
  expect(statusTable(documentOf({ certificates }))).toMatch(
    /next: coordinator certs renew.*peer: EXPIRED at 2029-12-31/s,
  );
});

test("the unit's refusal is shown with its remedy, and so is an unverified start", () => {
  const document = documentOf({
    startBlocked: 'the disk is not verified\nto override: touch FILE\n',
    isUnverified: true,
  });
  expect(document.startBlocked).toEqual({
    reason: 'the disk is not verified',
    remedy: ['to override: touch FILE'],
  });
  expect(statusTable(document)).toMatch(/started without the agent.*is not verified\n +to override/s);
});

test('under sudo, the etcdctl command reads the password in the privileged shell and omits members that are down', () => {
  const files = { ...etcdctl.files, login: '/login' };
  const { command } = documentOf({
    probes: [down(0), probe(1), probe(2)],
    etcdctl: { ...etcdctl, files, needsSudo: true },
  }).etcdctl!;
  const words = execFileSync('sh', ['-c', command.replace(/^sudo/, "printf '%s\\n'")], { encoding: 'utf8' });
  expect(words.trim().split('\n')).toEqual([
    'sh',
    '-c',
    'ETCDCTL_ENDPOINTS="https://[::1]:2380,https://[::1]:2381" ETCDCTL_CACERT=/ca ETCDCTL_CERT=/cert ETCDCTL_KEY=/key ETCDCTL_USER="$(cat /login)" /usr/bin/etcdctl "$@"',
    ...['etcdctl', 'endpoint', 'status', '-w', 'table'],
  ]);
});

test("a membership command uses this host's etcdctl if there is one, because the coordinator may be elsewhere", () => {
  const reason = 'to remove it: eval "$(coordinator env)"; etcdctl member remove 1a';
  const activity = { ...healthy.activity!, waiting: [{ rule: 'rejoinRemoved', reason }] };
  const table = statusTable(documentOf({ activity }));
  expect(table).toMatch(/to remove it: ETCDCTL_ENDPOINTS=.* \/usr\/bin\/etcdctl member remove 1a/);
  expect(table).not.toContain('coordinator env');
  expect(statusTable(documentOf({ activity, etcdctl: { ...etcdctl, program: undefined } }))).toContain(
    reason,
  );
});

test('a node that missed its removal reports it as intentional, and no lost quorum', () => {
  const facts = { ...reporting({ rule: 'rejoinRemoved', cause: 'wanted' }), probes: [] };
  expect(idsOf({ ...facts, service: { kind: 'inactive' } })).toEqual(['nodeRetired']);
});

test('the cause leads, with the words and the action of the shared catalog', () => {
  const facts = {
    ...reporting({ rule: 'startEtcd', cause: 'masked' }),
    probes: [down(0), probe(1), probe(2)],
  };
  expect(statusTable(documentOf(facts))).toMatch(
    /^etcd0: .*\[etcdMasked\]\n.*\n {2}next: on etcd0: systemctl unmask.*\n\nagent /,
  );
  expect(documentOf(facts).waiting).toEqual([{ rule: 'startEtcd', reason: 'why' }]);
});

test.each<[string, Partial<StatusFacts>, string[]]>([
  ['outdated reports', reporting({ rule: 'quorumLost' }, { rule: 'noSpace' }, { rule: 'hostSilent' }), []],
  [
    'a lack of file descriptors',
    { probes: [outOfDescriptors, probe(1), probe(2)] },
    ['certificateUnreadable'],
  ],
  [
    'a lack of file descriptors on the only member',
    { probes: [outOfDescriptors] },
    ['certificateUnreadable'],
  ],
  [
    'an interrupted restore',
    { ...reporting({ rule: 'operation' }), probes: [down(0), down(1), down(2)] },
    ['missedRestore'],
  ],
  ['a routine wait', reporting({ rule: 'render' }), []],
  [
    'a dead peer',
    { ...reporting({ rule: 'hostSilent' }), probes: [probe(0), probe(1), down(2)] },
    ['hostDown'],
  ],
  [
    'a stopped agent in an outage',
    { agentPid: undefined, probes: [down(0), down(1), down(2)] },
    ['agentDown', 'quorumLost'],
  ],
  [
    'a stopped single node',
    { agentPid: undefined, service: { kind: 'inactive' }, probes: [down(0)] },
    ['agentDown'],
  ],
  ['an agent that cannot start', { agentPid: undefined, configProblems: ['typo'] }, ['agentConfigInvalid']],
  ['a clone', { lacksAddress: true, service: { kind: 'inactive' } }, ['wrongAddress']],
])('the diagnosis of %s', (_, facts, ids) => {
  expect(idsOf(facts)).toEqual(ids);
});

test('a wait degrades the verdict only once the agent says that it has lasted', () => {
  const { activity } = reporting({ rule: 'accessDenied' });
  expect(documentOf({ activity }).verdict).toBe('serving');
  expect(documentOf({ activity: { ...activity, degrading: ['accessDenied'] } }).verdict).toBe('degraded');
});

test.each([
  ['https://new:2380', []],
  ['https://old:2380', []],
  ['http://new:2380', [expect.stringMatching(/^unless .* member update 0 --peer-urls https:..new:2380$/)]],
])('a member that is listed as %s is corrected only if its spec lacks that URL', (url, expected) => {
  const spec = {
    ...healthy.spec,
    node: 'etcd0',
    etcd: { initialAdvertisePeerURLs: ['https://new:2380'] },
    initialCluster: [{ name: 'etcd0', peerURLs: ['https://old:2380'] }],
  } as never;
  const members = [{ id: '0', name: 'etcd0', role: 'voter', peerURLs: [url] }] as never;
  const { diagnosis } = documentOf({ spec, probes: [probe(0, { members })] });
  expect(diagnosis.map(({ action }) => action.text)).toEqual(expected);
});

test("without systemd, the advice names etcd's log file", () => {
  const document = documentOf({ etcdLog: '/state/etcd.log', probes: [down(0), probe(1), probe(2)] });
  expect(statusTable(document)).toContain('tail -n 100 /state/etcd.log');
});
