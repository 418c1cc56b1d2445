import { type ConditionName, conditions, isWaitRule } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import type { ObservedState } from '../../../heal/plan/observed-state.js';
import { planHeal } from '../../../heal/plan/plan-heal.js';
import {
  cluster,
  journal,
  latency,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
  wipedState,
} from '../../../heal/plan/testdata/observed-states.js';
import { dataDirFacts, localNode } from '../../../heal/plan/testdata/plan-assertions.js';
import { findClusterProblems, type ProblemInputs } from './problems.js';

const hourMs = 3_600_000;
const later = '2027-01-01T00:00:00Z';
const noQuorum = { kind: 'unknown', why: 'timeout', responding: 1 } as const;
const hostDown = observed({ cluster: cluster([1, 2, 3], [1, 2]), peers: [peer(1), unreachablePeer(3)] });
const isolated = observed({ cluster: noQuorum, peers: [unreachablePeer(1), unreachablePeer(3)] });

function findings(state: ObservedState, change: Partial<ProblemInputs> = {}) {
  const { waiting } = planHeal(state);
  return findClusterProblems({
    observed: state,
    waiting,
    isChanging: false,
    expiring: [],
    repairMs: undefined,
    backups: undefined,
    ...change,
  });
}

function present(state: ObservedState, change: Partial<ProblemInputs> = {}): string[] {
  return Object.entries(findings(state, change)).flatMap(([type, check]) =>
    check === 'unknown' ? [] : check.map(({ node, alarm }) => `${type} ${node ?? alarm ?? ''}`.trim()),
  );
}

function backups(change: Partial<NonNullable<ProblemInputs['backups']>>): Partial<ProblemInputs> {
  return {
    backups: {
      everyMs: hourMs,
      unchangedMs: 9 * hourMs,
      ageMs: 0,
      failure: undefined,
      uploads: undefined,
      ...change,
    },
  };
}

test('a healthy cluster has no problem of any type', () => {
  expect(Object.values(findings(observed())).flat()).toEqual([]);
});

test("a host without the node's address names its own address in its problems", () => {
  const state = observed({ localNode: localNode({ addressHere: false }) });
  expect(findings(state, { otherAddresses: ['127.0.0.1', '::1', '10.0.0.9'] }).repairBlocked).toMatchObject([
    { summary: expect.stringMatching(/^the host at 10\.0\.0\.9 may be a clone of etcd2/) },
  ]);
});

test('peers report a node as unreachable if its host or only its agent is down', () => {
  expect(present(hostDown)).toEqual(['nodeUnreachable etcd3']);
  expect(present(observed({ peers: [peer(1), unreachablePeer(3)] }))).toEqual(['nodeUnreachable etcd3']);
  expect(present({ ...hostDown, localNode: localNode({ removed: ['etcd3'] }) })).toEqual([]);
});

test('peers report a member whose agent responds but has no configuration', () => {
  const peers = [peer(1), peer(3, { generation: 0, etcd: 'unknown' })];
  const summaries = (state: ObservedState) => findings(state).nodeUnreachable;
  expect(summaries({ ...hostDown, peers })).toMatchObject([{ summary: 'the member on etcd3 is down' }]);
  expect(summaries(observed({ cluster: cluster([1, 2, 3], [1, 2, 3]), peers }))).toMatchObject([
    { summary: 'the member on etcd3 is not managed' },
  ]);
  // A new node has no member yet.
  expect(summaries(observed({ cluster: cluster([1, 2], [1, 2]), peers }))).toEqual([]);
});

test('an agent without quorum reports quorum loss and does not report its peers as unreachable', () => {
  expect(present(isolated)).toEqual(['quorumLost']);
  expect(findings(isolated)).toMatchObject({ nodeUnreachable: 'unknown', alarmActive: 'unknown' });
});

test('a cluster whose reads time out has not lost its quorum while it commits', () => {
  const peers = [peer(1, { etcd: 'unhealthy' }), peer(3, { etcd: 'unhealthy' })];
  const slow = (quorum: 'committing' | 'undecided') => observed({ cluster: { ...noQuorum, quorum }, peers });
  expect(findings(slow('committing')).quorumLost).toEqual([]);
  expect(findings(slow('undecided')).quorumLost).toBe('unknown');
  expect(present(slow('committing'))).toEqual([]);
});

