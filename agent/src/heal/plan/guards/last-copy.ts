/** Keeps a replacement from discarding the last copy of an acknowledged write. */
import type { WaitRule } from '@etcd-agent/protocol';
import { isIsolated } from '../conditions.js';
import type { LogComparison, ObservedState } from '../observed-state.js';
import { type GuardResult, type HealOutcome, stepOutcome } from '../step.js';

/** A replacement needs a comparison that is at most this old. */
const comparisonAgeMsMax = 10_000;
const kept = 'its data is moved aside and kept until you delete it';

/** Returns how the local log relates to the cluster's. Some data needs no comparison. */
export function localLog({ data, localNode, own, log }: ObservedState): LogComparison {
  // A previous cluster's data was abandoned in a restore or recovery.
  if (data.wal.kind !== 'present' || data.wal.clusterId !== localNode.clusterId)
    return { kind: 'noEntries', forMs: 0 };
  return own.kind === 'answers' && own.healthy ? { kind: 'matches', forMs: 0 } : log;
}

/**
 * Returns the step that compares the logs, unless the result is known.
 * @param mustBeRecent is true just before the agent acts on the result
 */
export function compareLogIfDue(
  rule: WaitRule,
  observed: ObservedState,
  mustBeRecent: boolean,
): HealOutcome | undefined {
  const log = localLog(observed);
  const isDue =
    log.kind === 'notCompared' || (mustBeRecent && log.forMs > comparisonAgeMsMax && !isIsolated(observed));
  if (!isDue || observed.cluster.kind === 'unknown') return undefined;
  return stepOutcome(rule, { kind: 'compareLog' }, "checking that the cluster has this member's writes");
}

/** Whether the local data can be pruned like any other quarantine. */
export function isRedundant({ kind }: LogComparison): boolean {
  return kind === 'matches' || kind === 'noEntries';
}

export function guardLastCopy(observed: ObservedState): GuardResult {
  const log = localLog(observed);
  const guard = 'lastCopy';
  if (log.kind === 'lost') return { guard, ok: false, reason: log.why };
  if (isRedundant(log))
    return { guard, ok: true, reason: 'this member has no readable write that the cluster lacks' };
  if (log.kind === 'inconclusive')
    return { guard, ok: true, reason: `the logs cannot be compared, so ${kept}` };
  return {
    guard,
    ok: false,
    reason: "no other agent has confirmed that the cluster has this member's writes",
  };
}

/** States what an operator gives up by replacing this member, if it has another history than the cluster. */
export function describeLoss(observed: ObservedState): string | undefined {
  const log = localLog(observed);
  if (log.kind === 'lost' && !log.hasNoWrites)
    return `the cluster continues without acknowledged writes that this member has (${log.why}); ${kept}`;
  if (!hasOtherKeys(observed)) return undefined;
  return `the members have different keys, and the cluster continues without this member's version; ${kept}`;
}

/** Whether the members differ, and the agents cannot tell which are correct. */
export function hasOtherKeys({ hashes, divergence }: ObservedState): boolean {
  if (hashes.kind === 'disputed' || divergence?.revisions !== undefined) return true;
  return hashes.kind === 'differ' && divergence?.isUnverified === true;
}
