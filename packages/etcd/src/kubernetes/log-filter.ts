/** Tells `data log` which changes are routine, and which belong to the deletion of a Namespace or CRD. */
import type { ReadAt } from '../disk/bolt.js';
import { type StoredChange, scanRecordsBackward } from '../history/stored-changes.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { type DeletionCascade, DeletionCascades, type RevisionGapPredicate } from './cascades.js';
import {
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

export class LogFilter {
  hasFoundRoutine = false;
  private readonly removals = new ObjectRemovals();
  private readonly listed = new Set<ObjectRemoval>();
  private cascades: DeletionCascades | undefined;
  /** Longest first, because one root may be inside another. */
  private roots: string[] = [];

  constructor(
    private readonly prefix: string,
    private readonly isApart: RevisionGapPredicate,
    private readonly knownRoot?: string,
  ) {
    this.addRoot(knownRoot ?? registryRootOf(prefix));
  }

  /** Call this for each file, newest first, before its changes are filtered. */
  async read(readAt: ReadAt): Promise<void> {
    let remaining = sampledRecords;
    if (this.knownRoot === undefined)
      await scanRecordsBackward(readAt, ({ key }) => {
        this.addRoot(registryRootOf(decodeLatin1(key)));
        remaining -= 1;
        return remaining > 0;
      });
    if (this.roots.length === 0) return;
    await scanRecordsBackward(readAt, (change, isCompacted) => {
      const path = this.pathOf(change);
      if (path !== undefined) this.removals.add(path, change, isCompacted);
      return !isCompacted || this.removals.needsOlderValues;
    });
    this.cascades = new DeletionCascades(this.removals, this.isApart);
  }

  /** A prefix that names the resource selects its routine changes too. */
  isRoutine(change: StoredChange): boolean {
    const path = this.pathOf(change);
    if (path === undefined || !isRoutineChange(path, change.operation)) return false;
    if (`${this.prefix}/`.startsWith(path.resourcePrefix)) return false;
    this.hasFoundRoutine = true;
    return true;
  }

  /** Returns true if one of the `listedCascades` stands for the change. */
  absorbs(change: StoredChange): boolean {
    const path = this.pathOf(change);
    const origin = path && this.cascades?.originOf(path, change.revision);
    if (origin !== undefined) this.listed.add(origin);
    return origin !== undefined;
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

  /** Newest first. */
  listedCascades(): DeletionCascade[] {
    return [...this.listed].map((origin) => this.cascades!.describe(origin));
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
