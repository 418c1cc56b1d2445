/** The only way to begin a replacement, whichever rule found the evidence. */
import { formatGuardReasons } from '@etcd-agent/protocol';
import { areGuardsTransient, failedGuards, guardFailureCause, repairStartGuards } from '../guards/guards.js';
import { compareLogIfDue } from '../guards/last-copy.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, stepOutcome } from '../step.js';
import {
  isReplacementRequested,
  type RejoinEvidence,
  type RejoinRule,
  rejoinRules,
} from './rejoin-evidence.js';

/**
 * Returns the rule that replaces the member once `finder` has its evidence and the guards pass.
 * @param runsMeanwhile the member can run while a guard fails, so the later rules must still look after it
 */
export function replacementRule(
  finder: RejoinRule,
  { runsMeanwhile = false } = {},
): (observed: ObservedState) => HealOutcome {
  return (observed) => {
    const found = rejoinRules[finder](observed);
    return found.kind === 'evidence' ? begin(finder, observed, found, runsMeanwhile) : found;
  };
}

function begin(
  finder: RejoinRule,
  observed: ObservedState,
  { oldId, why, evidence, alarmed }: RejoinEvidence,
  runsMeanwhile: boolean,
): HealOutcome {
  const rule = isReplacementRequested(observed) ? 'replaceMember' : finder;
  const failed = failedGuards(repairStartGuards(observed, { rule, oldId, alarmed }));
  const isOtherwiseReady = failed.every(({ guard }) => guard === 'lastCopy');
  const comparison = compareLogIfDue(rule, observed, isOtherwiseReady);
  if (comparison !== undefined) return comparison;
  if (failed.length === 0) return stepOutcome(rule, { kind: 'beginRepair', oldId }, why, evidence);
  // Notify the other agents that this node intends to rejoin, unless a failed safety check requires operator action.
  const isTransient = areGuardsTransient(failed);
  const waits = blockOutcome(
    `${rule}/${guardFailureCause(failed)}`,
    `${why}; ${formatGuardReasons(failed)}`,
    evidence,
    isTransient,
  );
  return waits.kind === 'waiting' && runsMeanwhile ? { ...waits, blocks: false } : waits;
}
