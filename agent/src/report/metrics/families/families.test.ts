import { readFileSync } from 'node:fs';
import { conditions, healingPolicySchema, type MemberSpec, waitRules } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import type { EndpointObservation } from '../../../heal/observe/cluster/observe-cluster.js';
import type { ObservedState } from '../../../heal/plan/observed-state.js';
import { planHeal } from '../../../heal/plan/plan-heal.js';
import {
  cluster,
  latency,
  member,
  observed,
  peer,
  testMemberId,
  unreachablePeer,
} from '../../../heal/plan/testdata/observed-states.js';
import { renderMetrics } from '../render.js';
import { allMetrics, metricFamilies } from './families.js';
import type { MetricInputs } from './metric-inputs.js';

const hourMs = 3_600_000;
const now = new Date('2030-01-01T00:00:00Z');
const ago = (hours: number) => new Date(now.getTime() - hours * hourMs);
const spec = {
  node: 'etcd2',
  agents: [1, 2, 3].map((node) => ({ name: `etcd${node}` })),
  unwanted: [],
  healing: healingPolicySchema.parse({}),
  etcd: { options: {} },
} as unknown as MemberSpec;
const scheduled = { ...spec, snapshots: { everyMs: hourMs }, s3: {} } as MemberSpec;

function assessment(change: Partial<ObservedState> = {}, serving = [1, 2, 3], ageMs = 0) {
  const state = observed({ cluster: cluster([1, 2, 3], [1, 2, 3]), peers: [peer(1), peer(3)], ...change });
  const endpoints = [1, 2, 3].map(
    (node) => ({ node: `etcd${node}`, list: serving.includes(node) ? [] : undefined }) as EndpointObservation,
  );
  return {
    observed: state,
    plan: planHeal(state),
    observation: { light: false, endpoints, peers: [] },
    ageMs,
  };
}

function facts(change: Partial<MetricInputs> = {}): MetricInputs {
  return {
    ...{ now, spec, assessment: assessment(), localWaits: [], counters: {}, offsets: [], space: [] },
    ...{ pause: undefined, restart: undefined, uploads: undefined, certificates: [] },
    ...{
      memory: undefined,
      load: undefined,
      disks: undefined,
      isChangePlanned: false,
      isDefragmenting: false,
    },
    agent: { version: '1', startedAt: now, rssBytes: 1, cpuMicros: 1 },
    monitor: { notBefore: ago(80_000), notAfter: ago(-10_000) },
    snapshot: { ageMs: null, isFailing: false },
    specChangedMs: ago(3).getTime(),
    ...change,
  };
}

/** Returns the samples by name and label values, such as `cluster_health healthy`. */
function metrics(change: Partial<MetricInputs> = {}): Record<string, number> {
  return Object.fromEntries(
    metricFamilies(facts(change)).flatMap(({ name, samples }) =>
      samples.map(({ labels, value }) => [
        [name.replace('etcd_agent_', ''), ...Object.values(labels)].join(' '),
        value,
      ]),
    ),
  );
}

const unknown = { kind: 'unknown', why: '', responding: 1 } as const;
const learner = [member(1), member(2), member(3, { role: 'learner' })];

test.each([
  ['every member is healthy', assessment(), 'healthy', 1],
  ['a member is down', assessment({ cluster: cluster([1, 2, 3], [1, 2]) }), 'degraded', 0],
  ['an agent is down', assessment({ peers: [peer(1), unreachablePeer(3)] }), 'degraded', 1],
  [
    'a node is a learner',
    assessment({ cluster: cluster([1, 2, 3], [1, 2], { members: learner }) }),
    'degraded',
    0,
  ],
  [
    'an alarm is active',
    assessment({
      cluster: cluster([1, 2, 3], [1, 2, 3], { alarms: [{ type: 'NOSPACE', memberId: testMemberId(1) }] }),
    }),
    'degraded',
    1,
  ],
  ['the member list is changing', assessment({ cluster: unknown }, [1, 3]), 'degraded', 0],
  [
    'reads time out but writes commit',
    assessment({ cluster: { ...unknown, quorum: 'committing' } }, []),
    'degraded',
    0,
  ],
  ['no member serves reads', assessment({ cluster: unknown }, []), 'no_quorum', 0],
])('reports cluster health and tolerated failures if %s', (_, assessment, state, tolerated) => {
  expect(metrics({ assessment })).toMatchObject({
    [`cluster_health ${state}`]: 1,
    cluster_failures_tolerated: tolerated,
  });
});

test('no health metrics are exported if the last observation is stale or the node has been removed', () => {
  for (const change of [
    { assessment: assessment({}, [1, 2, 3], 121_000) },
    { spec: { ...spec, unwanted: ['etcd2'] } },
  ])
    expect(
      Object.keys(metrics(change)).filter((name) => /^(cluster|peer|member_healthy)/.test(name)),
    ).toEqual([]);
});

test('a slow member degrades the cluster, and its cause and figure are exported', () => {
  const slow = { cause: 'disk', figure: '', latencyMs: 302, forMs: 0 } as const;
  const own = latency({
    slow,
    figures: { ...latency().figures, roundTripMs: 0.4, commitMs: null, ioPressure: 12.5 },
  });
  const found = metrics({ assessment: assessment({ latency: { ...observed().latency, own } }) });
  expect(found).toMatchObject({
    'cluster_health degraded': 1,
    member_healthy: 1,
    'member_slow disk': 1,
    'member_slow cpu': 0,
    member_slow_latency_seconds: 0.302,
    'member_latency_seconds round_trip': 0.0004,
    'host_pressure_ratio io': 0.125,
  });
  expect(found).not.toHaveProperty(['member_latency_seconds commit']);
  expect(metrics()).toMatchObject({ 'member_slow disk': 0 });
  expect(metrics()).not.toHaveProperty('member_slow_latency_seconds');
});

