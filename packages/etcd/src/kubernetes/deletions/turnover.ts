/**
 * Recognizes *turnover*: objects without an owner that a program deletes all the time, such as the Pods of a CI system.
 * Deletions that alternate with creations count for any kind. A mere trickle counts only for Pods, because a script
 * that deletes Deployments has the same pattern.
 */

import { commandPace, type RevisionGapPredicate } from '../cascades.js';
import { siblingPrefixOf } from '../key-layout.js';
import type { ObjectRemoval } from '../removals.js';

type Roots = readonly ObjectRemoval[];

/** Turnover takes this many separate deletions of siblings, without a longer pause. */
const repetitionsMin = 5;
const pauseMsMax = 60_000;
/** An object that outlived its typical sibling by this factor belongs to another program. */
const lifetimeFactorMax = 10;

/** @param roots oldest first */
export function findTurnover(roots: Roots, isApart: RevisionGapPredicate): Set<ObjectRemoval> {
  const siblings = Map.groupBy(
    roots.filter(({ helmRelease }) => !helmRelease),
    ({ path }) => siblingPrefixOf(path),
  );
  const series = [...siblings.values()].flatMap((each) => splitAtPauses(each, isApart));
  const replaced = new Set(series.flatMap((each) => resembling(each, replacements(each, isApart), isApart)));
  const positions = new Map(roots.filter((root) => !replaced.has(root)).map((root, at) => [root, at]));
  const trickling = series
    .filter(([first]) => first?.path.resource === 'pods')
    .map((each) => each.filter((root) => !replaced.has(root)))
    .flatMap((each) => resembling(each, trickle(each, positions, isApart), isApart));
  return new Set([...replaced, ...trickling]);
}

function splitAtPauses(siblings: Roots, isApart: RevisionGapPredicate): Roots[] {
  const series: ObjectRemoval[][] = [];
  for (const root of siblings) {
    const current = series.at(-1);
    if (current && !isApart(current.at(-1)!.revision, root.revision, pauseMsMax)) current.push(root);
    else series.push([root]);
  }
  return series;
}

/** Returns the deletions that alternate with creations. An object that an undo has brought back counts once. */
function replacements(series: Roots, isApart: RevisionGapPredicate): Roots {
  const found = new Map<string, ObjectRemoval>();
  let previous: ObjectRemoval | undefined;
  for (const root of series) {
    if (previous?.laterCreations === root.laterCreations) continue;
    if (previous && !isApart(previous.revision, root.revision, 0)) continue;
    found.set(root.uid ?? root.path.key, root);
    previous = root;
  }
  return [...found.values()];
}

/**
 * Returns deletions that follow each other closely, but too slowly for one command.
 * @param positions among the roots of all kinds, because a command may alternate between kinds
 */
function trickle(
  series: Roots,
  positions: ReadonlyMap<ObjectRemoval, number>,
  isApart: RevisionGapPredicate,
): Roots {
  const follows = (older: ObjectRemoval, newer: ObjectRemoval): boolean =>
    isApart(older.revision, newer.revision, 0) && !isApart(older.revision, newer.revision);
  for (let end = repetitionsMin; end <= series.length; end += 1) {
    const run = series.slice(end - repetitionsMin, end);
    if (!run.slice(1).every((root, at) => follows(run[at]!, root))) continue;
    const deletes = positions.get(run.at(-1)!)! - positions.get(run[0]!)!;
    const commandMs = (deletes * commandPace.ms) / commandPace.deletes;
    if (isApart(run[0]!.revision, run.at(-1)!.revision, commandMs)) return run;
  }
  return [];
}

function resembling(series: Roots, examples: Roots, isApart: RevisionGapPredicate): Roots {
  if (examples.length < repetitionsMin) return [];
  const lifetimeOf = ({ revision, createRevision }: ObjectRemoval): number => revision - createRevision;
  const median = examples.map(lifetimeOf).sort((a, b) => a - b)[examples.length >> 1]!;
  // A lifetime is counted in revisions, which a burst of writes inflates.
  return series.filter(
    (root) =>
      lifetimeOf(root) <= lifetimeFactorMax * median ||
      !isApart(root.createRevision, root.revision, pauseMsMax),
  );
}
