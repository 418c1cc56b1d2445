/** The planner and the executors that the healing loop uses. */
import { healExecutors } from './execute/execute-heal.js';
import type { ObservedState } from './plan/observed-state.js';
import { type HealPlan, planHeal } from './plan/plan-heal.js';

/**
 * Parts of the healing loop that tests can replace. A test injects a deliberately broken part to verify that the
 * resulting bug is caught.
 */
export interface HealParts {
  readonly plan: (observed: ObservedState) => HealPlan;
  readonly executors: typeof healExecutors;
  /** If true, each membership change is revalidated against the current cluster state after the lock is acquired. */
  readonly decideAgain: boolean;
}
export const healParts: HealParts = {
  plan: (observed) => planHeal(observed),
  executors: healExecutors,
  decideAgain: true,
};
