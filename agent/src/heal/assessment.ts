/** An observation, together with the state and the plan derived from it. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { Observation } from './observe-cluster.js';
import type { ObservedState } from './plan/observed-state.js';
import type { HealPlan } from './plan/plan-heal.js';

export interface Assessment {
  /** When the observation began. */
  readonly atMs: number;
  /** Version of the heal store when the observation began. Used to detect a later pause, operator request or step. */
  readonly version: number;
  readonly spec: MemberSpec;
  readonly observation: Observation;
  readonly observed: ObservedState;
  readonly plan: HealPlan;
}
