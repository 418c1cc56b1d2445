import { expect, it } from 'vitest';
import type { ObservedState } from './observed-state.js';
import { planHeal } from './plan-heal.js';
import { cluster, id, observed } from './testdata/observed-states.js';

type Wrong = Extract<ObservedState['rows'], { kind: 'wrong' }>;

function wrong(change: Partial<Wrong>, more: Partial<ObservedState> = {}): ObservedState {
  return observed({
    rows: { kind: 'wrong', learners: [id(1)], former: [], writes: true, ...change },
    durations: { rowsWrong: 5_000 },
    ...more,
  });
}

it('a voter stored as a learner in the database has its row rewritten if the mismatch persists', () => {
  expect(planHeal(wrong({})).decision?.step).toEqual({ kind: 'writeRow', id: id(1) });
  expect(planHeal(wrong({}, { durations: { rowsWrong: 200 } }))).toMatchObject({
    decision: undefined,
    waiting: [],
  });
});

it("stale rows of removed members are cleared by rewriting a voter's row", () => {
  expect(planHeal(wrong({ learners: [], former: [id(7)] })).decision?.step).toEqual({
    kind: 'writeRow',
    id: id(0),
  });
});

it('wrong rows are only reported if this etcd version cannot rewrite them', () => {
  const plan = planHeal(wrong({ writes: false }));
  expect(plan.decision).toBeUndefined();
  expect(plan.waiting).toMatchObject([{ rule: 'memberRows', evidence: { learners: 1, former: 0 } }]);
});

it('no row is written if the member list is unavailable or shows the member as a learner', () => {
  const unknown: ObservedState['cluster'] = { kind: 'unknown', why: 'no quorum', answering: 1 };
  expect(planHeal(wrong({}, { cluster: unknown })).decision).toBeUndefined();
  const known = cluster([0, 1, 2], [0, 1, 2]);
  if (known.kind !== 'known') expect.unreachable();
  const members = known.members.map((member) => ({ ...member, role: 'learner' as const }));
  expect(planHeal(wrong({}, { cluster: { ...known, members } })).decision).toBeUndefined();
});
