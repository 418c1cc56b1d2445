/** Test helpers for checking healing plans. Default values come from observed-states.ts. */
import { expect } from 'vitest';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import { observed } from './observed-states.js';

export const plannedStep = (state: ObservedState) => planHeal(state).decision?.step;
const reasonsOf = (state: ObservedState) =>
  planHeal(state)
    .waiting.map(({ rule, reason }) => `${rule}: ${reason}`)
    .join('\n');
export const dataDirFacts = (change: Partial<ObservedState['data']>): ObservedState['data'] => ({
  ...observed().data,
  ...change,
});
export const localNode = (change: Partial<ObservedState['localNode']>): ObservedState['localNode'] => ({
  ...observed().localNode,
  ...change,
});

export function expectWaiting(state: ObservedState, reason: RegExp): void {
  expect(plannedStep(state)).toBeUndefined();
  expect(reasonsOf(state)).toMatch(reason);
}
