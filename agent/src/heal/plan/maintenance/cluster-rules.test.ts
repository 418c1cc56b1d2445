/** Tests the cluster-wide rules. Default values come from testdata/observed-states.ts. */
import { describe, expect, it } from 'vitest';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import {
  cluster,
  member,
  observed,
  peer,
  testMemberId,
  unreachablePeer,
  wipedState,
} from '../testdata/observed-states.js';
import { expectWaiting, localNode, plannedStep } from '../testdata/plan-assertions.js';

describe('a healthy cluster', () => {
  it('needs no healing action and reports nothing to wait for', () => {
    expect(planHeal(observed())).toEqual({ decision: undefined, waiting: [], intent: 'none' });
  });
});

describe('a problem that is reported but not repaired', () => {
  it.each<[string, Partial<ObservedState>, RegExp]>([
    [
      'NOSPACE',
      {
        cluster: cluster([0, 1, 2], [0, 1, 2], { alarms: [{ memberId: testMemberId(1), type: 'NOSPACE' }] }),
      },
      /NOSPACE alarm was raised/,
    ],
    [
      'an unreachable host',
      { cluster: cluster([0, 1, 2], [0, 2]), peers: [peer(0), unreachablePeer(1)] },
      /etcd1 \(60 s\).*not removed automatically/,
    ],
    [
      'quorum loss',
      {
        own: { kind: 'answers', ...(observed().own as object), healthy: false } as ObservedState['own'],
        cluster: { kind: 'unknown', why: 'no leader', responding: 1 },
      },
      /quorumLost: .*no leader/,
    ],
  ])('%s', (_, change, reason) => {
    expectWaiting(observed(change), reason);
  });
});

describe('an etcd member entry that belongs to no node', () => {
  const orphan = member(8, { name: '', started: false, role: 'learner', node: 'etcd8' });
  const state = (node: string, ms: number) =>
    observed({
      localNode: localNode({ node }),
      durations: { [`orphan:${testMemberId(8)}`]: ms },
      cluster: cluster([0, 1, 2], [0, 1, 2], { members: [member(0), member(1), member(2), orphan] }),
    });

  it('is removed after 15 minutes by the agent of the first healthy voter in name order', () => {
    expectWaiting(state('etcd0', 60_000), /removed after 15 min/);
    expect(plannedStep(state('etcd0', 901_000))).toEqual({ kind: 'removeOrphan', id: testMemberId(8) });
    expect(plannedStep(state('etcd2', 901_000))).toBeUndefined();
  });
});

describe('a cluster whose reads time out', () => {
  const unknown = { kind: 'unknown', why: 'timeout', responding: 2, reading: 0 } as const;
  const names = (state: ObservedState) => planHeal(state).waiting.map(({ rule, cause }) => cause ?? rule);

  it('is reported as slow while it has a quorum', () => {
    expectWaiting(
      observed({ cluster: { ...unknown, quorum: 'committing' } }),
      /readsTimeOut: .*still commits/,
    );
    expect(names(observed({ cluster: { ...unknown, quorum: 'undecided' } }))).toEqual(['readsTimeOut']);
    expect(names(observed({ cluster: { ...unknown, quorum: 'serving' } }))).toEqual([]);
  });

  it('still blocks a repair, but with a cause that does not lead to disaster recovery', () => {
    const state = wipedState({ cluster: { ...unknown, quorum: 'committing' } });
    expect(planHeal(state).decision).toBeUndefined();
    expect(names(state)).toEqual(['slowQuorum']);
    expect(names(wipedState({ cluster: unknown }))).toEqual(['quorum']);
  });
});

it.each([
  ['up', 60_000, 60_000, 'linkDown'],
  ['silent', 60_000, 60_000, undefined],
  ['up', 1_000, 60_000, undefined],
  ['up', 60_000, 1_000, undefined],
] as const)(
  'a host that is %s for a peer for %d ms, and unreachable for %d ms, has the cause %s',
  (agent, agentForMs, forMs, cause) => {
    const witness = peer(0, {
      sights: [{ node: 'etcd1', agent, agentForMs, etcd: 'unknown', etcdForMs: 0 }],
    });
    const state = observed({
      cluster: cluster([0, 1, 2], [0, 2]),
      peers: [witness, { node: 'etcd1', kind: 'silent', forMs, why: '' }],
    });
    expect(planHeal(state).waiting.map((wait) => [wait.rule, wait.cause])).toEqual([['hostSilent', cause]]);
  },
);
