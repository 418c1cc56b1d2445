/**
 * Decides whether etcd's data may be started or rewritten. Every hazard applies to every reason, unless it is listed in
 * `exemptions`. docs/dev/data-safety.md defines the terms.
 */

export type UseReason =
  | 'boot'
  | 'bootWithoutAgent'
  | 'crash'
  | 'plannedRestart'
  | 'defrag'
  | 'afterDefrag'
  | 'repair'
  | 'join'
  | 'restore'
  | 'restoreUndo'
  | 'adoption';

/** The first hazard that is found is reported. */
export const hazards = [
  'fenced',
  'restoring',
  'foreignData',
  'versionSkipped',
  'writesLost',
  'excluded',
  'repairing',
  'defragmenting',
  'otherMember',
  'missingData',
  'damagedDatabase',
  'staleWal',
  'ignoredDamage',
  'replacementDue',
  'silentPeers',
] as const;
export type Hazard = (typeof hazards)[number];

const agentStarts = [
  'boot',
  'plannedRestart',
  'afterDefrag',
  'repair',
  'join',
  'restore',
  'restoreUndo',
] as const;

export const exemptions = [
  {
    reasons: [...agentStarts, 'crash'],
    hazards: ['excluded', 'replacementDue', 'ignoredDamage'],
    rationale: 'The quorum may need the member until it is removed, and an operator can accept damage.',
  },
  {
    reasons: ['bootWithoutAgent', 'crash', 'plannedRestart', 'afterDefrag', 'join', 'restore', 'restoreUndo'],
    hazards: ['silentPeers'],
    rationale: 'These cannot wait for minutes. The agent keeps checking the WAL until etcd joins a quorum.',
  },
  {
    reasons: ['crash'],
    hazards: ['fenced', 'restoring', 'versionSkipped', 'writesLost', 'repairing', 'defragmenting'],
    rationale: 'The restart must work without an agent, which prevents it once it has found the hazard.',
  },
  {
    reasons: ['bootWithoutAgent', 'afterDefrag'],
    hazards: ['defragmenting'],
    rationale: 'The database is replaced atomically, and the tool is no longer running.',
  },
  { reasons: ['repair', 'join'], hazards: ['repairing'], rationale: 'The start is part of the repair.' },
  {
    reasons: ['join'],
    hazards: ['missingData', 'damagedDatabase', 'staleWal', 'writesLost', 'versionSkipped'],
    rationale: 'A new member has no data, and selects a binary that matches the cluster.',
  },
  {
    reasons: ['restore', 'restoreUndo'],
    hazards: ['restoring'],
    rationale: 'The start is part of the restore.',
  },
  {
    reasons: ['restore'],
    hazards: ['damagedDatabase'],
    rationale: 'The snapshot was checked before the restore, and an operator can accept its damage.',
  },
  {
    reasons: ['defrag'],
    hazards: allExcept('damagedDatabase', 'ignoredDamage'),
    rationale: 'It changes only the database file, and a full database can block every other remedy.',
  },
  {
    reasons: ['adoption'],
    hazards: allExcept('foreignData', 'otherMember', 'missingData'),
    rationale: 'The member has just served, and a rollback would start the same data without any check.',
  },
] as const satisfies readonly Exemption[];

interface Exemption {
  readonly reasons: readonly UseReason[];
  readonly hazards: readonly Hazard[];
  readonly rationale: string;
}

/** An inconclusive check counts as `absent`, so that it blocks nothing. */
export type Finding = 'absent' | 'unchecked' | { readonly why: string };

type ExemptHazard<R, E = (typeof exemptions)[number]> = E extends Exemption
  ? R extends E['reasons'][number]
    ? E['hazards'][number]
    : never
  : never;
type RequiredHazard<R> = R extends UseReason ? Exclude<Hazard, ExemptHazard<R>> : never;

/** A finding for every hazard that applies to the reason. */
export type Evidence<R extends UseReason> = Readonly<Record<RequiredHazard<R>, Finding>>;

declare const permitted: unique symbol;

/** Only `decideDataUse` creates a permit. The functions that start etcd or rewrite its database require one. */
export type DataPermit<R extends UseReason> = R & { readonly [permitted]: true };
export type StartReason = Exclude<UseReason, 'defrag'>;

/** An online defragmentation can target any member, so its permit names the node whose database was checked. */
export interface OnlineDefragPermit {
  readonly node: string;
  readonly data: DataPermit<'defrag'>;
}

export type DataDecision<R extends UseReason> =
  | { readonly kind: 'permitted'; readonly permit: DataPermit<R> }
  | { readonly kind: 'refused' | 'undecided'; readonly hazard: Hazard; readonly why: string };

export function decideDataUse<R extends UseReason>(reason: R, evidence: Evidence<R>): DataDecision<R> {
  const findings: Partial<Record<Hazard, Finding>> = evidence;
  const applicable = hazards.filter((hazard) => !isExempt(reason, hazard));
  for (const hazard of applicable) {
    const finding = findings[hazard];
    if (typeof finding === 'object') return { kind: 'refused', hazard, why: finding.why };
  }
  const hazard = applicable.find((each) => findings[each] !== 'absent');
  if (hazard !== undefined) return { kind: 'undecided', hazard, why: 'the data has not been checked yet' };
  return { kind: 'permitted', permit: reason as DataPermit<R> };
}

export function requirePermit<R extends UseReason>(decision: DataDecision<R>): DataPermit<R> {
  if (decision.kind !== 'permitted') throw new Error(decision.why);
  return decision.permit;
}

export function isExempt(reason: UseReason, hazard: Hazard): boolean {
  return exemptions.some((each: Exemption) => each.reasons.includes(reason) && each.hazards.includes(hazard));
}

/** Converts a description of a hazard, if there is one. */
export function findingOf(why: string | false | undefined): Finding {
  return typeof why === 'string' ? { why } : 'absent';
}

function allExcept<H extends Hazard>(...applicable: readonly H[]): readonly Exclude<Hazard, H>[] {
  return hazards.filter((each): each is Exclude<Hazard, H> => !applicable.some((other) => other === each));
}
