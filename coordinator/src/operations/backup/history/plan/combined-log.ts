/** Selects the salvage plans that reach a point in time, and describes their doubts. */

import { salvage } from '@etcd-agent/etcd';
import type { ReplayTarget } from '@etcd-agent/protocol';
import { type Warning, warning } from '../../../../base/advice/warning.js';

interface SurveyedLogs {
  readonly sources: salvage.SalvageSources;
  readonly hasQuorum: boolean;
}

export type CombinedLogDecision =
  | { readonly kind: 'plans'; readonly plans: readonly salvage.SalvagePlan[] }
  | { readonly kind: 'unreachable'; readonly why: string };

/**
 * A cluster with a quorum may still discard an uncommitted entry. Without one, that entry may have been acknowledged.
 * @param bases the snapshots that the request allows
 */
export function planCombinedLog(
  { sources, hasQuorum }: SurveyedLogs,
  bases: readonly salvage.SalvageBase[],
  target: ReplayTarget,
): CombinedLogDecision {
  const decision = salvage.planSalvage({ ...sources, bases }, { entries: hasQuorum ? 'committed' : 'all' });
  if (decision.kind === 'forked') {
    const [one, other] = decision.between;
    return {
      kind: 'unreachable',
      why: `the logs on ${one.owner} and ${other.owner} differ at raft entry ${decision.index}`,
    };
  }
  const plans = decision.plans.filter(({ base }) => base.kind === 'snapshot');
  const [best] = plans;
  if (best === undefined) return { kind: 'unreachable', why: "no usable snapshot matches the hosts' logs" };
  if (best.lastIndex < requiredIndex(sources, best.base, target))
    return { kind: 'unreachable', why: `no archive or WAL has raft entry ${best.lastIndex + 1}` };
  // A running etcd may have been writing a record during the survey, which looks like a damaged end.
  const isLost = ({ last }: salvage.LostRange) => last !== null || !hasQuorum;
  return { kind: 'plans', plans: plans.map((plan) => ({ ...plan, lost: plan.lost.filter(isLost) })) };
}

/** Describes the writes that a replay to the end may lack, and those that no client may expect. */
export function logEndWarnings({ lost, uncommitted }: salvage.SalvagePlan): Warning[] {
  const warnings = lost.map(({ first, last }) =>
    last === null
      ? `no host has an intact end of the WAL, so writes after raft entry ${first - 1} may be missing`
      : `raft entries ${first} to ${last} cannot be replayed, so any writes in them are missing`,
  );
  if (uncommitted > 0)
    warnings.push(
      `the result includes ${uncommitted} WAL ${uncommitted === 1 ? 'entry' : 'entries'} not marked as committed, so a write that timed out may take effect`,
    );
  return warnings.map((text) => warning('emergency', text));
}

/** `end` never stops before an archived entry. An entry adds at most one revision. */
function requiredIndex(
  { logs }: salvage.SalvageSources,
  base: salvage.SalvageBase,
  target: ReplayTarget,
): number {
  if (target !== 'end') return base.index + target.revision - base.revision;
  return Math.max(0, ...logs.filter(({ kind }) => kind === 'archive').map(({ knownIndex }) => knownIndex));
}
