/**
 * Decides which readable entries belong to one log. A committed entry always does. Of the uncommitted ones, the log with
 * the highest term and index counts, as in a raft election, because a client may have been told of a commit that no disk
 * records. Any other entry counts only through log matching: each term has one leader, which never rewrites its log.
 */

import type { LogPosition, LogRun, LogSurvey, SourceName } from './sources.js';
import { termAt } from './wal-runs.js';

export interface NamedRun extends LogRun, SourceName {
  readonly kind: LogSurvey['kind'];
}

export interface Fork {
  readonly index: number;
  readonly between: readonly [SourceName, SourceName];
}

/** Finds committed entries that differ, as after `--force-new-cluster` or a restore with the same cluster token. */
export function findFork(runs: readonly NamedRun[]): Fork | undefined {
  for (const run of runs)
    for (const other of runs) {
      const index = Math.min(run.committed, other.committed);
      const ours = termAt(run, index);
      const theirs = termAt(other, index);
      if (ours !== undefined && theirs !== undefined && ours !== theirs)
        return { index, between: [nameOf(run), nameOf(other)] };
    }
  return undefined;
}

export function nameOf({ owner, name }: SourceName): SourceName {
  return { owner, name };
}

/**
 * Shortens each run to the entries that belong to the log.
 * @param applied the positions of databases and snapshots, which are committed
 */
export function agreedRuns(
  runs: readonly NamedRun[],
  applied: readonly LogPosition[],
  keepsUncommitted: boolean,
): NamedRun[] {
  /** The last entry of each term that is known to be in the log. */
  const proven = new Map<number, number>();
  let hasGrown = true;
  const prove = ({ index, term }: LogPosition): void => {
    if (term === 0 || index <= (proven.get(term) ?? 0)) return;
    proven.set(term, index);
    hasGrown = true;
  };
  const proveUpTo = (run: LogRun, last: number): void => {
    for (const { index, term } of run.terms)
      if (term <= (termAt(run, last) ?? 0)) prove({ index: Math.min(index, last), term });
  };

  const archived = runs.filter(({ kind }) => kind === 'archive');
  for (const position of applied) prove(position);
  for (const run of runs) proveUpTo(run, Math.max(run.committed, lastArchivedEntry(run, archived)));
  const end = mostUpToDate(runs.filter((run) => continuesArchive(run, archived)));
  // An entry that was committed in a later term may have replaced that end.
  if (keepsUncommitted && end !== undefined && [...proven.keys()].every((term) => term <= end.term))
    prove(end);
  while (hasGrown) {
    hasGrown = false;
    for (const run of runs) proveUpTo(run, lastProvenIndex(run, proven));
  }
  return runs
    .map((run) => ({ ...run, last: lastProvenIndex(run, proven) }))
    .filter(({ after, last }) => last > after);
}

function lastProvenIndex(run: LogRun, proven: ReadonlyMap<number, number>): number {
  let last = run.committed;
  let { after } = run;
  for (const { index, term } of run.terms) {
    const provenIndex = Math.min(index, proven.get(term) ?? 0);
    if (provenIndex > after) last = Math.max(last, provenIndex);
    after = index;
  }
  return last;
}

function mostUpToDate(runs: readonly LogRun[]): LogPosition | undefined {
  return runs.flatMap(({ terms }) => terms.slice(-1)).sort((a, b) => b.term - a.term || b.index - a.index)[0];
}

/** An archive has no terms, so only an entry's content shows that an uncommitted end was not replaced. */
function continuesArchive(run: LogRun, archived: readonly LogRun[]): boolean {
  const confirmed = Math.max(run.committed, lastArchivedEntry(run, archived));
  return archived.every(({ last }) => last <= confirmed);
}

/** Returns the last of the run's uncommitted entries that an archive has too, or 0. */
function lastArchivedEntry({ checksums }: LogRun, archived: readonly LogRun[]): number {
  const known = new Map(
    archived.flatMap((run) => run.checksums.map(({ index, crc }) => [index, crc] as const)),
  );
  return checksums.findLast(({ index, crc }) => known.get(index) === crc)?.index ?? 0;
}
