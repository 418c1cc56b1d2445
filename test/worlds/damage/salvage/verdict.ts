/** Compares what a remedy claims and what its result serves with what the source served. */

import { isDeepStrictEqual } from 'node:util';
import type { ServedState, WatchedHistory } from './served-state.js';
import type { SurvivingKeys } from './surviving-keys.js';

export const verdicts = {
  exact: 'right, graded exact',
  right: 'right, no damage found',
  incomplete: 'incomplete, and says so',
  short: 'short, without saying so',
  wrong: 'wrong, no damage found',
  wrongButExact: 'wrong, graded exact',
  fails: 'fails',
};

export type Grade = 'exact' | 'noDamageFound' | 'incomplete';

export interface Evaluation {
  readonly verdict: keyof typeof verdicts;
  /** The number of keys that the source had. */
  readonly keys: number;
  /** With their final value. */
  readonly returned: number;
  /** The keys whose records are still in the data directories, and how many of those were returned. */
  readonly surviving: number;
  readonly survivingReturned: number;
  /** The same, without the keys that only a WAL has. */
  readonly stored: number;
  readonly storedReturned: number;
  /** Returned with another revision, version or lease. */
  readonly renumbered: number;
  readonly missing: number;
  /** Not final, but right for the revision at which the result ends. */
  readonly earlier: number;
  /** With any other value, or revived. */
  readonly wrong: number;
  readonly revived: number;
  /** Wrong, with a value that the key once had. */
  readonly outdated: number;
}

interface Source {
  readonly served: ServedState;
  readonly surviving: SurvivingKeys;
  readonly history: WatchedHistory;
  /** Whether the remedy had an intact WAL, so that an earlier state is wrong. */
  readonly hasWholeLog: boolean;
}

export function evaluate(result: ServedState | undefined, grade: Grade, source: Source): Evaluation {
  const final = source.served.keys;
  const counts = {
    keys: final.size,
    returned: 0,
    surviving: source.surviving.size,
    survivingReturned: 0,
    stored: [...source.surviving.values()].filter((file) => file === 'database').length,
    storedReturned: 0,
    renumbered: 0,
    earlier: 0,
    wrong: 0,
    revived: 0,
    outdated: 0,
  };
  if (result === undefined) return { ...counts, verdict: 'fails', missing: final.size };
  const atRevision = source.history.keysAt(result.revision);
  for (const [key, record] of result.keys) {
    if (final.has(key) && record.value === final.get(key)?.value) {
      counts.returned += 1;
      if (source.surviving.has(key)) counts.survivingReturned += 1;
      if (source.surviving.get(key) === 'database') counts.storedReturned += 1;
      if (!isDeepStrictEqual(record, final.get(key))) counts.renumbered += 1;
    } else if (isDeepStrictEqual(record, atRevision.get(key))) counts.earlier += 1;
    else {
      counts.wrong += 1;
      if (!final.has(key)) counts.revived += 1;
      else if (source.history.hadValue(record)) counts.outdated += 1;
    }
  }
  const missing = [...final.keys()].filter((key) => !result.keys.has(key)).length;
  return { ...counts, missing, verdict: verdictOf(result, grade, source) };
}

function verdictOf(
  result: ServedState,
  grade: Grade,
  { served, history, hasWholeLog }: Source,
): Evaluation['verdict'] {
  if (grade === 'incomplete') return 'incomplete';
  if (isDeepStrictEqual(result, served)) return grade === 'exact' ? 'exact' : 'right';
  const isShort = !hasWholeLog && result.revision < served.revision;
  if (isShort && isDeepStrictEqual(result.keys, history.keysAt(result.revision))) return 'short';
  return grade === 'exact' ? 'wrongButExact' : 'wrong';
}
