/**
 * Plans this node's next healing action as a pure function of the observed state. A plan contains at most one step, and
 * lists any problems that cannot be fixed yet. The rules, their order and their traits are in heal-rules.ts.
 */

import type { WaitCause, WaitReason } from '@etcd-agent/protocol';
import { blockIfAccessDenied } from './guards/access-rules.js';
import { applyPause } from './guards/pause-gate.js';
import { type HealRule, healRules } from './heal-rules.js';
import type { ObservedState } from './observed-state.js';
import type { HealDecision } from './step.js';

export interface HealPlan {
  readonly decision: HealDecision | undefined;
  /** The waits that led to this plan. If one blocks the remaining rules, it is the last. */
  readonly waiting: readonly WaitReason[];
  /** The conditions that the remaining rules report. They serve the diagnosis; no decision, alert or event uses them. */
  readonly laterReports?: readonly WaitReason[];
  readonly intent: 'none' | 'rejoin' | 'repairing';
}

export function planHeal(observed: ObservedState, rules = healRules): HealPlan {
  const entries = Object.entries(rules);
  const waiting: WaitReason[] = [];
  let wantsRejoin = false;
  for (const [at, [name, rule]] of entries.entries()) {
    const outcome = blockIfAccessDenied(observed, applyPause(observed, rule, rule.evaluate(observed)));
    if (outcome.kind === 'nothing') continue;
    let decision: HealDecision | undefined;
    if (outcome.kind === 'step') {
      const { kind: _, ...planned } = outcome;
      decision = planned;
      wantsRejoin ||= decision.step.kind === 'beginRepair';
    } else {
      waiting.push(withoutApparentLoss(observed, outcome.waiting));
      wantsRejoin ||= outcome.wantsRejoin;
      if (!outcome.blocks) continue;
    }
    const remaining = rule.marksPlannedWork ? [] : entries.slice(at + 1);
    const laterReports = remaining.flatMap(([, later]) => laterReport(observed, later, name));
    return { decision, waiting, laterReports, intent: intentOf(observed, wantsRejoin) };
  }
  return { decision: undefined, waiting, intent: intentOf(observed, wantsRejoin) };
}

/** Returns every wait and condition that a diagnosis should consider, in the order of the rules. */
export function waitsAndReports(plan: HealPlan | undefined): WaitReason[] {
  return [...(plan?.waiting ?? []), ...(plan?.laterReports ?? [])];
}

function laterReport(
  observed: ObservedState,
  { evaluate, alwaysReports }: HealRule,
  last: string,
): WaitReason[] {
  if (alwaysReports !== true && !alwaysReports?.(observed, last)) return [];
  const outcome = evaluate(observed);
  return outcome.kind === 'waiting' ? [outcome.waiting] : [];
}

/** The advice for the cause `quorum` leads to disaster recovery, which is wrong for a cluster that is only slow. */
function withoutApparentLoss({ cluster }: ObservedState, wait: WaitReason): WaitReason {
  const isSlow = cluster.kind === 'unknown' && cluster.quorum !== undefined;
  return isSlow && wait.cause === 'quorum' ? { ...wait, cause: 'slowQuorum' satisfies WaitCause } : wait;
}

function intentOf({ journal }: ObservedState, wantsRejoin: boolean): HealPlan['intent'] {
  if (journal !== undefined) return 'repairing';
  return wantsRejoin ? 'rejoin' : 'none';
}
