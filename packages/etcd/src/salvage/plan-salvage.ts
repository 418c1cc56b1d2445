/** Pairs each usable base with the log that continues it furthest. */

import { mergeRanges } from '../history/segment-names.js';
import { agreedRuns, type Fork, findFork, type NamedRun, nameOf } from './agreed-log.js';
import {
  baseKinds,
  type LogPiece,
  type LogSurvey,
  type LostRange,
  revisionFingerprint,
  type SalvageBase,
  type SalvagePlan,
  type SalvageSources,
} from './sources.js';
import { termAt } from './wal-runs.js';

export interface SalvageRequest {
  /** The entries to apply. Use `committed` while the cluster has a quorum, and `none` if etcd cannot replay. */
  readonly entries: 'all' | 'committed' | 'none';
  /** Excludes the bases with a later revision. */
  readonly untilRevision?: number | undefined;
}

export type SalvageDecision =
  | ({ readonly kind: 'forked' } & Fork)
  | {
      readonly kind: 'plans';
      /** The best first. If a replay rejects its base, try the next. Empty if no base is usable. */
      readonly plans: readonly SalvagePlan[];
      readonly rejected: readonly { readonly base: SalvageBase; readonly reason: Rejection }[];
      /** The last part of the log that has no gap. A repaired tree must be located in it. */
      readonly tail: readonly LogPiece[];
    };

/** `outsideLog` means that the log lacks the entries that would show whether the base is of this history. */
type Rejection = 'otherHistory' | 'outsideLog' | 'afterTarget';

/** The entries before a base that are compared with its records. */
const lookbackEntries = 5_000;
/** Enough to include an entry that changes data, which the replay compares between two pieces. */
const overlapEntries = 16;

export function planSalvage(sources: SalvageSources, request: SalvageRequest): SalvageDecision {
  const readable = sources.logs.flatMap((log) =>
    log.runs.map((run) => ({ ...run, ...nameOf(log), kind: log.kind })),
  );
  const fork = findFork(readable);
  if (fork !== undefined) return { kind: 'forked', ...fork };

  const bases = basesOf(sources);
  const applied = bases.filter((base) => base.isOfHistory && !contradictsLog(base, readable));
  const runs = agreedRuns(readable, applied, request.entries !== 'committed');
  const committed = Math.max(0, ...readable.map(lastCommitted), ...applied.map(({ index }) => index));
  const knownIndex = Math.max(
    committed,
    sources.knownIndex,
    ...sources.logs.map((log) => log.knownIndex),
    ...runs.map(({ last }) => last),
  );

  const plans: SalvagePlan[] = [];
  const rejected: { base: SalvageBase; reason: Rejection }[] = [];
  for (const base of bases) {
    const reason = rejectionOf(base, runs, request);
    if (reason !== undefined) {
      rejected.push({ base, reason });
      continue;
    }
    const end = request.entries === 'none' ? base.index : Number.POSITIVE_INFINITY;
    const start = Math.max(startOfLogAt(runs, base.index), base.index - lookbackEntries);
    const pieces = piecesBetween(runs, start, end, base.owner);
    const lastIndex = Math.max(base.index, pieces.at(-1)?.last ?? 0);
    plans.push({
      base: { ...base, warnings: [...base.warnings, ...droppedEntries(sources, base.index, lastIndex)] },
      pieces,
      lastIndex,
      uncommitted: Math.max(0, lastIndex - committed),
      lost: lostEntries(sources, lastIndex, knownIndex),
      witnesses: witnessesFor(base, sources),
    });
  }
  const lastIndex = Math.max(0, ...runs.map(({ last }) => last));
  const tail = piecesBetween(runs, startOfLogAt(runs, lastIndex), lastIndex);
  return { kind: 'plans', plans: plans.sort(bestFirst), rejected, tail };
}

function basesOf({ bases, databases, logs }: SalvageSources): SalvageBase[] {
  const found = [...bases];
  for (const { base, warnings, owner, name } of databases)
    if (base !== null) found.push({ ...base, owner, name, warnings, isOfHistory: true });
  const fromStart = logs.find(({ startsEmpty }) => startsEmpty);
  if (fromStart !== undefined)
    found.push({
      kind: 'empty',
      index: 0,
      term: 0,
      revision: 1,
      ...nameOf(fromStart),
      warnings: [],
      isOfHistory: true,
    });
  return found;
}

