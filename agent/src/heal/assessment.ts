/** An assessment consists of one observation of the cluster, the state derived from it, and the resulting healing plan. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { Observation } from './observe-cluster.js';
import type { ObservedState } from './plan/observed-state.js';
import type { HealPlan } from './plan/plan-heal.js';

export interface Assessment {
  /** When the observation began. */
  readonly atMs: number;
  /**
   * Version of the stored healing state when the observation began. Used to detect whether a pause, an operator request
   * or a healing step has changed that state since.
   */
  readonly version: number;
  readonly spec: MemberSpec;
  readonly observation: Observation;
  readonly observed: ObservedState;
  readonly plan: HealPlan;
}
