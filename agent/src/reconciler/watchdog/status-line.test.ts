import { expect, test } from 'vitest';
import { type StatusLineInputs, statusLine } from './status-line.js';

const identity = { cluster: 'etcd-cluster', node: 'etcd1' };
const memberId = '8e9e05c52164694d' as never;
const healthy: StatusLineInputs = {
  spec: { generation: 3 },
  observed: {
    journal: undefined,
    pause: undefined,
    service: { kind: 'active' },
    own: {
      kind: 'answers',
      memberId,
      clusterId: memberId,
      leader: memberId,
      isLearner: false,
      healthy: true,
      appliedIndex: '1',
      dbSizeBytes: 1,
    },
  },
  plan: { decision: undefined, waiting: [] },
};
const idle = { waiting: [], expired: [], isSpecLost: false, isSpecAbsent: true };
const line = (change: Partial<StatusLineInputs['observed']>, plan: Partial<StatusLineInputs['plan']> = {}) =>
  statusLine({
    identity,
    assessment: {
      ...healthy,
      observed: { ...healthy.observed, ...change },
      plan: { ...healthy.plan, ...plan },
    },
    ...idle,
  });

test('shows what the agent is waiting for before it has a cluster', () => {
  expect(statusLine({ identity: undefined, assessment: undefined, ...idle })).toContain('join token');
  expect(statusLine({ identity, assessment: undefined, ...idle })).toMatch(
    /^etcd1 of etcd-cluster: waiting for a coordinator/,
  );
});

test('shows the node, cluster and generation of a healthy node', () => {
  expect(line({})).toBe('etcd1 of etcd-cluster, generation 3: healthy');
});

test('shows the stage and rule of a repair', () => {
  const journal = { stage: 'joining', rule: 'rejoinDataGone' } as StatusLineInputs['observed']['journal'];
  expect(line({ journal })).toBe('etcd1 of etcd-cluster, generation 3: repairing, joining (rejoinDataGone)');
});

test("shows etcd's state and the healing action that is waiting, with the reason", () => {
  const waiting = [{ rule: 'startEtcd', reason: 'no other agent answers' }];
  expect(line({ own: { kind: 'notAsked' }, service: { kind: 'inactive' } }, { waiting })).toBe(
    'etcd1 of etcd-cluster, generation 3: etcd is inactive; waiting on startEtcd: no other agent answers',
  );
  expect(line({ own: { kind: 'silent', why: 'no answer' } })).toContain('etcd is active but not responding');
});

test('does not expect a response while the unit only runs its start checks', () => {
  expect(line({ own: { kind: 'notAsked' }, service: { kind: 'activating', isInStartChecks: true } })).toBe(
    'etcd1 of etcd-cluster, generation 3: etcd.service is running its start checks',
  );
});

test('does not call a slow member healthy', () => {
  const waiting = [{ rule: 'slowMember', reason: 'etcd1 is slow (disk): a WAL sync takes 302 ms' }];
  expect(line({}, { waiting })).toMatch(/generation 3: slow; .*302 ms$/);
});

test('shows that healing is paused', () => {
  const pause = {} as NonNullable<StatusLineInputs['observed']['pause']>;
  expect(line({ pause })).toContain('healthy (healing is paused)');
});

test('does not call a node with expired certificates healthy', () => {
  expect(statusLine({ identity, assessment: healthy, ...idle, expired: ['etcd', 'peer'] })).toBe(
    'etcd1 of etcd-cluster, generation 3: expired certificates (etcd, peer); etcd serves open connections',
  );
});

test('distinguishes a lost member spec from a pending bootstrap', () => {
  expect(statusLine({ identity, assessment: undefined, ...idle, isSpecLost: true })).toMatch(
    /lost .*coordinator apply/,
  );
});

test('a retired node says that it was removed, and how to add it again', () => {
  const retirement = { at: '2026-01-01T00:00:00.000Z', by: 'the coordinator' };
  expect(statusLine({ identity, assessment: undefined, ...idle, isSpecLost: true, retirement })).toMatch(
    /retired: removed from the cluster.*coordinator apply -f FILE$/,
  );
});
