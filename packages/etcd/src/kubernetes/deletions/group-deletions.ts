/**
 * Groups families into what a user deleted at once. etcd sees only the API server, so except for a Helm release, time is
 * the only link between roots. Dependents follow their roots, however late they are deleted.
 */

import { keepsPace, type RevisionGapPredicate } from '../cascades.js';
import { helmReleaseAt } from '../key-layout.js';
import type { ObjectRemoval } from '../removals.js';
import { type Family, isGroupable } from './families.js';

export interface Deletion {
  /** Oldest first. */
  readonly families: Family[];
  /** The revisions at which the deletion of its first and its last root began. They identify it. */
  readonly first: number;
  last: number;
}

interface Group extends Deletion {
  /** The revisions of the roots. */
  readonly requests: number[];
  /** Until when readable members are known to be removed. */
  active: number;
  /** The end of a `helm uninstall` whose record is readable. */
  uninstalled: number;
}

/** By default, Helm waits up to 5 minutes for a hook before the deletion, for the objects, and for a hook after it. */
export const commandMsMax: number = 15 * 60_000;
/** Bounds the work for each root. */
const openGroupsMax = 16;

export function groupDeletions(
  families: ReadonlyMap<ObjectRemoval, Family>,
  isApart: RevisionGapPredicate,
): Map<Family, Deletion> {
  const sorted = [...families].sort(([a], [b]) => a.revision - b.revision);
  const byCause = Map.groupBy(sorted, ([{ path }, { cause }]) => `${cause} ${path.root}`);
  return new Map([...byCause.values()].flatMap((removals) => [...groupInOrder(removals, isApart)]));
}

/** Whether no user is likely to look for the deletion. */
export function isBackgroundDeletion({ families }: Deletion): boolean {
  return families.every(({ cause }) => cause === 'routine' || cause === 'turnover');
}

function groupInOrder(
  removals: readonly (readonly [ObjectRemoval, Family])[],
  isApart: RevisionGapPredicate,
): Map<Family, Group> {
  const groups = new Map<Family, Group>();
  const byRelease = new Map<string | undefined, Group>();
  /** The most recently active one is last. */
  let open: Group[] = [];
  for (const [removal, family] of removals) {
    const { revision, helmRelease, uid } = removal;
    if (removal === family.root) {
      const found = isGroupable(family)
        ? findGroup(family, open, byRelease.get(helmRelease), isApart)
        : undefined;
      const joined = found ?? {
        families: [],
        requests: [],
        first: revision,
        last: revision,
        active: revision,
        uninstalled: 0,
      };
      addFamily(joined, family);
      groups.set(family, joined);
      if (helmRelease !== undefined) byRelease.set(helmRelease, joined);
    }
    const group = groups.get(family);
    if (group === undefined) continue;
    if (uid !== undefined) group.active = Math.max(revision, group.uninstalled);
    open = [...open.filter((each) => each !== group), group].slice(-openGroupsMax);
  }
  return groups;
}

function addFamily(group: Group, family: Family): void {
  const { path, revision, lastRevision } = family.root;
  group.families.push(family);
  group.requests.push(revision);
  group.last = revision;
  if (helmReleaseAt(path) !== undefined) group.uninstalled = Math.max(group.uninstalled, lastRevision);
}

/** @param ofRelease the latest group with a root of the same Helm release */
function findGroup(
  { root, previousDeletion }: Family,
  open: readonly Group[],
  ofRelease: Group | undefined,
  isApart: RevisionGapPredicate,
): Group | undefined {
  // A command deletes only objects that existed when it began, and each of them once.
  const mayJoin = ({ first }: Group): boolean =>
    Math.max(root.createRevision, previousDeletion) < first && !isApart(first, root.revision, commandMsMax);
  // Helm marks its record, deletes the objects, and then the records. An encrypted record shows only the last step.
  const isOpaqueRecord = helmReleaseAt(root.path) !== undefined && root.values[0]?.isOpaque;
  if (ofRelease && (root.revision <= ofRelease.uninstalled || (isOpaqueRecord && mayJoin(ofRelease))))
    return ofRelease;
  return open
    .toSorted((a, b) => a.first - b.first)
    .find((group) => mayJoin(group) && continues(group, root, isApart));
}

function continues(
  { families, requests, last, active }: Group,
  { revision, createRevision, uid }: ObjectRemoval,
  isApart: RevisionGapPredicate,
): boolean {
  // An encrypted object may be a dependent, so it also joins a cascade that is still running.
  if (uid === undefined && !isApart(active, revision)) return true;
  if (isApart(last, revision)) return false;
  // Admission webhooks can slow down `kubectl delete -f`, whose objects were also created together.
  const wasCreatedWith = ({ root }: Family): boolean =>
    !isApart(root.createRevision, createRevision) && !isApart(createRevision, root.createRevision);
  return keepsPace(requests, revision, isApart) || [families[0]!, families.at(-1)!].some(wasCreatedWith);
}

export function rootsByImportance({ families }: Deletion): ObjectRemoval[] {
  return familiesByImportance(families).map(({ root }) => root);
}

/** Lists the families that best describe a deletion first: Helm releases, and then the largest. */
export function familiesByImportance(families: readonly Family[]): Family[] {
  const isHelm = ({ root }: Family): number => Number(helmReleaseAt(root.path) !== undefined);
  return families.toSorted((a, b) => isHelm(b) - isHelm(a) || b.members.length - a.members.length);
}
