/** Decides which deletes of a run were one action. In doubt they stay separate, so that an undo restores too little. */
import { historyLimits } from '@etcd-agent/protocol';
import type { AttributedChangeRow } from './authors.js';
import { type ChangeRow, displayKey, mergeChangeRows } from './change-row.js';

/** This many similar deletes count as one, as when Kubernetes deletes a namespace. */
const massRequests = 5;
/** `data delete` removes a prefix in batches, which normally have at least this many keys. */
const batchKeys = 100;
/** If one directory has this share of the deletes, the others are considered unrelated. */
const mainDirectoryShare = 0.8;

type Rows = readonly AttributedChangeRow[];

/** @param run one row per revision, newest first */
export function joinMassDeletes(run: Rows): AttributedChangeRow[] {
  return bySimilarRequests(run)
    .flatMap((group) => (isBatch(group[0]!) ? [group] : byDirectory(group)))
    .flatMap((group) => (isMassDelete(group) ? uninterruptedParts(group, run) : [group]))
    .flatMap((group) => (isMassDelete(group) ? [group.reduce(mergeChangeRows)] : group));
}

function isMassDelete(group: Rows): boolean {
  if (group.length >= massRequests) return true;
  return group.length > 1 && group.slice(1).every((row) => isBatch(row) && row.keys >= batchKeys);
}

function isBatch({ keys, prefixDepth }: AttributedChangeRow): boolean {
  return keys > 1 && prefixDepth === null;
}

function bySimilarRequests(run: Rows): Rows[] {
  const groups = Map.groupBy(run, (row) =>
    JSON.stringify([row.user, row.isExpiry, row.prefixDepth, isBatch(row)]),
  );
  return [...groups.values()];
}

function byDirectory(group: Rows): Rows[] {
  const required = Math.max(massRequests, group.length * mainDirectoryShare);
  // A directory that has most of the keys also has their median.
  const median = group.map(({ prefix }) => prefix).sort()[group.length >> 1]!;
  for (let end = median.lastIndexOf('/'); end > 0; end = median.lastIndexOf('/', end - 1)) {
    const directory = median.slice(0, end + 1);
    const inside = group.filter(({ prefix }) => prefix.startsWith(directory));
    if (inside.length === group.length) break;
    if (inside.length >= required)
      return [inside, ...byDirectory(group.filter(({ prefix }) => !prefix.startsWith(directory)))];
  }
  return [group];
}

/** An undo selects a prefix and a range of revisions, so a row must not span another delete under its prefix. */
function uninterruptedParts(group: Rows, run: Rows): Rows[] {
  const prefix = displayKey(group.reduce(mergeChangeRows), 0).slice(0, historyLimits.keyBytesMax);
  const members = new Set(group);
  const parts: AttributedChangeRow[][] = [[]];
  for (const row of run) {
    if (members.has(row)) parts.at(-1)!.push(row);
    else if (mayHaveKeysUnder(row, prefix)) parts.push([]);
  }
  return parts;
}

function mayHaveKeysUnder(row: ChangeRow, prefix: string): boolean {
  return row.prefix.startsWith(prefix) || (row.keys > 1 && prefix.startsWith(row.prefix));
}
