import {
  type ConditionName,
  conditions,
  type HealStatus,
  healingPolicySchema,
  type NodeObservation,
  type WaitRule,
  waitRules,
} from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { healStatusOf } from '../../testing/healing.js';
import { statusFactsOf } from '../../testing/status-facts.js';
import { clusterStatus } from './cluster-status.js';
import type { ClusterStatusInputs } from './gather.js';

const dayMs = 86_400_000;
const healthy = statusFactsOf();
const verdictOf = (change: object) => clusterStatus({ ...healthy, ...change }).verdict;

function reporting(status: Partial<HealStatus>, waitDurations?: Record<string, number>): ClusterStatusInputs {
  return statusFactsOf({
    report: (node) => (node === 'n1' ? { healing: healStatusOf(node, status), waitDurations } : {}),
  });
}

function withEndpoints(change: object, count = 1) {
  const endpoints = healthy.observed?.endpoints.map((each, at) =>
    at < count ? { ...each, ...change } : each,
  );
  return { observed: { endpoints } };
}

function withSnapshots(settings: object) {
  const topology = { ...healthy.cluster.topology, snapshots: { every: '1h', ...settings } };
  return { cluster: { ...healthy.cluster, topology } };
}

const down = { health: { kind: 'unhealthy' } };
const neverSucceeded = { unchangedMs: dayMs, isComplete: true, agents: [] };
const archive = { history: '', lagMs: dayMs, problem: null, upload: null };

/** `status` trusts its own observation of these conditions. */
const observations: Record<Exclude<ConditionName, WaitRule> | 'quorumLost' | 'noSpace', object> = {
  quorumLost: withEndpoints(down, 3),
  noSpace: statusFactsOf({
    report: () => ({ observation: { waiting: [{ rule: 'noSpace' }] } as NodeObservation }),
  }),
  agentDown: statusFactsOf({ agent: { connected: false } }),
  specLost: reporting({ view: { ...healStatusOf('n1').view, generation: 0 } }),
  memberDown: withEndpoints(down),
  repairOverdue: withEndpoints(down),
  snapshotsOverdue: { ...withSnapshots({}), scheduleHistory: neverSucceeded },
  uploadsFailing: { ...withSnapshots({ s3: { bucket: 'b', prefix: '' } }), uploads: neverSucceeded },
  archiveDegraded: {
    ...statusFactsOf({ report: () => ({ log: { archive } }) }),
    ...withSnapshots({ continuous: true }),
  },
  certificateExpiring: { certificates: [{ node: 'n1', name: 'peer', notAfter: '2000-01-01T00:00:00Z' }] },
};

test.each(Object.entries(observations))('status fails if it observes %s', (name, facts) => {
  expect(verdictOf(facts)).toBe(name === 'quorumLost' ? 'noQuorum' : 'degraded');
});

test.each(waitRules.filter((rule) => !(rule in observations)))(
  'status reports %s as the table of conditions defines',
  (rule) => {
    const { needsOperator, statusDelayMs } = conditions[rule];
    const after = (ms: number) => verdictOf(reporting({ waiting: [{ rule, reason: '' }] }, { [rule]: ms }));
    expect(after(statusDelayMs)).toBe(needsOperator ? 'degraded' : 'ok');
    if (statusDelayMs > 0) expect(after(statusDelayMs - 1)).toBe('ok');
  },
);

test('watch mode is degraded only if it withholds a repair', () => {
  const policy = healingPolicySchema.parse({ mode: 'watch' });
  const waiting = [{ rule: 'rejoinHashDiffers', cause: 'mode', reason: '' }];
  expect(verdictOf(reporting({ policy }))).toBe('ok');
  expect(verdictOf(reporting({ policy, waiting }, { rejoinHashDiffers: dayMs }))).toBe('degraded');
});

test('an older agent reports no durations, so only its conditions without a delay count', () => {
  expect(verdictOf(reporting({ waiting: [{ rule: 'dnsFailure', reason: '' }] }))).toBe('ok');
  expect(verdictOf(reporting({ waiting: [{ rule: 'lowDiskSpace', reason: '' }] }))).toBe('degraded');
});

test('repeated outages are attributed to the affected node, not to the agent that reports them', () => {
  const waiting = [{ rule: 'repeatedOutages', reason: '', evidence: { nodes: 'n2' } }];
  const { findings } = clusterStatus(reporting({ waiting }));
  expect(findings.flatMap(({ headline = [] }) => headline)).toEqual(['action needed on n2']);
});

test('without a quorum, a stalled disk and a blocked port are suggested before a recovery', () => {
  const waiting = [{ rule: 'diskStalled', reason: '', evidence: { mountPoint: '/data' } }];
  const facts = { ...reporting({ waiting }), ...withEndpoints(down, 3) } as unknown as ClusterStatusInputs;
  expect(clusterStatus(facts).next.join('\n')).toMatch(
    /fsfreeze --unfreeze \/data\n.*coordinator check\n.*recover --dry-run/s,
  );
});

test('without a quorum, check is suggested only once', () => {
  const waiting = [{ rule: 'hostSilent', cause: 'linkDown', reason: '', evidence: { nodes: 'n2' } }];
  const facts = { ...reporting({ waiting }), ...withEndpoints(down, 3) } as unknown as ClusterStatusInputs;
  expect(clusterStatus(facts).next.filter((step) => step.endsWith('coordinator check'))).toHaveLength(1);
});
