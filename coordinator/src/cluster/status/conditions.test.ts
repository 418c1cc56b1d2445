import {
  type ConditionName,
  conditions,
  type HealStatus,
  healingPolicySchema,
  type WaitRule,
  waitRules,
} from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { exitCodes } from '../../base/failure.js';
import { healStatusOf } from '../../testing/healing.js';
import { statusFactsOf } from '../../testing/status-facts.js';
import { diagnose } from './diagnose.js';
import type { ClusterStatusInputs } from './gather.js';

const dayMs = 86_400_000;
const healthy = statusFactsOf();

function verdictOf(change: object) {
  const { exit, problems } = diagnose({ ...healthy, ...change });
  expect(
    problems.some(({ severity }) => severity !== 'note'),
    'a problem explains the exit code',
  ).toBe(exit !== 'ok');
  return exit;
}

function reporting(status: Partial<HealStatus>, waitDurations?: Record<string, number>): ClusterStatusInputs {
  return statusFactsOf({ n1: { healing: status, report: { waitDurations } } });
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
const observations: Record<
  Exclude<ConditionName, WaitRule> | 'quorumLost' | 'noSpace' | 'disarmCorrupt' | 'hostSilent',
  object
> = {
  disarmCorrupt: statusFactsOf({ n1: { status: { errors: ['alarm:CORRUPT '] } } }),
  hostSilent: statusFactsOf({ n1: { etcd: 'silent', failure: 'noRoute' } }),
  quorumLost: withEndpoints(down, 3),
  noSpace: statusFactsOf({ n1: { status: { errors: ['alarm:NOSPACE '] } } }),
  agentDown: statusFactsOf({ n1: { failure: 'refused' } }),
  specLost: reporting({ view: { ...healStatusOf('n1').view, generation: 0 } }),
  memberDown: withEndpoints(down),
  repairOverdue: withEndpoints(down),
  snapshotsOverdue: { ...withSnapshots({}), scheduleHistory: neverSucceeded },
  uploadsFailing: { ...withSnapshots({ s3: { bucket: 'b', prefix: '' } }), uploads: neverSucceeded },
  archiveDegraded: {
    ...statusFactsOf({ n1: { report: { log: { archive } } } }),
    ...withSnapshots({ continuous: true }),
  },
  certificateExpiring: { certificates: [{ node: 'n1', name: 'peer', notAfter: '2000-01-01T00:00:00Z' }] },
};

test.each(Object.entries(observations))('status fails if it observes %s', (name, facts) => {
  expect(verdictOf(facts)).toBe(name === 'quorumLost' ? 'noQuorum' : 'degraded');
});

test('status fails as soon as the first snapshot has failed, and names the cause', () => {
  const after = (kind: string) => {
    const agents = [{ node: 'n1', events: [{ kind, message: 'no locks available', ageMs: 1_000 }] }];
    const scheduleHistory = { unchangedMs: 60_000, isComplete: true, agents };
    const change: object = { ...withSnapshots({}), scheduleHistory };
    return diagnose({ ...healthy, ...change });
  };
  expect(after('decided')).toMatchObject({ exit: 'ok', problems: [] });
  const { exit, problems } = after('failed');
  expect(exitCodes[exit]).toBe(3);
  expect(problems).toMatchObject([
    {
      id: 'snapshotsOverdue',
      cause: expect.stringContaining('no snapshot has succeeded yet'),
      detail: 'n1: no locks available',
    },
  ]);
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

test('if the durations cannot be read, only the conditions without a delay count', () => {
  expect(verdictOf(reporting({ waiting: [{ rule: 'dnsFailure', reason: '' }] }))).toBe('ok');
  expect(verdictOf(reporting({ waiting: [{ rule: 'lowDiskSpace', reason: '' }] }))).toBe('degraded');
});
