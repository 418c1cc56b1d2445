/** Selects the objects that an undo restores, each with its value from before its own part of the deletion. */

import type { RevisionGapPredicate } from '../cascades.js';
import { indexBy } from '../index-by.js';
import { helmReleaseAt } from '../key-layout.js';
import type { IntactValue, ObjectRemoval } from '../removals.js';
import type { Family } from './families.js';
import { type Deletion, familiesByImportance, objectName } from './group-deletions.js';

type RootRange = Pick<Deletion, 'first' | 'last'>;

export interface DeletedObject {
  readonly key: string;
  /** The `objectName` of its root. */
  readonly root: string;
  readonly isRoot: boolean;
  /** Undefined if it precedes the history that was read. */
  readonly value: IntactValue | undefined;
}

/** Owned Pods are numerous and never restored, so their values are needed only to explain that. */
export function mayBeSelected(
  { path, owners, lastRevision, revisions }: ObjectRemoval,
  { first }: RootRange,
): boolean {
  return (
    lastRevision >= first && (path.resource !== 'pods' || owners.length === 0 || revisions.includes(first))
  );
}

/** A routine deletion or a Node is selected only by its own revision. */
export function selectDeleted(
  all: Iterable<Family>,
  range: RootRange,
  isApart: RevisionGapPredicate,
): DeletedObject[] {
  const { first, last } = range;
  // A listing that a compaction had cut names a later change than the root's first.
  const families = [...new Set(all)]
    .filter(({ root }) => (first <= root.revision && root.revision <= last) || root.revisions.includes(first))
    .filter(({ cause }) => cause === 'user' || first === last);
  const uninstalled = newestHelmVersions(families);
  // A controller may have recreated an object, which was then deleted again.
  const removals = families.flatMap(({ members }) => members).sort((a, b) => b.revision - a.revision);
  const firstRemovals = new Map(removals.map((each) => [each.path.key, each]));
  const selected: DeletedObject[] = [];
  for (const { root, members } of familiesByImportance(families))
    for (const member of members) {
      const { key } = member.path;
      if (firstRemovals.get(key) !== member || !mayBeSelected(member, range)) continue;
      const isUninstalled = uninstalled.has(member) && member.uid === undefined;
      const value = isUninstalled ? valueBeforeUninstall(member, first, isApart) : member.values[0];
      selected.push({ key, root: objectName(root.path, root.kind), isRoot: member === root, value });
    }
  return selected;
}

/** Helm deletes other objects before a release's records, unlike `kubectl delete secret`. */
function newestHelmVersions(families: readonly Family[]): Set<ObjectRemoval> {
  const records = families.flatMap(({ root }) => {
    const helm = helmReleaseAt(root.path);
    return helm === undefined ? [] : [{ ...helm, root }];
  });
  if (records.length === families.length) return new Set();
  const releases = indexBy(
    records.sort((a, b) => b.version - a.version),
    ({ release }) => [release],
  );
  return new Set([...releases.values()].flatMap(([newest]) => newest?.root ?? []));
}

/**
 * An encrypted record hides its status. Helm updates it during the installation, and again for each hook and just before
 * the deletion, so the update that lasted longest is taken as the deployed one.
 */
function valueBeforeUninstall(
  { values }: ObjectRemoval,
  first: number,
  isApart: RevisionGapPredicate,
): IntactValue | undefined {
  const [newest, ...earlier] = values;
  if (newest === undefined || newest.isCreation || earlier[0]?.isCreation) return newest;
  if (newest.revision < first && isApart(newest.revision, first)) return newest;
  return earlier
    .map((value, at) => ({ value, lasted: values[at]!.revision - value.revision }))
    .filter(({ value }) => !value.isCreation)
    .sort((a, b) => b.lasted - a.lasted)[0]?.value;
}
