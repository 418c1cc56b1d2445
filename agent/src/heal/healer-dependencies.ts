/** The planner and the executors that the healing loop uses. */
import { healExecutors } from './execute/execute-heal.js';
import type { ObservedState } from './plan/observed-state.js';
import { type HealPlan, planHeal } from './plan/plan-heal.js';

/**
 * Parts of the healing loop that tests can replace. A test injects a deliberately broken part to verify that the
 * resulting bug is caught.
 */
export interface HealerDependencies {
  readonly plan: (observed: ObservedState) => HealPlan;
  readonly executors: typeof healExecutors;
  /** If true, each membership change is revalidated against the current cluster state after the lock is acquired. */
  readonly replanUnderLock: boolean;
}
export const defaultHealerDependencies: HealerDependencies = {
  plan: (observed) => planHeal(observed),
  executors: healExecutors,
  replanUnderLock: true,
};
