import type { MemberId, MemberStatus } from '@etcd-agent/etcd';
import { describe, expect, it } from 'vitest';
import { FakeCluster } from '../../testing/fake-cluster.js';
import { ObservationHistory } from './observation-history.js';
import type { ClusterObservation } from './observe-cluster.js';

const memberId = '8e9e05c52164694d' as MemberId;

/** An observation of a single member at `index`. Omit `index` for an unreachable member. */
function observation(
  index?: number,
  { reads = true, commit = index, applied = index } = {},
): ClusterObservation {
  const status =
    index === undefined
      ? undefined
      : { memberId, raftTerm: '2', raftIndex: String(commit), raftAppliedIndex: String(applied) };
  return {
    light: false,
    endpoints: [
      {
        node: 'etcd0',
        admin: undefined,
        status: status as MemberStatus | undefined,
        list: status !== undefined && reads ? [] : undefined,
        local: undefined,
        permitted: undefined,
        why: '',
      },
    ],
    peers: [],
  };
}

/** Adds an observation with zero duration. */
function addObservation(
  observationHistory: ObservationHistory,
  observation: ClusterObservation,
  nowMs: number,
): void {
  observationHistory.add(observation, nowMs, nowMs);
}

it('the duration of a condition, such as an unresponsive etcd, counts from its first observation or a known earlier start', () => {
  const observationHistory = new ObservationHistory([]);
  observationHistory.durations([], 2_000);
  expect(observationHistory.durations(['silent', 'removed'], 5_000, { silent: 3_000 })).toEqual({
    silent: 2_000,
    removed: 1,
  });
  expect(observationHistory.durations(['silent'], 6_000, { silent: 5_500 })).toEqual({ silent: 3_000 });
  expect(observationHistory.durations([], 7_000, { silent: 6_500 })).toEqual({});
});

it('the time that the agent itself stalled during a poll does not count toward how long etcd has been unresponsive', () => {
  const observationHistory = new ObservationHistory([]);
  observationHistory.durations([], 2_000);
  expect(observationHistory.durations(['silent'], 62_000, { silent: 3_000 })).toEqual({ silent: 1 });
});

describe("a member's raft term and index, which the agent records to detect a rolled-back disk,", () => {
  it('are recorded only after a later read through the member succeeds', () => {
    const observationHistory = new ObservationHistory([]);
    addObservation(observationHistory, observation(5), 0);
    expect(observationHistory.positions()).toEqual([]);
    addObservation(observationHistory, observation(9, { reads: false }), 60_000);
    expect(observationHistory.positions()).toEqual([]);
    addObservation(observationHistory, observation(10), 61_000);
    expect(observationHistory.positions()).toEqual([{ memberId, term: '2', index: '9' }]);
  });

  it.each([
    ['the commit index has advanced twice', [5, 5, 6, 7, 8], {}, '6'],
    ['the commit index has advanced once', [5, 5, 6, 6], {}, undefined],
    ['the commit index has fallen in between', [5, 6, 3, 4], {}, undefined],
    ['only the applied index advances', [5, 6, 7, 8], { commit: 9 }, undefined],
    ['etcd reports no commit index', [5, 6, 7, 8], { applied: 0 }, undefined],
  ])('are recorded without a read only after further commits: %s', (_, indexes, status, index) => {
    const history = new ObservationHistory([]);
    for (const [ms, each] of indexes.entries())
      addObservation(history, observation(each, { reads: false, ...status }), ms);
    expect(history.positions()[0]?.index).toBe(index);
  });

  it('are not recorded if the member later reports a lower index', () => {
    const observationHistory = new ObservationHistory([]);
    addObservation(observationHistory, observation(9), 0);
    addObservation(observationHistory, observation(8), 2_000);
    expect(observationHistory.positions()).toEqual([]);
  });

  it('are not recorded if the member becomes unreachable, because it may not have persisted those entries', () => {
    const observationHistory = new ObservationHistory([]);
    addObservation(observationHistory, observation(5), 0);
    addObservation(observationHistory, observation(), 60_000);
    expect(observationHistory.positions()).toEqual([]);
  });

  it('are recorded when the member returns if they were seen just before its outage', () => {
    const observationHistory = new ObservationHistory([]);
    addObservation(observationHistory, observation(5), 0);
    addObservation(observationHistory, observation(7, { reads: false }), 2_000);
    addObservation(observationHistory, observation(), 6_000);
    addObservation(observationHistory, observation(20), 60_000);
    expect(observationHistory.positions()).toEqual([{ memberId, term: '2', index: '7' }]);
  });

  it('are never replaced by lower ones', () => {
    const observationHistory = new ObservationHistory([{ memberId, term: '2', index: '50' }]);
    addObservation(observationHistory, observation(5), 0);
    addObservation(observationHistory, observation(6), 20_000);
    expect(observationHistory.positions()).toEqual([{ memberId, term: '2', index: '50' }]);
  });

  it('are not recorded from a poll whose disk read is older than the term and index', () => {
    const observationHistory = new ObservationHistory([]);
    addObservation(observationHistory, observation(5), 1_000);
    observationHistory.add(observation(5), 2_000, 900);
    expect(observationHistory.positions()).toEqual([]);
    observationHistory.add(observation(5), 3_000, 1_000);
    expect(observationHistory.positions()).toEqual([{ memberId, term: '2', index: '5' }]);
  });
});

it("a condition's timer restarts after the condition was false or the agent was suspended", () => {
  const history = new ObservationHistory([]);
  const goneAt = (atMs: number) => history.durations(['dataGone'], atMs).dataGone;
  expect([0, 1_000].map(goneAt)).toEqual([1, 1_000]);
  history.durations([], 2_000);
  expect([3_000, 18_000, 33_001].map(goneAt)).toEqual([1, 15_000, 1]);
});

it("a member's state is timed from its last change", () => {
  const history = new ObservationHistory([]);
  const changes = [{}, {}, { list: undefined }, { list: undefined, status: undefined }];
  const states = changes.map((change, atMs) => {
    history.add(new FakeCluster().observation([change]), atMs, atMs);
    const { etcd, etcdForMs } = history.of('etcd0', atMs);
    return `${etcd} ${etcdForMs}`;
  });
  expect(states).toEqual(['healthy 0', 'healthy 1', 'unhealthy 0', 'silent 0']);
});

it('a recorded position advances with the applied index, and never moves back', () => {
  const etcd = new FakeCluster();
  const known = [
    { memberId: etcd.status(0).memberId, term: '1', index: '1' },
    { memberId: etcd.status(1).memberId, term: '10', index: '10' },
  ];
  const history = new ObservationHistory(known);
  for (const atMs of [0, 1]) history.add(etcd.observation(), atMs, atMs);
  expect(history.positions().slice(0, 2)).toEqual([{ ...known[0], term: '2', index: '3' }, known[1]]);
});