test('only known reasons for blocked healing become metric labels, and only some of them signal that an operator is needed', () => {
  const wait = (rule: string, cause?: string) => ({ rule, reason: '', ...(cause && { cause }) });
  const passing = metrics({ localWaits: [wait('startEtcd', 'stoppedByHand'), wait('anythingElse')] });
  expect(passing).toMatchObject({ 'repair_blocked startEtcd stoppedByHand false': 1, person_needed: 0 });
  expect(metrics({ localWaits: [wait('rolledBack')] })).toMatchObject({ rolled_back: 1, person_needed: 1 });
});

test('the first of several CA certificates to expire is reported, and degrades the cluster', () => {
  const ca = (name: string, hours: number) => ({
    name,
    sha256: '',
    notBefore: ago(80_000).toISOString(),
    notAfter: ago(-hours).toISOString(),
  });
  const certificates = [ca('etcd CA', 9_000), ca('etcd CA in use', 24), ca('former etcd CA', 5_000)];
  expect(metrics({ certificates })).toMatchObject({
    'certificate_expiry_timestamp_seconds etcd_ca': ago(-24).getTime() / 1_000,
    'certificate_renewal_timestamp_seconds etcd_ca': ago(29 * 24).getTime() / 1_000,
    'cluster_health degraded': 1,
  });
});

test('the metrics report snapshots as overdue only if no node has a recent one, assuming an unreachable node may have one', () => {
  const none = peer(1, { snapshotAgeMs: null });
  const overdue = (peers: ObservedState['peers'], change: Partial<MetricInputs> = {}) =>
    metrics({ spec: scheduled, assessment: assessment({ peers }), ...change })['snapshot_overdue local'];
  const old = [none, peer(3, { snapshotAgeMs: 3 * hourMs })];
  expect(overdue(old)).toBe(1);
  expect(overdue(old, { specChangedMs: ago(1).getTime() })).toBe(0);
  expect(overdue([none, peer(3, { snapshotAgeMs: hourMs })])).toBe(0);
  expect(overdue([none, unreachablePeer(3)])).toBe(0);
  expect(overdue([none, unreachablePeer(3)], { snapshot: { ageMs: null, isFailing: true } })).toBe(1);
});

test('the metrics report the age of the last uploaded snapshot, and uploads as overdue after two intervals of failure', () => {
  const uploads = (hours: number) =>
    ({
      newest: { takenAt: ago(5).toISOString() },
      failure: { since: ago(hours).toISOString() },
    }) as MetricInputs['uploads'];
  expect(metrics({ spec: scheduled, uploads: uploads(1) })).toMatchObject({
    'snapshot_age_seconds offsite': 5 * 3_600,
    'snapshot_failing offsite': 1,
    'snapshot_overdue offsite': 0,
  });
  expect(metrics({ spec: scheduled, uploads: uploads(3) })['snapshot_overdue offsite']).toBe(1);
});

test('the text format has counters and gauges, and each series once', async () => {
  const wait = { rule: 'rolledBack', reason: '' };
  const { text } = await renderMetrics(facts({ counters: { rollbacks_total: 2 }, localWaits: [wait, wait] }));
  expect(text).toContain('# TYPE etcd_agent_rollbacks_total counter\netcd_agent_rollbacks_total 2\n');
  expect(text.match(/^etcd_agent_repair_blocked.*/gm)).toEqual([
    'etcd_agent_repair_blocked{rule="rolledBack",cause="none",needs_person="true"} 1',
  ]);
});

test('the manual lists every metric', () => {
  const manual = readFileSync(new URL('../../../../../docs/reference/metrics.md', import.meta.url), 'utf8');
  expect(
    Object.keys(allMetrics(facts())).filter((name) => !new RegExp(`\`${name}[\`{]`).test(manual)),
  ).toEqual([]);
});

test.each([
  [60, null, 0, 'healthy'],
  [61, { kind: 'upload', text: '' }, 0, 'degraded'],
  [0, { kind: 'replay', text: '' }, 1, 'degraded'],
] as const)(
  'exports an archive that lags by %i s with the problem %j',
  (lag, problem, unrestorable, state) => {
    const recent = { spec: scheduled, snapshot: { ageMs: 0, isFailing: false } };
    expect(Object.keys(metrics(recent)).filter((name) => name.startsWith('archive'))).toEqual([]);
    expect(metrics({ ...recent, archive: { lagMs: lag * 1_000, problem } })).toMatchObject({
      archive_lag_seconds: lag,
      archive_unrestorable: unrestorable,
      [`cluster_health ${state}`]: 1,
    });
  },
);

test.each(waitRules)('the metrics report %s as the table of conditions defines', (rule) => {
  const { needsOperator, statusDelayMs } = conditions[rule];
  expect(
    metrics({ localWaits: [{ rule, reason: '' }], waitDurations: { [rule]: statusDelayMs } }),
  ).toMatchObject({
    [`repair_blocked ${rule} none ${needsOperator}`]: 1,
    'cluster_health degraded': Number(needsOperator),
  });
});