test('only an agent that reaches no other agent names its own node as a possible cause', () => {
  const namesItself = [{ summary: expect.stringContaining('etcd2') }];
  expect(findings(isolated).quorumLost).toMatchObject(namesItself);
  const withPeer = observed({ cluster: noQuorum, peers: [peer(1, { etcd: 'down' }), unreachablePeer(3)] });
  expect(findings(withPeer).quorumLost).toMatchObject([{ summary: expect.not.stringContaining('etcd2') }]);
});

test("a lost quorum is notified even if the agent's healing is waiting on something else, such as missing local data", () => {
  const state = wipedState({ cluster: noQuorum, peers: [unreachablePeer(1), unreachablePeer(3)] });
  expect(planHeal(state).waiting.map(({ rule }) => rule)).not.toContain('quorumLost');
  expect(present(state)).toContain('quorumLost');
});

test("the quorum is not lost while another agent's member serves reads", () => {
  expect(present(observed({ ...stoppedState(), cluster: noQuorum }))).toEqual(['repairBlocked etcd2']);
});

test('a repair is a problem only if it needs an operator or takes more than 30 minutes', () => {
  const repairing = wipedState({ journal: journal() });
  expect(present(repairing, { waiting: [], repairMs: 20 * 60_000 })).toEqual([]);
  expect(present(repairing, { waiting: [], repairMs: hourMs })).toEqual(['repairBlocked etcd2']);
  const waiting = [{ rule: 'resumeRepair', cause: 'otherDisk', reason: 'the volume is missing' }];
  expect(findings(repairing, { waiting, repairMs: 0 }).repairBlocked).toMatchObject([
    { detail: 'the volume is missing' },
  ]);
  const newDisk = wipedState({ data: dataDirFacts({ ...wipedState().data, fileSystem: 'other' }) });
  expect(findings(newDisk).repairBlocked).toMatchObject([{ next: 'coordinator explain etcd2' }]);
});

test('while healing is paused or a command is changing the cluster, stopped hosts and members are not notified, but lost quorum is', () => {
  const pause = { until: later, reason: 'rack maintenance', by: 'ops' };
  expect(present({ ...hostDown, pause })).toEqual([]);
  expect(present(hostDown, { isChanging: true })).toEqual([]);
  expect(present(observed(stoppedState()), { isChanging: true })).toEqual([]);
  expect(present({ ...isolated, pause }, { isChanging: true })).toEqual(['quorumLost']);
});

test('an outage during a restore is a problem only once the restore command is no longer running', () => {
  const restoring = {
    ...isolated,
    localNode: localNode({ underOperation: { operation: 'a', command: 'restore' } }),
  };
  expect(present(restoring, { isChanging: true })).toEqual([]);
  expect(present(restoring)).toEqual(['quorumLost', 'restoreUnfinished']);
});

test('an alarm is one problem, however many members raised it', () => {
  const alarms = [1, 3].map((node) => ({ type: 'NOSPACE' as const, memberId: testMemberId(node) }));
  expect(present(observed({ cluster: cluster([1, 2, 3], [1, 2, 3], { alarms }) }))).toEqual([
    'alarmActive NOSPACE',
  ]);
});

test('a full quota is a cluster-wide problem whose message names no key prefix', () => {
  const waiting = [{ rule: 'quotaFull', reason: 'the largest prefix is /customers/' }];
  expect(present(observed(), { waiting })).toEqual(['quotaFull']);
  expect(JSON.stringify(findings(observed(), { waiting }))).not.toContain('customers');
});

test('a configuration rollback and an expiring certificate are reported as problems of a specific node', () => {
  const waiting = [{ rule: 'rolledBack', reason: 'etcd exited' }];
  const expiring = [{ name: 'peer', notAfter: later }];
  expect(present(observed(), { waiting, expiring })).toEqual([
    'rolledBack etcd2',
    'certificateExpiring etcd2',
  ]);
});

test('snapshots are overdue if no agent has one from the last two intervals', () => {
  const ages = (ageMs: number | null) =>
    observed({ peers: [peer(1, { snapshotAgeMs: ageMs }), peer(3, { snapshotAgeMs: null })] });
  const old = backups({ ageMs: 3 * hourMs });
  expect(present(ages(hourMs), old)).toEqual([]);
  expect(present(ages(null), old)).toEqual(['snapshotsOverdue']);
  expect(present(ages(null), backups({ ageMs: null }))).toEqual(['snapshotsOverdue']);
  // A configuration change starts a new grace period, but resolves nothing.
  const changed = backups({ ageMs: 3 * hourMs, unchangedMs: hourMs });
  expect(findings(ages(null), changed).snapshotsOverdue).toBe('unknown');
  expect(findings(hostDown, old).snapshotsOverdue).toBe('unknown');
  expect(present(hostDown, backups({ ageMs: 3 * hourMs, failure: 'disk full' }))).toContain(
    'snapshotsOverdue',
  );
});

