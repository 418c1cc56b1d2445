/** Decides how the healing loop treats an etcd that was stopped on request. */
import { decideDataUse } from '../../host/plan/data-use.js';
import { isStopped } from './conditions.js';
import { findHazards } from './hazards.js';
import type { ObservedState } from './observed-state.js';
import type { HealPlan } from './plan-heal.js';

/** A planned restart keeps etcd down for less than this. */
const plannedStopMsMax = 10_000;

/**
 * Whether an operator's start must wait for the agent, even on unchanged data. This is the case if any rule before
 * `startEtcd` applies, for example because the node is fenced or is being repaired.
 */
export function forbidsManualStart(observed: ObservedState, { decision, waiting }: HealPlan): boolean {
  if (!isStopped(observed)) return false;
  const rule = decision?.rule ?? waiting.at(-1)?.rule;
  return rule !== 'startEtcd' || decideDataUse('plannedRestart', findHazards(observed)).kind === 'refused';
}

/** Whether etcd is only down for a moment because the agent is restarting it, which is not worth an event. */
export function isBriefPlannedStop({ service }: ObservedState, { decision, waiting }: HealPlan): boolean {
  const isOnlyStopped = decision === undefined && waiting.at(-1)?.rule === 'startEtcd';
  return isOnlyStopped && service.plannedStopAgeMs !== undefined && service.forMs < plannedStopMsMax;
}
