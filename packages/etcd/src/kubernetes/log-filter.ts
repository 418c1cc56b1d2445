/** Tells `data log` which changes are routine, and which belong to a deletion. */
import type { ReadAt } from '../disk/bolt.js';
import { type StoredChange, scanRecordsBackward } from '../history/stored-changes.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { type DeletionCascade, DeletionCascades, type RevisionGapPredicate } from './cascades.js';
import { type Family, findFamilies } from './deletions/families.js';
import { findNamed, type NameSearch } from './deletions/find-named.js';
import { type Deletion, groupDeletions } from './deletions/group-deletions.js';
import { type DeletedObject, selectDeleted } from './deletions/select-deleted.js';
import {
  cascadeTargetAt,
  isRoutineChange,
  type ObjectPath,
  overlapsPrefixes,
  parseObjectPath,
  registryPrefixesOf,
  registryRootOf,
} from './key-layout.js';
import { type ObjectRemoval, ObjectRemovals } from './removals.js';

/** An API server renews a Lease every few seconds, so the newest records reveal its root. */
const sampledRecords = 1_000;
/** `readPast` presumes that no cascade spans this many records without removing an object. */
const quietRecords = 25_000;

export class LogFilter {
  hasFoundRoutine = false;
  private families = new Map<ObjectRemoval, Family>();
  private byKey = new Map<string, ObjectRemoval[]>();
  private cascades: DeletionCascades | undefined;
  /** Longest first, because one root may be inside another. */
  private roots: string[] = [];
  /** Where `readPast` continues in the current file, and the newest revision that requires it to. */
  private unread: { readonly until: number; readonly neededAt: number } | undefined;

  constructor(
    private readonly prefix: string,
    private readonly isApart: RevisionGapPredicate,
    private readonly knownRoot?: string,
    private readonly removals = new ObjectRemovals(),
  ) {
    this.addRoot(knownRoot ?? registryRootOf(prefix));
  }

  get isKubernetes(): boolean {
    return this.roots.length > 0;
  }

  /** Call this for each file, newest first. */
  async open(readAt: ReadAt): Promise<void> {
    let remaining = sampledRecords;
    if (this.knownRoot === undefined)
      await scanRecordsBackward(readAt, ({ key }) => {
        this.addRoot(registryRootOf(decodeLatin1(key)));
        remaining -= 1;
        return remaining > 0;
      });
    const newest = Number.MAX_SAFE_INTEGER;
    this.unread = this.roots.length === 0 ? undefined : { until: newest, neededAt: newest };
  }

  /**
   * Reads enough of the file to find the cascade of a change at `revision`. It reads the whole history for revision 0, and
   * after it has met the removal of a Namespace or CRD.
   */
  async readPast(readAt: ReadAt, revision: number): Promise<void> {
    const { unread, removals } = this;
    if (unread === undefined || revision > unread.neededAt) return;
    this.unread = undefined;
    let quiet = 0;
    let neededAt = 0;
    const take = (change: StoredChange, isCompacted: boolean): boolean => {
      const path = this.pathOf(change);
      const removalsBefore = removals.ofOthers.length;
      if (path !== undefined) removals.add(path, change, isCompacted);
      if (isCompacted) return removals.needsOlderValues;
      if (change.revision >= revision || removals.ofTargets.length > 0 || removals.needsOlderValues)
        return true;
      quiet = removals.ofOthers.length === removalsBefore ? quiet + 1 : 0;
      if (quiet === quietRecords) neededAt = change.revision;
      // Reading twice as far spares the next changes a read of their own.
      if (quiet < 2 * quietRecords) return true;
      this.unread = { until: change.revision, neededAt };
      return false;
    };
    await scanRecordsBackward(readAt, take, unread.until);
    if (this.unread === undefined) this.cascades = new DeletionCascades(removals, this.isApart);
    this.families = findFamilies(removals, this.isApart);
    this.byKey = Map.groupBy(this.families.keys(), ({ path }) => path.key);
  }

  /** A prefix that names the resource selects its routine changes too. */
  isRoutine(change: StoredChange): boolean {
    const path = this.pathOf(change);
    if (path === undefined || !isRoutineChange(path, change.operation)) return false;
    if (`${this.prefix}/`.startsWith(path.resourcePrefix)) return false;
    this.hasFoundRoutine = true;
    return true;
  }

  /** Whether one of the `deletions` stands for the change, or it is part of a routine one. Call `readPast` first. */
  isPartOfDeletion(change: StoredChange): boolean {
    const path = this.pathOf(change);
    if (path === undefined) return false;
    if (this.byKey.get(path.key)?.some(({ revisions }) => revisions.includes(change.revision))) return true;
    const origin = this.cascades?.originOf(path, change.revision);
    return origin !== undefined && this.families.has(origin) && change.operation !== 'delete';
  }

  /** Returns the deletions that changed a key under the prefix between two revisions, newest first. */
  deletions(after: number, until: number): Deletion[] {
    const groups = groupDeletions(this.families, this.isApart);
    const found = new Set<Deletion>();
    for (const [{ path, revisions }, family] of this.families) {
      if (!path.key.startsWith(this.prefix) || !revisions.some((each) => after < each && each <= until))
        continue;
      if (family.cause !== 'routine' || `${this.prefix}/`.startsWith(path.resourcePrefix))
        found.add(groups.get(family)!);
      else this.hasFoundRoutine = true;
    }
    return [...found].reverse();
  }

  deletedObjects(range: Pick<Deletion, 'first' | 'last'>): DeletedObject[] {
    return selectDeleted(this.families.values(), range, this.isApart);
  }

  findNamed(names: readonly string[]): NameSearch[] {
    return findNamed(groupDeletions(this.families, this.isApart), names);
  }

  /** Describes a Namespace's or CRD's own part of a deletion. */
  cascadeOf(root: ObjectRemoval): DeletionCascade | undefined {
    return root.isMarked && cascadeTargetAt(root.path) !== undefined
      ? this.cascades?.describe(root)
      : undefined;
  }

  /** Returns the newest cascade of the key that was given as the prefix, or the one that includes a revision. */
  find(revision: number | null): DeletionCascade | undefined {
    return this.removals.ofTargets
      .filter(({ path, isMarked }) => isMarked && path.key === this.prefix)
      .map((origin) => this.cascades!.describe(origin))
      .find(
        (each) =>
          revision === null ||
          (revision <= each.lastRevision && (revision >= each.revision || !each.isComplete)),
      );
  }

  private addRoot(root: string | undefined): void {
    if (
      root === undefined ||
      this.roots.includes(root) ||
      !overlapsPrefixes(this.prefix, registryPrefixesOf(root))
    )
      return;
    this.roots = [...this.roots, root].sort((a, b) => b.length - a.length);
  }

  private pathOf({ key }: StoredChange): ObjectPath | undefined {
    for (const root of this.roots) {
      const path = parseObjectPath(decodeLatin1(key), root);
      if (path !== undefined) return path;
    }
    return undefined;
  }
}
