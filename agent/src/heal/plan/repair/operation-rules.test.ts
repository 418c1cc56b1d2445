/** Tests how a node behaves during and after an operation that replaces its cluster. */
import { describe, expect, it } from 'vitest';
import type { ObservedState } from '../observed-state.js';
import {
  cluster,
  journal,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
  wipedState,
} from '../testdata/observed-states.js';
import { dataDirFacts, expectWaiting, localNode, plannedStep } from '../testdata/plan-assertions.js';

describe('when peers report a newly bootstrapped or restored cluster', () => {
  const peers = [peer(0, { generation: 5, clusterId: 'ffffffffffffffff' }), peer(1)];

  it('the local etcd is fenced (stopped until the coordinator reconfigures it) and its data is kept', () => {
    expect(plannedStep(observed({ peers }))).toEqual({ kind: 'stopEtcd' });
    expectWaiting(observed({ ...stoppedState(), peers, fencedBy: 5 }), /waiting for the coordinator/);
    expectWaiting(observed({ ...stoppedState(), fencedBy: 5 }), /waiting for the coordinator/);
  });

  it('the fence is recorded even if etcd is down, and enforced even if the peers become unreachable', () => {
    expect(plannedStep(observed({ ...stoppedState(), peers }))).toEqual({ kind: 'stopEtcd' });
    expect(plannedStep(observed({ fencedBy: 5, peers: [unreachablePeer(0), unreachablePeer(1)] }))).toEqual({
      kind: 'stopEtcd',
    });
  });

  it('the fence also applies during a pause and in watch mode', () => {
    const pause = { until: '2026-11-26T12:00:00Z', reason: 'night', by: 'ann' };
    expect(plannedStep(observed({ peers, pause }))).toEqual({ kind: 'stopEtcd' });
    const policy = { ...observed().policy, mode: 'watch' as const };
    expect(plannedStep(observed({ peers, policy }))).toEqual({ kind: 'stopEtcd' });
  });

  it('the fence is lifted once the coordinator sends this node a newer configuration', () => {
    expect(plannedStep(observed({ localNode: localNode({ generation: 6 }), fencedBy: 5 }))).toBeUndefined();
  });
});

it.each<[string, Partial<ObservedState>]>([
  ['a peer has a newer configuration for the same cluster', { peers: [peer(0, { generation: 5 })] }],
  ['a peer has no cluster ID yet', { peers: [peer(0, { generation: 5, clusterId: null })] }],
  ["a peer's other cluster is not newer", { peers: [peer(0, { clusterId: 'ffffffffffffffff' })] }],
  ['it has received the configuration that fenced it', { fencedBy: 1 }],
])('a node is not fenced if %s', (_, change) => {
  expect(plannedStep(observed(change))).toBeUndefined();
});

describe('an unfinished cluster-wide operation, such as a restore,', () => {
  const underOperation = {
    operation: '0c3f9f5e-6a5b-4d0e-9b0a-1d2e3f4a5b6c',
    command: 'coordinator restore --resume',
  };

  it('suspends all healing, and the agent names the command that resumes the operation', () => {
    for (const state of [observed(), wipedState(), observed({ ...stoppedState(), journal: journal() })])
      expectWaiting(
        { ...state, localNode: localNode({ underOperation }) },
        /operation: .*operation 0c3f.*coordinator restore --resume/,
      );
  });

  it('does not keep the local etcd running if a peer reports a newer cluster', () => {
    const peers = [peer(0, { generation: 5, clusterId: 'ffffffffffffffff' })];
    expect(plannedStep(observed({ localNode: localNode({ underOperation }), peers }))).toEqual({
      kind: 'stopEtcd',
    });
  });
});

describe('local data from a previous cluster that a restore or bootstrap has replaced', () => {
  const previous = 'f000000000000000' as ObservedState['localNode']['clusterId'];
  const withPreviousData = (change: Partial<ObservedState> = {}) =>
    observed({
      ...stoppedState({ kind: 'inactive', detail: '' }),
      localNode: localNode({ previousIds: [previous], memberId: testMemberId(7) }),
      data: dataDirFacts({
        wal: { kind: 'present', clusterId: previous, memberId: testMemberId(2) },
        started: false,
        startedHere: false,
      }),
      cluster: cluster([0, 1], [0, 1]),
      ...change,
    });

  it('causes etcd to be stopped, even during a pause', () => {
    const pause = { until: '2026-11-26T12:00:00Z', reason: 'night', by: 'ann' };
    const running = { service: observed().service, own: observed().own };
    expect(plannedStep(withPreviousData(running))).toEqual({ kind: 'stopEtcd' });
    expect(plannedStep(withPreviousData({ ...running, pause }))).toEqual({ kind: 'stopEtcd' });
  });

  it('keeps serving during the operation, until a peer shows that it has continued without this node', () => {
    const underOperation = { operation: '0c3f9f5e-6a5b-4d0e-9b0a-1d2e3f4a5b6c', command: 'resume' };
    const held = {
      service: observed().service,
      own: observed().own,
      localNode: localNode({ previousIds: [previous], underOperation }),
    };
    expect(plannedStep(withPreviousData(held))).toBeUndefined();
    const peers = [peer(0, { generation: 5 }), peer(1)];
    expect(plannedStep(withPreviousData({ ...held, peers }))).toEqual({ kind: 'stopEtcd' });
  });

  it('triggers a normal repair, subject to the usual safety checks', () => {
    expect(plannedStep(withPreviousData())).toEqual({ kind: 'beginRepair', oldId: testMemberId(7) });
    expectWaiting(withPreviousData({ watchedMs: 0 }), /rejoinFormer: .*watched/);
    expectWaiting(
      withPreviousData({ cluster: { kind: 'unknown', why: 'no answer', responding: 0 } }),
      /rejoinFormer: .*no answer/,
    );
  });

  it('is quarantined by the repair, which then adds a new member', () => {
    const started = journal({ rule: 'rejoinFormer', oldId: testMemberId(7) });
    expect(plannedStep(withPreviousData({ journal: started }))).toEqual({ kind: 'quarantineData' });
    const gone = dataDirFacts({ kind: 'missing', content: false, dir: undefined, wal: { kind: 'none' } });
    expect(plannedStep(withPreviousData({ journal: started, data: gone }))).toEqual({
      kind: 'addMember',
      role: 'learner',
    });
  });

  it('triggers a repair if the member started empty while its peers switched clusters', () => {
    const misled = dataDirFacts({ startedForOther: true });
    const stopped = { service: { ...observed().service, kind: 'inactive', stoppedCleanly: true } as const };
    expect(plannedStep(observed({ data: misled }))).toEqual({ kind: 'beginRepair', oldId: testMemberId(2) });
    expect(plannedStep(observed({ data: misled, ...stopped }))).toEqual({
      kind: 'beginRepair',
      oldId: testMemberId(2),
    });
    expectWaiting(observed({ data: misled, ...stopped, watchedMs: 0 }), /rejoinMisled: .*watched/);
  });

  it('is left untouched if its cluster ID is not among the previous cluster IDs known to the agent', () => {
    const other = withPreviousData({
      localNode: localNode({ previousIds: ['e000000000000000' as typeof previous] }),
    });
    expectWaiting(other, /foreignData: /);
    expectWaiting(
      { ...other, journal: journal({ rule: 'rejoinFormer', oldId: testMemberId(7) }) },
      /refusing to move.*cluster f000/,
    );
  });
});
