/** States how far a salvaged database can be trusted, in the same words for every command. */

import type { LostRange, SalvagePlan } from './sources.js';

export interface SalvageGrade {
  /**
   * - `exact`: checksums cover the base and every entry, and nothing shows that there were later ones.
   * - `noDamageFound`: the base has no checksum, so a value may have changed unnoticed.
   * - `incomplete`: data is lost, or there are signs of it.
   */
  readonly grade: 'exact' | 'noDamageFound' | 'incomplete';
  readonly lost: readonly LostRange[];
  /** One sentence with the grade. */
  readonly summary: string;
  /** Sentences on what is lost, and on what cannot be known. */
  readonly caveats: readonly string[];
}

export interface SalvageOutcome {
  readonly revision: number;
  /** Set if the replay stopped at a requested revision, so that later entries do not matter. */
  readonly isAtTarget: boolean;
}

/** Without an outcome, returns the grade that the plan promises. */
export function gradeSalvage(plan: SalvagePlan, outcome?: SalvageOutcome): SalvageGrade {
  const { base, lastIndex, uncommitted } = plan;
  const isAtTarget = outcome?.isAtTarget === true;
  const lost = isAtTarget
    ? plan.lost.filter(({ unit, first }) => unit === 'revisions' && first <= outcome.revision)
    : [...plan.lost, ...lostRevisions(plan, outcome)];
  const hasChecksum = base.kind === 'snapshot' || base.kind === 'empty';
  const caveats = [
    ...lost.map(describeLostRange),
    ...base.warnings.map((warning) => `${base.name} may lack data: ${warning}.`),
  ];
  const grade = gradeOf(caveats.length > 0, hasChecksum);
  if (!hasChecksum) caveats.push('A database file has no checksums, so a changed value cannot be detected.');
  if (!isAtTarget && uncommitted > 0)
    caveats.push(
      `${uncommitted === 1 ? 'The last entry is' : `The last ${uncommitted} entries are`} not marked as committed, so a write that timed out may take effect.`,
    );
  if (!isAtTarget && lost.every(({ last }) => last !== null))
    caveats.push(
      'Later writes leave no trace if they are only on another disk, or if the end of the WAL was erased.',
    );
  const end =
    outcome !== undefined && (isAtTarget || lastIndex === 0)
      ? `revision ${outcome.revision}`
      : `raft entry ${lastIndex}`;
  const summaries = {
    exact: `Exact up to ${end}.`,
    noDamageFound: `No damage found in the result, which ends at ${end}.`,
    incomplete: `Incomplete. The result ends at ${end}.`,
  };
  return { grade, lost, summary: summaries[grade], caveats };
}

/** Regrades a result that lacks data which no snapshot can hold. `caveat` is a sentence that names the data. */
export function withOmission(grade: SalvageGrade, caveat: string): SalvageGrade {
  const summary =
    grade.grade === 'incomplete' ? grade.summary : `Incomplete. For the v3 API only: ${grade.summary}`;
  return { ...grade, grade: 'incomplete', summary, caveats: [...grade.caveats, caveat] };
}

function gradeOf(hasLoss: boolean, hasChecksum: boolean): SalvageGrade['grade'] {
  if (hasLoss) return 'incomplete';
  return hasChecksum ? 'exact' : 'noDamageFound';
}

function lostRevisions({ witnesses }: SalvagePlan, outcome: SalvageOutcome | undefined): LostRange[] {
  const last = Math.max(0, ...witnesses.map(({ revision }) => revision));
  if (outcome === undefined || last <= outcome.revision) return [];
  return [{ unit: 'revisions', first: outcome.revision + 1, last }];
}

function describeLostRange({ unit, first, last }: LostRange): string {
  const [one, many] = unit === 'entries' ? ['Raft entry', 'Raft entries'] : ['Revision', 'Revisions'];
  if (last === null)
    return `${many} after ${first - 1} are lost, if there were any: the end of the ${unit === 'entries' ? 'log' : 'database'} is unreadable or missing.`;
  return first === last ? `${one} ${first} is lost.` : `${many} ${first} to ${last} are lost.`;
}
