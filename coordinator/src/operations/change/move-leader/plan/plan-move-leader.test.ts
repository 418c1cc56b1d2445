import { clusterId, type Member, type MemberStatus, memberId } from '@etcd-agent/etcd';
import type { MemberLatency, NodeLatency } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { type MemberLeadershipView, planMoveLeader } from './plan-move-leader.js';

const nodes = ['a', 'b', 'c'];
const listed = nodes.map((node) => ({ id: memberId(node), role: 'voter' }) as Member);

/** Three voters that follow `a`. */
function cluster(
  changes: Record<string, Partial<MemberStatus> | 'silent'> = {},
  isCorrupt = false,
): MemberLeadershipView[] {
  return nodes.map((node) => {
    const change = changes[node];
    if (change === 'silent') return { kind: 'silent', node, endpoint: node, why: 'no response' };
    const status: MemberStatus = {
      ...{ version: '3.7.5', memberId: memberId(node), clusterId: clusterId('1'), leader: memberId('a') },
      ...{ raftTerm: '2', raftIndex: '9000', raftAppliedIndex: '9000', revision: '1', dbSizeBytes: 1 },
      ...{ errors: [], isLearner: false, ...change },
    };
    return { kind: 'answers', node, endpoint: node, status, listed, isCorrupt, readMs: 2 };
  });
}

function slow(node: string, latencyMs: number): NodeLatency {
  const figure = `a WAL sync takes ${latencyMs} ms`;
  return { node, latency: { slow: { cause: 'disk', figure, latencyMs, forMs: 40_000 } } as MemberLatency };
}

it('transfers leadership to a voter that follows the leader, even if a third member is down', () => {
  expect(planMoveLeader('b', cluster({ c: 'silent' }), [])).toMatchObject({
    from: { node: 'a' },
    to: { node: 'b' },
    warnings: [],
  });
});

it('ignores an isolated member that still claims to be the leader', () => {
  const elected = { leader: memberId('b'), raftTerm: '3' };
  const { from, to } = planMoveLeader('b', cluster({ b: elected, c: elected }), []);
  expect([from.node, to.node]).toEqual(['b', 'b']);
});

it('without a node, chooses a follower that has caught up and is not slow, or else the least slow one', () => {
  const choice = (views: MemberLeadershipView[], ...latencies: NodeLatency[]) =>
    planMoveLeader(undefined, views, latencies).to.node;
  expect(choice(cluster())).toBe('b');
  expect(choice(cluster({ b: { raftAppliedIndex: '1' } }))).toBe('c');
  expect(choice(cluster(), slow('b', 300))).toBe('c');
  expect(choice(cluster(), slow('b', 900), slow('c', 300))).toBe('c');
});

it('accepts a slow target with a warning', () => {
  expect(planMoveLeader('b', cluster(), [slow('b', 300)]).warnings).toEqual([
    'warning: b is slow (disk): a WAL sync takes 300 ms',
  ]);
});

it('avoids a member with a high delay but no verdict yet, and warns if it is the target', () => {
  const delays = (...all: number[]) =>
    all.map((delayMs, at) => ({ node: nodes[at]!, latency: { slow: null, delayMs } as MemberLatency }));
  expect(planMoveLeader(undefined, cluster(), delays(2, 300, 2)).to.node).toBe('c');
  expect(planMoveLeader(undefined, cluster(), delays(2, 90, 2))).toMatchObject({
    to: { node: 'b' },
    warnings: [],
  });
  expect(planMoveLeader('b', cluster(), delays(2, 300, 2)).warnings.join()).toContain(
    'b adds a delay of 300 ms',
  );
  expect(planMoveLeader('b', cluster(), delays(280, 300, 2)).warnings).toEqual([]);
});

it('refuses a target whose reads time out, unless reads are slow on every member', () => {
  const reads = (...all: number[]) => cluster().map((view, at) => ({ ...view, readMs: all[at]! }));
  const failed = Number.POSITIVE_INFINITY;
  expect(() => planMoveLeader('b', reads(2, failed, 2), [])).toThrow('reads time out on b');
  expect(planMoveLeader(undefined, reads(2, failed, 2), []).to.node).toBe('c');
  expect(planMoveLeader('b', reads(failed, failed, failed), []).to.node).toBe('b');
  expect(planMoveLeader('b', reads(2_000, failed, 4_000), []).to.node).toBe('b');
});

it.each<[string, string, MemberLeadershipView[]]>([
  ['a learner', 'b', cluster({ b: { isLearner: true } })],
  ['a member that is down', 'b', cluster({ b: 'silent' })],
  ['an isolated member', 'b', cluster({ b: { leader: 'none' } })],
  ['a member that lags', 'b', cluster({ b: { raftAppliedIndex: '1' } })],
  ['a member of another cluster', 'b', cluster({ b: { memberId: memberId('f') } })],
  ['a removed node', 'd', cluster()],
  ['a transfer from an unreachable leader', 'b', cluster({ a: 'silent' })],
  ['a leader that no quorum follows', 'b', cluster({ b: { raftTerm: '1' }, c: 'silent' })],
  ['a corrupt cluster', 'b', cluster({}, true)],
])('refuses %s', (_, node, views) => {
  expect(() => planMoveLeader(node, views, [])).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ exit: 'refused' }) }),
  );
});