test('without a verified snapshot on any agent, one failed attempt is a problem at once', () => {
  const ages = (ageMs: number | null) =>
    observed({ peers: [peer(1, { snapshotAgeMs: ageMs }), peer(3, { snapshotAgeMs: null })] });
  const first = { ageMs: null, unchangedMs: 60_000 };
  const failed = backups({ ...first, failure: 'no locks available' });
  expect(present(ages(null), failed)).toEqual(['snapshotsOverdue']);
  expect(present(ages(null), backups(first))).toEqual([]);
  expect(present(ages(hourMs), failed)).toEqual([]);
  expect(present(hostDown, failed)).not.toContain('snapshotsOverdue');
});

test('uploads are a problem after failing for two intervals', () => {
  const failing = (ms: number) =>
    backups({ uploads: { isConfigured: true, failure: { forMs: ms, message: 'no route' } } });
  expect(present(observed(), failing(hourMs))).toEqual([]);
  expect(present(observed(), failing(3 * hourMs))).toEqual(['uploadsFailing etcd2']);
  const uploads = { isConfigured: false, failure: null };
  expect(present(observed(), backups({ uploads, unchangedMs: hourMs }))).toEqual([]);
  expect(present(observed(), backups({ uploads }))).toEqual(['uploadsFailing etcd2']);
});

test('a removed node reports no problems', () => {
  expect(
    Object.values(findings({ ...isolated, localNode: localNode({ removedBy: 'its spec' }) })).flat(),
  ).toEqual([]);
});

test('a member that cannot be repaired is not reported separately while the quorum is lost', () => {
  const waiting = [{ rule: 'startEtcd', cause: 'masked', reason: 'the unit is masked' }];
  const down = observed({
    ...stoppedState(),
    cluster: noQuorum,
    peers: [peer(1, { etcd: 'down' }), unreachablePeer(3)],
  });
  expect(present(down, { waiting })).toEqual(['quorumLost']);
  expect(present(observed(stoppedState()), { waiting })).toEqual(['repairBlocked etcd2']);
});

const slow = { cause: 'disk', figure: 'a WAL sync takes 302 ms', latencyMs: 302, forMs: 40_000 } as const;
const withLatency = (change: Partial<ObservedState['latency']>, state = observed()): ObservedState => ({
  ...state,
  latency: { ...state.latency, ...change },
});
const timingOut = observed({ own: { kind: 'silent', why: 'timeout' } });

test('a slow member is reported with its cause and figure, and not as a blocked repair', () => {
  const own = latency({ slow });
  expect(findings(withLatency({ own })).slowMember).toMatchObject([
    { summary: 'etcd2 is slow (disk): a WAL sync takes 302 ms', next: 'coordinator explain etcd2' },
  ]);
  expect(present(withLatency({ own }))).toEqual(['slowMember etcd2']);
  expect(present(withLatency({ own }, timingOut))).toEqual(['slowMember etcd2']);
});

test('a member whose reads time out waits for the verdict, and is blamed under a slow leader only if another follower serves reads', () => {
  expect(findings(timingOut).repairBlocked).toMatchObject([{ delayMsMin: 90_000 }]);
  const peers = [{ node: 'etcd1', latency: latency({ slow, isLeader: true }) }];
  const allFollowers = { ...timingOut, peers: [peer(1), peer(3, { etcd: 'unhealthy' })] };
  expect(present(withLatency({ peers }, allFollowers))).toEqual([]);
  expect(findings(withLatency({ peers }, timingOut)).repairBlocked).toMatchObject([{ delayMsMin: 90_000 }]);
});

test('a slow member is not resolved until the restarted agent has measured it again', () => {
  expect(findings(withLatency({ own: latency({ delayMs: null }) })).slowMember).toBe('unknown');
});

test('a degraded archive is reported with its cause, and is resolved only once it stops failing', () => {
  const check = (lagMs: number, kind?: 'archive' | 'noBase') =>
    findings(observed(), { archive: { lagMs, problem: kind ? { kind, text: 'the cause' } : null } })
      .archiveDegraded;
  expect(check(61_000, 'archive')).toMatchObject([
    { summary: 'the log archive on etcd2 is 61 s behind', detail: 'the cause' },
  ]);
  expect(check(0, 'noBase')).toMatchObject([{ summary: 'the log archive on etcd2 cannot be restored' }]);
  expect(check(0, 'archive')).toBe('unknown');
  expect(check(60_000)).toEqual([]);
});

