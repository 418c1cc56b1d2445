/**
 * Groups families into what a user deleted at once. etcd sees only the API server, so time is the only link between roots.
 * Dependents follow their roots, however late they are deleted.
 */

import type { RevisionGapPredicate } from '../cascades.js';
import { cascadeTargetAt, helmReleaseAt, type ObjectPath } from '../key-layout.js';
import { printableText } from '../objects.js';
import type { ObjectRemoval } from '../removals.js';
import type { Family } from './families.js';

export interface Deletion {
  /** Oldest first. */
  readonly families: Family[];
  /** The revisions at which the deletion of its first and its last root began. They identify it. */
  readonly first: number;
  last: number;
}

interface OpenDeletion {
  readonly deletion: Deletion;
  /** The last known request of the user, and the last removal of any member so far. */
  requested: number;
  active: number;
}

export function groupDeletions(
  families: ReadonlyMap<ObjectRemoval, Family>,
  isApart: RevisionGapPredicate,
): Map<Family, Deletion> {
  const deletions = new Map<Family, Deletion>();
  const openByRegistry = new Map<string, OpenDeletion>();
  for (const [removal, family] of [...families].sort(([a], [b]) => a.revision - b.revision)) {
    const { path, revision, lastRevision, uid } = removal;
    const open = openByRegistry.get(path.root);
    if (removal !== family.root) {
      if (open !== undefined && open.deletion === deletions.get(family))
        open.active = Math.max(open.active, revision);
      continue;
    }
    const isByUser = family.cause === 'user';
    // An encrypted object may be a dependent, so it also joins a cascade that is still running.
    const joined =
      isByUser && open && !isApart(uid === undefined ? open.active : open.requested, revision)
        ? open
        : undefined;
    const deletion = joined?.deletion ?? { families: [], first: revision, last: revision };
    deletion.families.push(family);
    deletion.last = revision;
    deletions.set(family, deletion);
    if (!isByUser) continue;
    // Helm's requests last from the mark of its release to the deletion.
    const requested = Math.max(joined?.requested ?? 0, helmReleaseAt(path) ? lastRevision : revision);
    openByRegistry.set(path.root, { deletion, requested, active: requested });
  }
  return deletions;
}

/** Names an object as `KIND/[NAMESPACE/]NAME`. All versions of a Helm release share one name. */
export function objectName(path: ObjectPath, kind: string | undefined): string {
  const helm = helmReleaseAt(path);
  const name = helm?.release ?? [path.namespace, path.name].filter(Boolean).join('/');
  const label = helm === undefined ? (cascadeTargetAt(path)?.kind ?? kind) : 'helm-release';
  return `${label}/${printableText(name, 'latin1')}`;
}

export function rootsByImportance({ families }: Deletion): ObjectRemoval[] {
  return familiesByImportance(families).map(({ root }) => root);
}

/** Lists the families that best describe a deletion first: Helm releases, and then the largest. */
export function familiesByImportance(families: readonly Family[]): Family[] {
  const isHelm = ({ root }: Family): number => Number(helmReleaseAt(root.path) !== undefined);
  return families.toSorted((a, b) => isHelm(b) - isHelm(a) || b.members.length - a.members.length);
}
