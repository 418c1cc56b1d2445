/** An assessment consists of one observation of the cluster, the state derived from it, and the resulting healing plan. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { StoredIdentity } from '../host/state/store.js';
import type { ClusterObservation } from './observe/cluster/observe-cluster.js';
import type { ObservedState } from './plan/observed-state.js';
import type { HealPlan } from './plan/plan-heal.js';

export interface HealAssessment {
  /** When the observation began. */
  readonly atMs: number;
  /**
   * The version of the stored healing state at the start of the observation. Used to detect later changes made by a
   * pause, an operator request or a healing step.
   */
  readonly version: number;
  readonly identity: StoredIdentity;
  readonly spec: MemberSpec;
  readonly observation: ClusterObservation;
  readonly observed: ObservedState;
  readonly plan: HealPlan;
}
