/** Follows the history backward from each delete to the update that marked the object, and on to its last intact value. */
import type { StoredChange } from '../history/stored-changes.js';
import { cascadeTargetAt, isRoutineChange, type ObjectPath } from './key-layout.js';
import { deletionTimestampMsOf, readObjectContent } from './objects.js';

export interface ObjectRemoval {
  readonly path: ObjectPath;
  /** The oldest known change of the deletion. It is the first one if `isComplete`. */
  revision: number;
  readonly lastRevision: number;
  readonly isDeleted: boolean;
  /** For a Namespace or CRD, when it was deleted or restored. Infinite if it is still terminating. */
  readonly endRevision: number;
  isComplete: boolean;
  isMarked: boolean;
  createRevision: number;
  /** Undefined if the object is opaque. */
  uid: string | undefined;
  owners: readonly string[];
}

/** Bounds the memory. Beyond it, the newest removals are dropped. */
const removalsMax = 100_000;

export class ObjectRemovals {
  readonly ofTargets: ObjectRemoval[] = [];
  /** Newest first. */
  readonly ofOthers: ObjectRemoval[] = [];
  hasDropped = false;
  private readonly oldest = new Map<string, ObjectRemoval>();
  private readonly incomplete = new Set<ObjectRemoval>();
  private readonly nextIntact = new Map<string, number>();

  /** Whether the records that a compaction has kept are worth reading. */
  get needsOlderValues(): boolean {
    return this.ofTargets.length > 0 && this.incomplete.size > 0;
  }

  /** Takes the records newest first. They may repeat those of a newer file. */
  add(path: ObjectPath, change: StoredChange, isCompacted: boolean): void {
    const { revision, operation, value } = change;
    const known = this.oldest.get(path.key);
    if (known !== undefined && revision >= known.revision) return;
    if (known?.isComplete === false && operation !== 'delete') this.extend(known, change);
    else if (isCompacted || isRoutineChange(path, operation)) return;
    else if (operation === 'delete') this.open(path, change);
    else if (deletionTimestampMsOf(value) !== undefined) this.extend(this.open(path, change), change);
    if (cascadeTargetAt(path) !== undefined) this.nextIntact.set(path.key, revision);
  }

  private open(path: ObjectPath, { revision, operation }: StoredChange): ObjectRemoval {
    if (this.ofOthers.length >= removalsMax) this.dropNewest();
    const isDeleted = operation === 'delete';
    const removal: ObjectRemoval = {
      path,
      revision,
      lastRevision: revision,
      isDeleted,
      endRevision: isDeleted ? revision : (this.nextIntact.get(path.key) ?? Number.POSITIVE_INFINITY) - 1,
      isComplete: false,
      isMarked: false,
      createRevision: Number.POSITIVE_INFINITY,
      uid: undefined,
      owners: [],
    };
    (cascadeTargetAt(path) === undefined ? this.ofOthers : this.ofTargets).push(removal);
    this.oldest.set(path.key, removal);
    this.incomplete.add(removal);
    return removal;
  }

  private extend(removal: ObjectRemoval, { revision, createRevision = 0, value }: StoredChange): void {
    const content = readObjectContent(value);
    removal.createRevision = createRevision;
    removal.uid = content?.uid;
    removal.owners = content?.owners.map(({ uid }) => uid) ?? [];
    if (content?.markedMs === undefined) {
      removal.isComplete = true;
      this.incomplete.delete(removal);
    } else {
      removal.isMarked = true;
      removal.revision = revision;
    }
  }

  private dropNewest(): void {
    this.hasDropped = true;
    for (const removal of this.ofOthers.splice(0, removalsMax / 10)) {
      this.incomplete.delete(removal);
      if (this.oldest.get(removal.path.key) === removal) this.oldest.delete(removal.path.key);
    }
  }
}