const alarmed = (type: 'NOSPACE' | 'CORRUPT') =>
  observed({ cluster: cluster([1, 2, 3], [1, 2, 3], { alarms: [{ type, memberId: testMemberId(1) }] }) });

/** Every other condition must be reported from its wait alone. */
const situations: Partial<Record<ConditionName, Partial<ProblemInputs>>> = {
  quorumLost: { observed: isolated },
  hostSilent: { observed: hostDown },
  slowMember: { observed: withLatency({ own: latency({ slow }) }) },
  operation: {
    observed: observed({ localNode: localNode({ underOperation: { operation: 'a', command: 'restore' } }) }),
  },
  noSpace: { observed: alarmed('NOSPACE') },
  disarmCorrupt: { observed: alarmed('CORRUPT') },
  agentDown: { observed: observed({ peers: [peer(1), unreachablePeer(3)] }) },
  specLost: {
    observed: observed({
      cluster: cluster([1, 2, 3], [1, 2, 3]),
      peers: [peer(1), peer(3, { generation: 0 })],
    }),
  },
  memberDown: { observed: observed(stoppedState()) },
  repairOverdue: { repairMs: hourMs },
  snapshotsOverdue: backups({ ageMs: 3 * hourMs, failure: 'disk full' }),
  uploadsFailing: backups({ uploads: { isConfigured: false, failure: null } }),
  archiveDegraded: { archive: { lagMs: hourMs, problem: null } },
  certificateExpiring: { expiring: [{ name: 'peer', notAfter: later }] },
};

test.each(Object.entries(conditions))(
  'the webhook reports %s as the table of conditions defines',
  (name, condition) => {
    const situation = situations[name as ConditionName];
    const state = situation?.observed ?? observed();
    const waiting = isWaitRule(name)
      ? [{ rule: name, reason: 'the reason', evidence: { nodes: 'etcd3' } }]
      : [];
    const types = (change: Partial<ProblemInputs>) =>
      present(state, { ...situation, waiting, ...change }).map((key) => key.split(' ')[0]);
    const expected = condition.needsOperator ? [condition.webhook] : [];
    const during = (work: string) => (condition.mutedBy.some((each) => each === work) ? [] : expected);
    expect(types({})).toEqual(expected);
    expect(types({ isChanging: true })).toEqual(during('change'));
    expect(types({ observed: { ...state, pause: { until: later, reason: 'work', by: 'ops' } } })).toEqual(
      during('pause'),
    );
  },
);

const drainOf = (node: string) => ({ drain: { node, remainingMs: 60_000, hasRebooted: false } });
const stoppedByHand = observed(stoppedState({ kind: 'inactive', stoppedCleanly: true, forMs: 1_000 }));

test.each(['heal', 'watch'] as const)(
  'in the mode %s, a forgotten stop is reported with the command',
  (mode) => {
    const state = { ...stoppedByHand, policy: { ...stoppedByHand.policy, mode } };
    expect(findings(state).repairBlocked).toMatchObject([
      { summary: 'etcd was stopped on etcd2', next: 'coordinator restart etcd2' },
    ]);
    expect(present({ ...state, ...drainOf('etcd2') })).toEqual([]);
  },
);

test('a member that the agent is about to start is not reported with the shortest delay', () => {
  const starting = observed(stoppedState({ kind: 'inactive', stoppedCleanly: false, forMs: 1_000 }));
  expect(findings(starting, { waiting: [] }).repairBlocked).toMatchObject([{ delayMsMin: 30_000 }]);
});

test('a drain mutes the absence of its node, and nothing else', () => {
  expect(present({ ...hostDown, ...drainOf('etcd3') })).toEqual([]);
  expect(present({ ...hostDown, ...drainOf('etcd1') })).toEqual(['nodeUnreachable etcd3']);
  expect(present({ ...stoppedByHand, ...drainOf('etcd1') })).toEqual(['repairBlocked etcd2']);
  expect(present({ ...isolated, ...drainOf('etcd3') })).toEqual(['quorumLost']);
  const waiting = [{ rule: 'damagedDatabase', reason: 'a page is damaged' }];
  expect(present({ ...stoppedByHand, ...drainOf('etcd2') }, { waiting })).toEqual(['dataAtRisk etcd2']);
});
