import { describe, expect, test } from 'vitest';
import { guardQuorumWithout } from '../../heal/plan/guards/guards.js';
import type { ObservedState } from '../../heal/plan/observed-state.js';
import { planHeal } from '../../heal/plan/plan-heal.js';
import {
  cluster,
  journal,
  member,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
} from '../../heal/plan/testdata/observed-states.js';
import { type DrainInputs, planDrain } from './plan-drain.js';

const base = observed();
const drainOf = (node: string, hasRebooted = false) => ({ node, remainingMs: 600_000, hasRebooted });
const stopped = stoppedState({ kind: 'inactive', stoppedCleanly: true, forMs: 1_000 });
const noQuorum = { kind: 'unknown', why: 'timeout', responding: 1 } as const;
const seenServing = { node: 'etcd2', agent: 'up', agentForMs: 1, etcd: 'healthy', etcdForMs: 1 } as const;
const noSpace = { alarms: [{ memberId: testMemberId(1), type: 'NOSPACE' }] };

function decide(change: Partial<ObservedState>, inputs: Partial<DrainInputs> = {}) {
  const state = observed(change);
  return planDrain({
    observed: state,
    plan: planHeal(state),
    localWork: undefined,
    allowsDowntime: false,
    ...inputs,
  });
}

test('a follower may go if the agents of all other voters record the drain, and a leader hands over', () => {
  const ready = { kind: 'ready', voters: ['etcd0', 'etcd1'], claimsNeeded: 2 };
  expect(decide({})).toMatchObject({ ...ready, transferee: undefined });
  const leading = cluster([0, 1, 2], [0, 1, 2], { leader: testMemberId(2) });
  expect(decide({ cluster: leading })).toMatchObject({ ...ready, transferee: { node: 'etcd0' } });
});

test.each<[string, Partial<ObservedState>]>([
  ['etcd3 is not serving', { cluster: cluster([1, 2, 3], [1, 2]), peers: [peer(1), unreachablePeer(3)] }],
  ['no quorum is reachable', { cluster: noQuorum }],
  ['no quorum is reachable', { ...stopped, cluster: noQuorum }],
  ['etcd1 is drained for up to 10 min more', { drain: drainOf('etcd1') }],
  ['etcd1 is drained', { ...stopped, drain: drainOf('etcd1') }],
  ['etcd3 is being repaired', { peers: [peer(1), peer(3, { intent: 'rejoin' })] }],
  ['starting or not responding on etcd3', { peers: [peer(1), peer(3, { etcd: 'starting' })] }],
  ['etcd0 has not checked its member', { peers: [peer(0, { bootstrapId: null }), peer(1)] }],
  [
    'etcd4 is joining',
    {
      cluster: {
        ...cluster([1, 2, 3], [1, 2, 3]),
        members: [member(1), member(2), member(3), member(4, { role: 'learner' })],
      },
    },
  ],
  ['the NOSPACE alarm is active', { cluster: cluster([1, 2, 3], [1, 2, 3], noSpace) }],
  ['this member is being repaired', { journal: journal() }],
  ['might not start again', { data: { ...base.data, isHidden: true } }],
  [
    'might not start again: it skips',
    { localNode: { ...base.localNode, versionBlocker: 'it skips a version' } },
  ],
  ['but is not serving', { own: { kind: 'silent', why: 'timeout' }, cluster: cluster([1, 2, 3], [1, 3]) }],
  ['etcd is starting on this host', stoppedState({ kind: 'activating' })],
  ['etcd.service is masked', stoppedState({ kind: 'masked' })],
  [
    'another agent still reaches this member',
    { ...stopped, peers: [peer(0), peer(1, { sights: [seenServing] })] },
  ],
  [
    'etcd is starting on this host',
    { ...stoppedState({ kind: 'conditionFailed' }), disk: { kind: 'notChecked' } },
  ],
  [
    'a restore or recovery',
    { localNode: { ...base.localNode, underOperation: { operation: '1', command: 'restore' } } },
  ],
])('the host waits: %s', (reason, change) => {
  expect(decide(change)).toMatchObject({
    kind: 'blocked',
    reason: expect.stringContaining(reason),
    isFinal: false,
  });
});

test('a host with a stopped etcd needs only a majority of the agents', () => {
  expect(decide(stopped)).toMatchObject({ kind: 'ready', claimsNeeded: 1 });
  expect(decide(stopped, { localWork: 'coordinator restart' })).toMatchObject({ kind: 'blocked' });
});

test('two voters need --allow-downtime, which does not replace a quorum in a larger cluster', () => {
  const two = { cluster: cluster([1, 2], [1, 2]), peers: [peer(1)] };
  expect(decide(two)).toMatchObject({ kind: 'blocked', isFinal: true });
  expect(decide(two, { allowsDowntime: true })).toMatchObject({ kind: 'ready' });
  expect(decide({ cluster: cluster([1, 2, 3], [1, 2]) }, { allowsDowntime: true })).toMatchObject({
    kind: 'blocked',
  });
});

test('a removed node may go without a quorum', () => {
  const localNode = { ...base.localNode, removedBy: 'an operator' };
  expect(decide({ ...stopped, cluster: noQuorum, localNode })).toEqual({ kind: 'noMember' });
});

describe('during a drain', () => {
  const longStopped = stoppedState({ kind: 'inactive', stoppedCleanly: true, forMs: 3_600_000 });
  const waitOf = (drain: ObservedState['drain']) =>
    planHeal(observed({ ...longStopped, drain })).waiting.at(-1)?.cause;

  test('the agent leaves a manually stopped etcd alone, but only its own and only until the reboot', () => {
    expect(waitOf(drainOf('etcd2'))).toBe('stoppedByHand');
    expect(waitOf(drainOf('etcd2', true))).toBeUndefined();
    expect(waitOf(drainOf('etcd1'))).toBeUndefined();
  });

  test('a serving member is stopped only if the quorum needs neither it nor the drained one', () => {
    const mayStop = (nodes: number[], healthy: number[], change = {}) =>
      guardQuorumWithout(cluster(nodes, healthy, { drain: drainOf('etcd1'), ...change }), testMemberId(2)).ok;
    expect(mayStop([1, 2, 3], [1, 2, 3])).toBe(false);
    expect(mayStop([1, 2, 3, 4, 5], [1, 2, 3, 4, 5])).toBe(true);
    expect(mayStop([1, 2, 3], [1, 3])).toBe(true);
    expect(mayStop([1, 2, 3], [1, 2, 3], noSpace)).toBe(true);
  });
});
