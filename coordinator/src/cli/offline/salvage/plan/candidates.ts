/** Decides which plans go before a repair, and how repaired trees rank among the others. */

import { salvage } from '@etcd-agent/etcd';
import { type Findings, isOfCluster } from './findings.js';
import { rejectionTexts } from './source-report.js';

export interface Candidate {
  readonly plan: salvage.SalvagePlan;
  /** Undefined for an empty base. */
  readonly file: string | undefined;
  /** Set for a repaired tree. */
  readonly fills?: readonly salvage.Fill[];
}

export function usedSources({ plan, fills = [] }: Candidate): string[] {
  return [
    ...[plan.base, ...plan.pieces].map(({ name }) => name),
    ...fills.flatMap(({ sources }) => [...sources]),
  ];
}

/** Whether a repaired tree might do better. Only a replay shows whether a shorter log reaches a requested revision. */
export function fallsShort(
  { base, lost }: salvage.SalvagePlan,
  { untilRevision }: salvage.SalvageRequest,
): boolean {
  // A previous transaction can lack its newest records without a trace, whereas a repair checks them against the log.
  if (base.warnings.length > 0 || base.kind === 'previousTransaction') return true;
  return lost.some(
    ({ unit, last }) => unit === 'revisions' || (untilRevision === undefined && last !== null),
  );
}

/** Returns the reason if the repair cannot be used. */
export function repairedPlan(
  repair: Extract<salvage.TreeRepair, { kind: 'repaired' }>,
  source: Pick<salvage.SalvageBase, 'owner' | 'name' | 'isOfHistory'>,
  sources: salvage.SalvageSources,
  request: salvage.SalvageRequest,
): salvage.SalvagePlan | string {
  const base = { ...repair.base, ...source, warnings: repair.warnings };
  const decision = salvage.planSalvage(
    { ...sources, bases: [base] },
    repair.isReplayed ? request : { ...request, entries: 'none' },
  );
  if (decision.kind === 'forked') return rejectionTexts.otherHistory;
  const plan = decision.plans.find((each) => each.base.kind === 'repaired');
  if (plan !== undefined) return { ...plan, lost: [...repair.lost, ...plan.lost] };
  const rejection = decision.rejected.find((each) => each.base.kind === 'repaired');
  return `after a repair, ${rejectionTexts[rejection?.reason ?? 'otherHistory']}`;
}

/** A database with a warning does not know what it lacks, so it goes after its repair if that has filled a hole. */
export function rankCandidates(
  unrepaired: readonly Candidate[],
  repaired: readonly Candidate[],
): Candidate[] {
  const isImproved = ({ plan: { base, lastIndex } }: Candidate): boolean =>
    base.warnings.length > 0 &&
    repaired.some(
      ({ plan, fills = [] }) =>
        plan.base.name === base.name && plan.lastIndex >= lastIndex && fills.length > 0,
    );
  const first = [...unrepaired.filter((each) => !isImproved(each)), ...repaired];
  return [...first.sort(furthestFirst), ...unrepaired.filter(isImproved)];
}

function furthestFirst({ plan: a }: Candidate, { plan: b }: Candidate): number {
  return (
    b.lastIndex - a.lastIndex ||
    Number(hasDoubts(a)) - Number(hasDoubts(b)) ||
    lostRevisions(a) - lostRevisions(b) ||
    Number(a.base.kind === 'previousTransaction') - Number(b.base.kind === 'previousTransaction') ||
    a.base.warnings.length - b.base.warnings.length
  );
}

function hasDoubts(plan: salvage.SalvagePlan): boolean {
  return plan.base.warnings.length > 0 || lostRevisions(plan) > 0;
}

function lostRevisions({ lost }: salvage.SalvagePlan): number {
  return lost
    .filter(({ unit }) => unit === 'revisions')
    .reduce((sum, { first, last }) => sum + (last ?? first) - first + 1, 0);
}

/** The last resort if the log contradicts every base: each sound database as it is, which etcdutl would restore too. */
export function withoutLog(findings: Findings): Candidate[] {
  const warnings = ['the log does not continue it, so it may be outdated or from another history'];
  return findings.databases
    .filter((database) => isOfCluster(database, findings))
    .flatMap(({ base, owner, name, file }): Candidate[] => {
      if (base === null) return [];
      const alone = { ...base, owner, name, warnings, isOfHistory: true };
      return [
        {
          file,
          plan: { base: alone, pieces: [], lastIndex: base.index, uncommitted: 0, lost: [], witnesses: [] },
        },
      ];
    })
    .sort(furthestFirst);
}
