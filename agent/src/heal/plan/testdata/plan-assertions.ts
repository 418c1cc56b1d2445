/** Test helpers for checking healing plans. Default values come from observed-states.ts. */
import { expect } from 'vitest';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import { observed } from './observed-states.js';

export const stepOf = (seen: ObservedState) => planHeal(seen).decision?.step;
const reasonsOf = (seen: ObservedState) =>
  planHeal(seen)
    .waiting.map(({ rule, reason }) => `${rule}: ${reason}`)
    .join('\n');
export const data = (change: Partial<ObservedState['data']>): ObservedState['data'] => ({
  ...observed().data,
  ...change,
});
export const me = (change: Partial<ObservedState['me']>): ObservedState['me'] => ({
  ...observed().me,
  ...change,
});

export function waits(seen: ObservedState, reason: RegExp): void {
  expect(stepOf(seen)).toBeUndefined();
  expect(reasonsOf(seen)).toMatch(reason);
}
