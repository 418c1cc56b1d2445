/** The local node is etcd2, whose WAL syncs take 2 s. Neither linearizable reads nor its status request succeed. */
import type { MemberStatus } from '@etcd-agent/etcd';
import type { MemberLatency, SlowCause } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import type { LeaderTransferFacts, ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import {
  cluster,
  clusterId,
  journal,
  latency,
  observed,
  peer,
  testMemberId,
  unreachablePeer,
} from '../testdata/observed-states.js';

const slow = (delayMs: number, cause: SlowCause = 'disk'): MemberLatency =>
  latency({
    isLeader: true,
    delayMs,
    slow: { cause, figure: `a WAL sync takes ${delayMs} ms`, latencyMs: delayMs, forMs: 31_000 },
  });

function follower(node: number, change: Partial<MemberStatus> = {}) {
  const status: MemberStatus = {
    ...{
      version: '3.7.5',
      memberId: testMemberId(node),
      clusterId,
      leader: testMemberId(2),
      dbSizeBytes: 1,
      revision: '1',
    },
    ...{
      raftTerm: '7',
      raftIndex: '9000',
      raftAppliedIndex: '9000',
      errors: [],
      isLearner: false,
      ...change,
    },
  };
  return { node: `etcd${node}`, status };
}

interface Situation extends Partial<Omit<ObservedState, 'transfer' | 'own'>> {
  readonly own?: MemberLatency;
  /** The latencies of etcd0 and etcd1. */
  readonly others?: readonly (MemberLatency | undefined)[];
  readonly transfer?: Partial<LeaderTransferFacts>;
}

function plan({
  own = slow(2_000),
  others = [latency(), latency({ delayMs: 3 })],
  transfer,
  ...rest
}: Situation) {
  const peers = others.flatMap((each, at) =>
    each === undefined ? [] : [{ node: `etcd${at}`, latency: each }],
  );
  return planHeal(
    observed({
      own: { kind: 'silent', why: 'deadline exceeded' },
      cluster: { kind: 'unknown', why: 'deadline exceeded', responding: 2 },
      latency: { ...observed().latency, own, peers },
      transfer: {
        statuses: [follower(0), follower(1)],
        electionTimeoutMs: 2_500,
        ...{ localWork: undefined, lastClaim: undefined, failures: undefined, ...transfer },
      },
      ...rest,
    }),
  );
}

const { policy, localNode } = observed();
const pause = { until: '2026-11-25T13:00:00Z', by: 'operator', reason: 'test' };

it('moves leadership to the fastest follower, and names both members with their figures', () => {
  expect(plan({}).decision).toEqual({
    rule: 'moveSlowLeader',
    step: { kind: 'transferLeadership', to: testMemberId(0), node: 'etcd0', term: '7' },
    why: 'etcd2 is slow (disk): a WAL sync takes 2000 ms; moving leadership to etcd0, whose delay is 2 ms instead of 2000 ms',
    evidence: { from: 'etcd2', to: 'etcd0', cause: 'disk', delayMs: 2_000, toDelayMs: 2 },
  });
});

it.each<[string, Situation]>([
  ['is slower', { others: [latency({ delayMs: 9 }), latency()] }],
  ['is slow', { others: [slow(150), latency({ delayMs: 200 })] }],
  ['has just started', { others: [latency({ delayMs: null }), latency()] }],
  ['reports no latency', { others: [undefined, latency()] }],
  ['has a silent agent', { peers: [unreachablePeer(0), peer(1)] }],
  ['needs a repair', { peers: [peer(0, { intent: 'rejoin' }), peer(1)] }],
  ['is being removed', { localNode: { ...localNode, removed: ['etcd0'] } }],
  ['lags', { transfer: { statuses: [follower(0, { raftAppliedIndex: '1' }), follower(1)] } }],
  [
    'is a learner',
    { own: slow(300), transfer: { statuses: [follower(0, { isLearner: true }), follower(1)] } },
  ],
  [
    'is down, if the vote of the leader arrives in time',
    { own: slow(300), transfer: { statuses: [follower(1)] } },
  ],
])('passes over a follower that %s', (_, situation) => {
  expect(plan(situation).decision?.step).toMatchObject({ kind: 'transferLeadership', node: 'etcd1' });
});

it.each<[string, string, Situation]>([
  ['all members are slow', 'etcd1 is slow', { others: [slow(150), slow(150)] }],
  [
    'no follower is clearly faster',
    'is 700 ms, which is not 3 times',
    { others: [latency({ delayMs: 700 }), undefined] },
  ],
  ['the load is the cause', 'load would move', { own: slow(2_000, 'load') }],
  ['it has just recovered', 'only 9 ms', { own: { ...slow(2_000), delayMs: 9 } }],
  ['the rule is disabled', 'moveSlowLeader is false', { policy: { ...policy, moveSlowLeader: false } }],
  ['the mode is watch', 'would run transferLeadership', { policy: { ...policy, mode: 'watch' } }],
  ['healing is paused', 'would run transferLeadership', { pause }],
  ['a peer is paused', 'paused on etcd1', { peers: [peer(0), peer(1, { paused: true })] }],
  ['a command is running', 'coordinator restart', { transfer: { localWork: 'coordinator restart' } }],
  ['a peer defragments', 'defragmenting', { peers: [peer(0), peer(1, { maintenance: 'defragmenting' })] }],
  ['a repair has begun', 'repair of etcd1', { peers: [peer(0), peer(1, { intent: 'repairing' })] }],
  ['it moved recently', 'possible in', { transfer: { lastClaim: { term: '6', agoMs: 599_000 } } }],
  ['an attempt failed', 'next attempt', { transfer: { failures: { term: '7', count: 2, agoMs: 30_000 } } }],
  ['the election needs its vote', 'election timeout', { transfer: { statuses: [follower(0)] } }],
  [
    'the election needs the vote of a slow follower',
    'only 1 of 3 voters',
    { others: [slow(2_000), latency()] },
  ],
  [
    'the only follower is far behind the leader',
    'entries behind',
    { own: slow(300), transfer: { statuses: [follower(0), follower(2, { raftIndex: '90000' })] } },
  ],
  ['most agents report no latency', '1 of 3 agents', { others: [] }],
  ['data is corrupt', 'CORRUPT', { transfer: { statuses: [follower(0, { errors: ['alarm:CORRUPT'] })] } }],
])('says why it does nothing if %s', (_, text, situation) => {
  const { decision, waiting } = plan(situation);
  expect(decision).toBeUndefined();
  expect(waiting.find(({ rule }) => rule === 'moveSlowLeader')?.reason).toContain(text);
});

it.each<[string, true | undefined, Situation]>([
  ['all members are slow', true, { others: [slow(150), slow(150)] }],
  ['no follower is clearly faster', true, { others: [latency({ delayMs: 700 }), undefined] }],
  ['the load is the cause', true, { own: slow(2_000, 'load') }],
  ['one follower is fast', undefined, { others: [slow(2_000), latency()] }],
  ['no follower reports its latency', undefined, { others: [] }],
])('if %s, isFutile is %s', (_, isFutile, situation) => {
  const { evidence } = plan(situation).waiting.find(({ rule }) => rule === 'moveSlowLeader')!;
  expect(evidence?.isFutile).toBe(isFutile);
});

it('retries a failed transfer after the backoff, and does not wait indefinitely for a repair', () => {
  const transfer = {
    lastClaim: { term: '7', agoMs: 21_000 },
    failures: { term: '7', count: 1, agoMs: 21_000 },
  };
  expect(plan({ transfer }).decision?.rule).toBe('moveSlowLeader');
  const repairing = {
    peers: [peer(0), peer(1, { intent: 'repairing' })],
    durations: { peerRepairing: 121_000 },
  };
  expect(plan(repairing).decision?.rule).toBe('moveSlowLeader');
});

it('does not hide later rules in watch mode', () => {
  const { waiting } = plan({ policy: { ...policy, mode: 'watch' } });
  expect(waiting.at(-1)?.rule).not.toBe('moveSlowLeader');
});

it('does nothing during a restore', () => {
  const underOperation = { operation: 'restore', command: 'coordinator restore --resume' };
  expect(plan({ localNode: { ...localNode, underOperation } }).decision).toBeUndefined();
});

it('a leader that is being repaired hands over to a follower that is not slow', () => {
  const { own, data, latency: facts } = observed();
  const state = observed({
    journal: journal(),
    own: own.kind === 'answers' ? { ...own, leader: testMemberId(2) } : own,
    data: { ...data, wal: { kind: 'none' } },
    cluster: cluster([0, 1, 2], [0, 1, 2]),
    latency: { ...facts, peers: [{ node: 'etcd0', latency: slow(300) }] },
  });
  expect(planHeal(state).decision?.step).toEqual({ kind: 'moveLeader', to: testMemberId(1) });
});
