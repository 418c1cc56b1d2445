import { expect, test } from 'vitest';
import { forbidsManualStart, isBriefPlannedStop } from './manual-start.js';
import type { ObservedState } from './observed-state.js';
import { planHeal } from './plan-heal.js';
import { journal, observed, stoppedState } from './testdata/observed-states.js';

const manualStop = { kind: 'inactive', stoppedCleanly: true, forMs: 1_000 } as const;

test.each<[string, boolean, Partial<ObservedState>]>([
  ['nothing else is wrong', false, {}],
  ['a repair has begun', true, { journal: journal() }],
  ['the node is fenced', true, { fencedBy: 99 }],
  ['the host may be a clone', true, { localNode: { ...observed().localNode, addressHere: false } }],
])(
  "after etcd is stopped manually, if %s, a manual start must wait for the agent's approval: %s",
  (_what, expected, change) => {
    const state = observed({ ...stoppedState(manualStop), ...change });
    expect(forbidsManualStart(state, planHeal(state))).toBe(expected);
  },
);

test('if the agent itself stopped etcd, the stop is reported only if it lasts, and as a planned operation', () => {
  const brief = observed(stoppedState({ ...manualStop, plannedStopAgeMs: 0 }));
  expect(isBriefPlannedStop(brief, planHeal(brief))).toBe(true);
  const longStop = observed(stoppedState({ ...manualStop, plannedStopAgeMs: 0, forMs: 20_000 }));
  expect(isBriefPlannedStop(longStop, planHeal(longStop))).toBe(false);
  expect(planHeal(longStop).waiting).toMatchObject([
    { reason: expect.stringContaining('planned operation') },
  ]);
});
