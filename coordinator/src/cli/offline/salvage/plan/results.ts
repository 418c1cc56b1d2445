/** Compares the results of several plans with each other, and the chosen one with the backup. */

import type { SalvageResult } from '@etcd-agent/agent';
import { salvage } from '@etcd-agent/etcd';
import type { Candidate } from './candidates.js';

export interface CountedResult extends Candidate {
  readonly result: SalvageResult;
  readonly keys: number;
}

export interface Backup {
  readonly path: string;
  readonly revision: number;
  readonly keys: number;
  /** Why the operator should restore it instead of the result. */
  readonly advantage: 'isNewer' | 'hasMoreKeys' | undefined;
}

/** Clients delete keys too, so a result with slightly fewer keys than the backup is still preferable. */
const keptShareMin = 0.9;

/** Whether the replay showed a flaw that the ranking of the plans could not foresee. */
export function deservesComparison({ plan, result }: CountedResult): boolean {
  const endsEarly = !result.isAtTarget && plan.witnesses.some(({ revision }) => revision > result.revision);
  return endsEarly || result.isDisputed || !result.isConfirmed;
}

/** Whether the result of a later plan should replace the one so far. */
export function isBetter(later: CountedResult, best: CountedResult): boolean {
  const gain = later.result.revision - best.result.revision;
  if (!isIncomplete(later)) return gain > 0 || isIncomplete(best);
  // The member's own records show which revision the log leads to.
  const isAsFar = later.plan.lastIndex >= best.plan.lastIndex && !deservesComparison(later);
  if (!best.result.isConfirmed && isAsFar) return gain !== 0;
  if (!later.plan.lost.some(({ unit }) => unit === 'revisions')) return gain > 0;
  // A lost key counts as much as a lost revision.
  return gain > 0 && gain + later.keys - best.keys > 0;
}

/** etcd also reaches a later revision if it applies entries twice after a lost write, so the snapshot may be right. */
export function replacing({ plan: { base } }: CountedResult, later: CountedResult): CountedResult {
  if (base.kind !== 'snapshot' || base.warnings.length > 0) return later;
  return withWarning(later, `${base.name} and the log lead to other data`);
}

export function withWarning(counted: CountedResult, warning: string): CountedResult {
  const { base } = counted.plan;
  return { ...counted, plan: { ...counted.plan, base: { ...base, warnings: [...base.warnings, warning] } } };
}

export function backupAdvantage(
  counted: CountedResult,
  backup: Omit<Backup, 'advantage'>,
): Backup['advantage'] {
  const { plan, result, keys } = counted;
  if (plan.base.name === backup.path) return undefined;
  if (backup.revision > result.revision) return result.isAtTarget ? undefined : 'isNewer';
  if (!salvage.gradeSalvage(plan, result).lost.some(({ unit }) => unit === 'revisions')) return undefined;
  if (backup.revision === result.revision) return 'isNewer';
  return keys < keptShareMin * backup.keys ? 'hasMoreKeys' : undefined;
}

/** In one history, a later revision has a later raft index. */
export function contradictsResult(
  { index, revision }: salvage.BaseState,
  { plan, result }: CountedResult,
): boolean {
  const known = [result, ...plan.witnesses].map((each) => each.revision);
  return index <= plan.lastIndex && revision > Math.max(...known);
}

function isIncomplete({ plan, result }: CountedResult): boolean {
  return salvage.gradeSalvage(plan, result).grade === 'incomplete';
}
