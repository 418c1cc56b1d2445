/** Handles members that may have diverged because only some of them checked permissions (see `alarmSkipsPermissions`). */
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome } from '../step.js';

/** Returns how the members differ if the majority may be the side that is wrong, and otherwise undefined. */
export function unresolvedDivergence({ divergence, hashes }: ObservedState): string | undefined {
  if (divergence === undefined) return undefined;
  if (divergence.revisions !== undefined) return divergence.revisions;
  return divergence.isUnverified && hashes.kind === 'differ'
    ? `the data on ${hashes.others.join(', ')} differs from the data on ${hashes.agreeing} other members`
    : undefined;
}

export function membersDivergedRule(observed: ObservedState): HealOutcome {
  const difference = unresolvedDivergence(observed);
  if (difference === undefined) return noAction;
  return reportOutcome(
    'membersDiverged',
    `${difference}; no member is replaced, because the majority may have accepted a forbidden request during a NOSPACE alarm`,
  );
}
