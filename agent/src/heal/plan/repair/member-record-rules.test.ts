import { expect, it } from 'vitest';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import { cluster, observed, testMemberId } from '../testdata/observed-states.js';

type Wrong = Extract<ObservedState['rows'], { kind: 'wrong' }>;

function wrong(change: Partial<Wrong>, more: Partial<ObservedState> = {}): ObservedState {
  return observed({
    rows: { kind: 'wrong', learners: [testMemberId(1)], previousIds: [], writes: true, ...change },
    durations: { rowsWrong: 5_000 },
    ...more,
  });
}

it("a voter that etcd's database persistently records as a learner has its member record rewritten", () => {
  expect(planHeal(wrong({})).decision?.step).toEqual({ kind: 'writeRow', id: testMemberId(1) });
  expect(planHeal(wrong({}, { durations: { rowsWrong: 200 } }))).toMatchObject({
    decision: undefined,
    waiting: [],
  });
});

it("stale records of removed members in etcd's database are cleared by rewriting a voter's record", () => {
  expect(planHeal(wrong({ learners: [], previousIds: [testMemberId(7)] })).decision?.step).toEqual({
    kind: 'writeRow',
    id: testMemberId(0),
  });
});

it("incorrect member records in etcd's database are only reported if this etcd version cannot rewrite them", () => {
  const plan = planHeal(wrong({ writes: false }));
  expect(plan.decision).toBeUndefined();
  expect(plan.waiting).toMatchObject([{ rule: 'memberRows', evidence: { learners: 1, former: 0 } }]);
});

it("no member record in etcd's database is rewritten if the member list is unavailable or also shows a learner", () => {
  const unknown: ObservedState['cluster'] = { kind: 'unknown', why: 'no quorum', responding: 1 };
  expect(planHeal(wrong({}, { cluster: unknown })).decision).toBeUndefined();
  const known = cluster([0, 1, 2], [0, 1, 2]);
  if (known.kind !== 'known') expect.unreachable();
  const members = known.members.map((member) => ({ ...member, role: 'learner' as const }));
  expect(planHeal(wrong({}, { cluster: { ...known, members } })).decision).toBeUndefined();
});
