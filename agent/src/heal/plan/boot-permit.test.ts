import { expect, test } from 'vitest';
import { planBootPermit, planStartVerdict } from './boot-permit.js';
import type { ObservedState } from './observed-state.js';
import { planHeal } from './plan-heal.js';
import {
  journal,
  observed,
  stoppedState,
  testMemberId,
  unreachablePeer,
  wipedState,
} from './testdata/observed-states.js';
import { dataDirFacts, expectWaiting, localNode, plannedStep } from './testdata/plan-assertions.js';

const blocked = stoppedState({ kind: 'conditionFailed' });
const outage = {
  cluster: { kind: 'unknown', why: 'no response', responding: 0 },
  peers: [unreachablePeer(1), unreachablePeer(2)],
} as const;
const checked = {
  kind: 'checked',
  position: { term: '2', index: '10' },
  why: 'its WAL ends at index 10',
  remembered: undefined,
  behind: false,
  forMs: 0,
} as const;
const behind = { disk: { ...checked, behind: true } };
const restoring = {
  localNode: localNode({ underOperation: { operation: 'x', command: 'coordinator restore --resume' } }),
};
const lateAddress = (forMs: number) => ({
  ...stoppedState({ kind: 'conditionFailed', forMs }),
  localNode: localNode({ addressHere: false }),
});
const otherCluster = {
  kind: 'present',
  clusterId: testMemberId(9) as never,
  memberId: testMemberId(9),
} as const;

test.each<[string, string, Partial<ObservedState>]>([
  ['the member is healthy', 'grant', {}],
  ['healing is in watch mode', 'grant', { policy: { ...observed().policy, mode: 'watch' } }],
  ['etcd is stopped', 'keep', stoppedState({ kind: 'inactive', stoppedCleanly: true })],
  ['the cluster has no quorum', 'keep', { ...blocked, ...outage }],
  ['the data is on another file system than before', 'keep', { data: dataDirFacts({ fileSystem: 'other' }) }],
  ['the node is fenced while etcd is running', 'revoke', { fencedBy: 99 }],
  ['the node was removed', 'revoke', { localNode: localNode({ removedBy: 'generation 9 excludes it' }) }],
  ['the disk was rolled back', 'revoke', { ...blocked, ...outage, ...behind }],
  [
    'the disk was rolled back and the address is not assigned yet',
    'revoke',
    { ...lateAddress(3_000), ...behind },
  ],
  ['a repair is about to begin', 'revoke', wipedState()],
  ['a repair is in progress', 'revoke', { journal: journal() }],
  ['an operator has requested a replacement', 'revoke', { order: { by: 'root' } }],
  ['a restore is in progress', 'revoke', restoring],
  ['the data belongs to another cluster', 'revoke', { data: dataDirFacts({ wal: otherCluster }) }],
  [
    'the installed etcd skips a minor version',
    'revoke',
    { localNode: localNode({ versionBlocker: '3.4 to 3.6' }) },
  ],
])('if %s, the decision for the boot permit is: %s', (_what, expected, change) => {
  const state = observed(change);
  expect(planBootPermit(state, planHeal(state))).toBe(expected);
});

test.each<[string, string | undefined, Partial<ObservedState>]>([
  ['the agent is waiting for its peers', 'wait', { ...outage, disk: checked }],
  ['the agent still has to start etcd', undefined, { disk: checked }],
  ['a repair is in progress', 'repair', { journal: journal() }],
  ['the member was removed manually', 'repair', { durations: { removed: 1 } }],
  ['the address is not assigned yet', 'wait', { ...lateAddress(3_000) }],
  ['the host has kept another address', 'refuse', { ...lateAddress(40_000) }],
  ['the node is fenced', 'refuse', { fencedBy: 99 }],
  ['a restore is in progress', 'refuse', restoring],
  ['the disk was rolled back and the others have no quorum', 'refuse', { ...outage, ...behind }],
])('if a start is blocked and %s, the verdict is: %s', (_what, expected, change) => {
  const state = observed({ ...blocked, ...change });
  expect(planStartVerdict(state, planHeal(state))?.kind).toBe(expected);
});

test('the verdict for a start that waits for the peers begins with the time left', () => {
  const state = observed({ ...blocked, ...outage, disk: checked, peerWait: { forMs: 30_000, quorums: [] } });
  expect(planStartVerdict(state, planHeal(state))?.reason).toMatch(/^etcd starts anyway in 30 s/);
});

test('after a crash loop, a requested start skips the backoff, but an automatic restart does not', () => {
  const service = { kind: 'conditionFailed', failedStarts: 7, forMs: 100 } as const;
  expectWaiting(observed({ ...stoppedState(service), disk: checked }), /attempt 8 in/);
  const requested = observed({ ...stoppedState({ ...service, isStartWaiting: true }), disk: checked });
  expect(plannedStep(requested)).toEqual({ kind: 'startEtcd', permit: 'boot' });
});

test.each([
  ['is unhealthy', { healthy: false }, {}],
  ['is a learner', { isLearner: true }, {}],
  ['runs as another member', { memberId: testMemberId(9) }, {}],
  ["has another member's WAL", {}, { memberId: testMemberId(9) }],
  ["has another cluster's WAL", {}, { clusterId: otherCluster.clusterId }],
])('even if no rule objects, the permit is not granted to an etcd that %s', (_, own, wal) => {
  const healthy = observed();
  const state = {
    ...healthy,
    own: { ...healthy.own, ...own },
    data: { ...healthy.data, wal: { ...healthy.data.wal, ...wal } },
  } as ObservedState;
  expect(planBootPermit(state, planHeal(healthy))).not.toBe('grant');
});
