/** Traces each removed object to its *root*: the object whose deletion took it along, and that has no such cause itself. */

import type { RevisionGapPredicate } from '../cascades.js';
import {
  cascadeTargetAt,
  cascadeTargetKey,
  helmReleaseAt,
  isRoutineDeletion,
  namespaceAndCrdOf,
  resourceNames,
} from '../key-layout.js';
import type { ObjectRemoval, ObjectRemovals } from '../removals.js';
import { findTurnover } from './turnover.js';

export interface Family {
  readonly root: ObjectRemoval;
  /** Oldest first, beginning with the root. */
  readonly members: ObjectRemoval[];
  /** Autoscalers delete Nodes, so a Node is never part of another deletion. */
  cause: 'user' | 'turnover' | 'routine' | 'node';
  /** The revision of the latest other root that took one of its ownerless members, which was then created again, or 0. */
  previousDeletion: number;
}

/** Returns the family of each object that an API server removed, oldest removal first. */
export function findFamilies(
  removals: ObjectRemovals,
  isApart: RevisionGapPredicate,
): Map<ObjectRemoval, Family> {
  const families = new Map<ObjectRemoval, Family>();
  /** The latest removal so far, by key and by UID. */
  const latest = new Map<string, ObjectRemoval>();
  const sorted = [...removals.ofTargets, ...removals.ofOthers]
    .filter(({ kind, isBulk }) => kind !== undefined && !isBulk)
    .sort((a, b) => startOf(a) - startOf(b));
  for (const removal of sorted) {
    const parent = containerOf(removal, latest) ?? ownerOf(removal, latest) ?? serviceOf(removal, latest);
    const family = (parent && families.get(parent)) ?? {
      root: removal,
      members: [],
      cause: causeOf(removal, removals, isApart),
      previousDeletion: 0,
    };
    const earlier = latest.get(removal.path.key);
    const previous = earlier && families.get(earlier);
    if (previous && previous !== family && isGroupable(previous) && removal.owners.length === 0)
      family.previousDeletion = Math.max(family.previousDeletion, previous.root.revision);
    family.members.push(removal);
    families.set(removal, family);
    latest.set(removal.path.key, removal);
    if (removal.uid !== undefined) latest.set(removal.uid, removal);
  }
  const roots = [...new Set(families.values())]
    .filter(({ cause }) => cause === 'user')
    .map(({ root }) => root);
  for (const root of findTurnover(roots, isApart)) families.get(root)!.cause = 'turnover';
  return families;
}

/** Whether the family can share a deletion with others of the same cause. */
export function isGroupable({ cause }: Family): boolean {
  return cause === 'user' || cause === 'turnover';
}

/** A Namespace or CRD whose mark was compacted precedes its contents. */
function startOf({ path, revision, isComplete }: ObjectRemoval): number {
  return isComplete || cascadeTargetAt(path) === undefined ? revision : 0;
}

type Latest = ReadonlyMap<string, ObjectRemoval>;

function containerOf({ path, revision }: ObjectRemoval, latest: Latest): ObjectRemoval | undefined {
  return namespaceAndCrdOf(path)
    .map((container) => latest.get(cascadeTargetKey(container)))
    .find((each) => each !== undefined && revision <= each.endRevision);
}

/** The garbage collector waits for the last owner. An undo brings the UIDs back, and with them routine deletions. */
function ownerOf(
  { owners, revision, createRevision }: ObjectRemoval,
  latest: Latest,
): ObjectRemoval | undefined {
  const gone = owners
    .flatMap((uid) => latest.get(uid) ?? [])
    .filter(
      (owner) => revision < owner.nextRevision || (owner.isDeleted && createRevision < owner.lastRevision),
    );
  return gone.length < owners.length ? undefined : gone.sort((a, b) => b.revision - a.revision)[0];
}

/** The API server deletes a Service's Endpoints, which have no owner. */
function serviceOf({ path, revision }: ObjectRemoval, latest: Latest): ObjectRemoval | undefined {
  if (path.resource !== 'services/endpoints') return undefined;
  const service = latest.get(`${path.root}${resourceNames.service}/${path.namespace}/${path.name}`);
  return service !== undefined && revision < service.nextRevision ? service : undefined;
}

function causeOf(
  removal: ObjectRemoval,
  { helmVersions }: ObjectRemovals,
  isApart: RevisionGapPredicate,
): Family['cause'] {
  const { path, owners, revision, isDisposable } = removal;
  if (path.resource === 'minions') return 'node';
  if (isDisposable || isRoutineDeletion(path, owners.length > 0)) return 'routine';
  const helm = helmReleaseAt(path);
  if (helm === undefined) return 'user';
  // `helm upgrade` prunes the oldest version just before it adds one.
  const isPruned = helmVersions.some(
    (added) =>
      added.release === helm.release &&
      added.version > helm.version &&
      added.revision > revision &&
      !isApart(revision, added.revision),
  );
  return isPruned ? 'routine' : 'user';
}
