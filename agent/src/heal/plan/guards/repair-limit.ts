/** Stops automatic repairs of a member that keeps failing, because another repair is unlikely to fix the fault. */
import { formatDuration } from '@etcd-agent/protocol';
import type { ObservedState } from '../observed-state.js';
import type { GuardResult } from '../step.js';

const dayMs = 24 * 60 * 60 * 1000;

/**
 * Whether an operator asked for this repair, or for the join or restore that it completes.
 * Neither the limit nor watch mode applies to it.
 */
export function isRequestedRepair({ rule }: { readonly rule: string }): boolean {
  return rule === 'replaceMember' || rule === 'rejoinReplaced' || rule === 'rejoinFormer';
}

export function guardFlapping({ history, policy, wallMs, relapsedMs = wallMs }: ObservedState): GuardResult {
  const recent = history
    .slice(history.findLastIndex(isRequestedRepair) + 1)
    // Future timestamps indicate that the clock was wrong.
    .filter(({ endedMs }) => endedMs <= wallMs && wallMs - endedMs < dayMs);
  const relapses = recent.filter(
    ({ endedMs }, at) => (recent[at + 1]?.startedMs ?? relapsedMs) - endedMs < policy.holdMs,
  ).length;
  const ok = relapses < policy.repairsPerDayMax;
  const reason = ok
    ? `${recent.length} automatic repairs in the last 24 hours`
    : `${relapses} repairs in the last 24 hours were each followed by another failure within ${formatDuration(policy.holdMs)}; an operator must investigate`;
  return { guard: 'notFlapping', ok, reason };
}
