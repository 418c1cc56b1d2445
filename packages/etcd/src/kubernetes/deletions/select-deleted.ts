/** Selects the objects that an undo restores, each with its value from before its own part of the deletion. */

import type { RevisionGapPredicate } from '../cascades.js';
import { helmReleaseAt } from '../key-layout.js';
import type { IntactValue, ObjectRemoval } from '../removals.js';
import { type Family, isGroupable } from './families.js';
import { commandMsMax, type Deletion, familiesByImportance } from './group-deletions.js';
import { objectName } from './object-names.js';

type RootRange = Pick<Deletion, 'first' | 'last'>;

/** Between the mark of its record and the first delete, Helm runs API discovery and parses the manifests. */
const helmPreparationMsMax = 60_000;

export interface DeletedObject {
  readonly key: string;
  /** The `objectName` of its root. */
  readonly root: string;
  readonly isRoot: boolean;
  /** Set for turnover that only coincided with a user's deletion. */
  readonly isUnrelated: boolean;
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
    .filter((family) => isGroupable(family) || first === last);
  const isByUser = families[0]?.cause === 'user';
  const uninstalled = newestHelmVersions(families.filter(({ cause }) => cause !== 'turnover'));
  // A controller may have recreated an object, which was then deleted again.
  const removals = families.flatMap(({ members }) => members).sort((a, b) => b.revision - a.revision);
  const firstRemovals = new Map(removals.map((each) => [each.path.key, each]));
  const selected: DeletedObject[] = [];
  for (const { root, members, cause } of familiesByImportance(families))
    for (const member of members) {
      const { key } = member.path;
      if (firstRemovals.get(key) !== member || !mayBeSelected(member, range)) continue;
      const isUninstalled = uninstalled.has(member) && member.values[0]?.isOpaque;
      const value = isUninstalled ? valueBeforeUninstall(member, families, first, isApart) : member.values[0];
      selected.push({
        key,
        root: objectName(root.path, root.kind),
        isRoot: member === root,
        isUnrelated: isByUser && cause === 'turnover',
        value,
      });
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
  const releases = Map.groupBy(
    records.sort((a, b) => b.version - a.version),
    ({ release }) => release,
  );
  return new Set([...releases.values()].flatMap(([newest]) => newest?.root ?? []));
}

/**
 * An encrypted record hides its status. Helm updates it during the installation, and again for each hook and just before
 * the deletion, so the update that lasted longest is taken as the deployed one.
 */
function valueBeforeUninstall(
  { values, helmRelease }: ObjectRemoval,
  families: readonly Family[],
  first: number,
  isApart: RevisionGapPredicate,
): IntactValue | undefined {
  const [newest, ...earlier] = values;
  const hasObjects = families.some(
    ({ root }) => root.helmRelease === helmRelease && !helmReleaseAt(root.path),
  );
  const delayMs = hasObjects ? helmPreparationMsMax : undefined;
  if (newest === undefined || newest.isCreation || isApart(newest.revision, first, delayMs)) return newest;
  const oldest = earlier.at(-1);
  if (oldest === undefined) return undefined;
  const updated = values.at(-2)!.revision;
  // A release from before encryption was deployed. The API server may need a copy that was encrypted since.
  if (!oldest.isOpaque && !isApart(updated, first, commandMsMax)) return oldest;
  if (oldest.isCreation) {
    // An earlier undo has created the record as deployed, if only the uninstall has updated it.
    const isUninstall = earlier.length === 1 || !isApart(updated, first);
    if (isUninstall && isApart(oldest.revision, updated)) return oldest;
    if (earlier.length === 1) return newest;
  }
  return earlier
    .map((value, at) => ({ value, lasted: values[at]!.revision - value.revision }))
    .filter(({ value }) => value.isOpaque && !value.isCreation)
    .sort((a, b) => b.lasted - a.lasted)[0]?.value;
}