function rejectionOf(
  base: SalvageBase,
  runs: readonly NamedRun[],
  { untilRevision = base.revision }: SalvageRequest,
): Rejection | undefined {
  if (contradictsLog(base, runs)) return 'otherHistory';
  if (!base.isOfHistory && startOfLogAt(runs, base.index) === base.index) return 'outsideLog';
  return base.revision > untilRevision ? 'afterTarget' : undefined;
}

function contradictsLog({ index, term }: SalvageBase, runs: readonly NamedRun[]): boolean {
  return term > 0 && runs.some((run) => index <= run.committed && (termAt(run, index) ?? term) !== term);
}

function lastCommitted({ after, committed }: NamedRun): number {
  return committed > after ? committed : 0;
}

/** Returns the index after which the log leads to `index` without a gap. */
function startOfLogAt(runs: readonly NamedRun[], index: number): number {
  return mergeRanges(runs).find(({ after, last }) => after < index && index <= last)?.after ?? index;
}

/** Stops at the first gap. Prefers the logs of `owner`, which need no transfer, and then the longest. */
function piecesBetween(runs: readonly NamedRun[], start: number, end: number, owner?: string): LogPiece[] {
  const preferred = runs.toSorted(
    (a, b) => Number(b.owner === owner) - Number(a.owner === owner) || b.last - a.last,
  );
  const pieces: LogPiece[] = [];
  for (let at = start; at < end;) {
    const run = preferred.find(({ after, last }) => after <= at && at < last);
    if (run === undefined) break;
    const after = Math.max(run.after, start, at - overlapEntries);
    at = Math.min(run.last, end);
    pieces.push({ ...nameOf(run), kind: run.kind, after, last: at, term: termAt(run, at) ?? 0 });
  }
  return pieces;
}

/** Damage at the end of a WAL hides an unknown number of entries, unless an undamaged WAL reaches further. */
function lostEntries({ logs }: SalvageSources, lastIndex: number, knownIndex: number): LostRange[] {
  const wals = logs.filter(({ kind }) => kind === 'wal');
  const endOf = ({ runs }: LogSurvey): number => runs.at(-1)?.last ?? 0;
  const intactEnd = Math.max(0, ...wals.filter(({ hasDamagedEnd }) => !hasDamagedEnd).map(endOf));
  const isEndKnown =
    intactEnd >= knownIndex && wals.every((wal) => !wal.hasDamagedEnd || endOf(wal) < intactEnd);
  if (isEndKnown && lastIndex >= knownIndex) return [];
  return [{ unit: 'entries', first: lastIndex + 1, last: lastIndex < knownIndex ? knownIndex : null }];
}

function droppedEntries({ logs }: SalvageSources, after: number, last: number): string[] {
  const index = logs.find(({ droppedAt = 0 }) => after < droppedAt && droppedAt <= last)?.droppedAt;
  if (index === undefined) return [];
  return [`--force-new-cluster dropped writes at raft entry ${index}, which the member may have applied`];
}

function witnessesFor(base: SalvageBase, { databases }: SalvageSources): SalvagePlan['witnesses'] {
  return databases
    .filter(({ owner }) => base.kind !== 'database' || owner !== base.owner)
    .flatMap(({ newest, base: own, owner, name }) => {
      if (newest === null) return [];
      const deletions =
        own !== null && own.revision > newest.revision ? [revisionFingerprint(own.revision)] : [];
      return [newest, ...deletions].map((fingerprint) => ({ ...fingerprint, owner, name }));
    });
}

function bestFirst(a: SalvagePlan, b: SalvagePlan): number {
  return (
    b.lastIndex - a.lastIndex ||
    Math.sign(a.base.warnings.length) - Math.sign(b.base.warnings.length) ||
    baseKinds.indexOf(a.base.kind) - baseKinds.indexOf(b.base.kind) ||
    b.base.index - a.base.index ||
    a.pieces.length - b.pieces.length
  );
}
