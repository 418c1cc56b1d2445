import { expect, it } from 'vitest';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import {
  cluster,
  journal,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
} from '../testdata/observed-states.js';
import { dataDirFacts, localNode as node } from '../testdata/plan-assertions.js';
import { asStoppedForDefrag, quorumBlocker, restartBlocker } from './offline-defrag.js';

const five = [0, 1, 2, 3, 4];

it.each<[string, Partial<ObservedState>]>([
  ['three healthy voters', {}],
  [
    'five voters, one of which is dead',
    { cluster: cluster(five, [0, 1, 2, 3]), peers: [peer(0), peer(1), peer(3), unreachablePeer(4)] },
  ],
])('a member may be stopped for offline defragmentation in a cluster of %s', (_, change) => {
  expect(quorumBlocker(observed(change))).toBeUndefined();
});

it.each<[string, Partial<ObservedState>, RegExp]>([
  ['there are two voters', { cluster: cluster([0, 2], [0, 2]) }, /at least three voters/],
  ['another voter is down', { cluster: cluster([0, 1, 2], [0, 2]) }, /1 of 3 voters would be healthy/],
  ['an agent is unreachable', { peers: [peer(0), unreachablePeer(1)] }, /agent on etcd1/],
  ['an agent has not polled yet', { peers: [peer(0), peer(1, { bootstrapId: null })] }, /agent on etcd1/],
  ['a repair is about to begin', { peers: [peer(0), peer(1, { intent: 'rejoin' })] }, /about to be stopped/],
  ['a peer is defragmenting', { peers: [peer(0, { maintenance: 'defragmenting' }), peer(1)] }, /about to be/],
  ['it is the leader', { cluster: cluster([0, 1, 2], [0, 1, 2], { leader: testMemberId(2) }) }, /leader/],
])('a member is not stopped for offline defragmentation if %s', (_, change, reason) => {
  expect(quorumBlocker(observed(change))).toMatch(reason);
});

it('a member is not stopped for offline defragmentation if it would restart with other settings or could not restart', () => {
  const { localNode } = observed();
  expect(restartBlocker(observed(), false)).toBeUndefined();
  expect(restartBlocker(observed(), true)).toMatch(/pending changes/);
  expect(restartBlocker(observed({ files: { kind: 'damaged', which: ['etcd.conf'] } }), false)).toBeDefined();
  expect(restartBlocker(observed({ localNode: { ...localNode, dnsProblem: 'no DNS' } }), false)).toBe(
    'no DNS',
  );
});

it.each<[string, Partial<ObservedState>]>([
  ['a repair is in progress', { journal: journal() }],
  ['a restore is in progress', { localNode: node({ underOperation: { operation: 'a', command: 'b' } }) }],
  ['it was removed', { localNode: node({ removedBy: 'operator' }) }],
  ['its service has failed', stoppedState()],
  ['its WAL is missing', { data: dataDirFacts({ wal: { kind: 'none' } }) }],
  ['its certificate has expired', { localNode: node({ certificate: { usable: false, why: 'expired' } }) }],
  ['its address has moved', { localNode: node({ addressHere: false }) }],
])('a member is not restarted for offline defragmentation if %s', (_, change) => {
  expect(restartBlocker(observed(change), false)).toBeDefined();
});

it("an operator's request to start etcd waits until offline defragmentation has replaced the database", () => {
  const requested = observed({
    service: { ...observed().service, kind: 'conditionFailed' },
    own: { kind: 'notAsked' },
  });
  expect(planHeal(requested).decision?.rule).toBe('startEtcd');
  expect(planHeal(asStoppedForDefrag(requested))).toMatchObject({
    decision: undefined,
    waiting: [{ rule: 'defragment' }],
  });
});

it('a member is not stopped during an alarm in which only restarted members check permissions', () => {
  const divergence = { skipsPermissions: true, isUnverified: true, revisions: undefined };
  expect(restartBlocker(observed({ divergence }), false)).toMatch(/can diverge/);
  const afterAlarm = { ...divergence, skipsPermissions: false };
  expect(restartBlocker(observed({ divergence: afterAlarm }), false)).toBeUndefined();
});
