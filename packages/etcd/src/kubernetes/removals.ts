/** Follows the history backward from each delete to the update that marked the object, and on to its last intact value. */
import type { StoredChange } from '../history/stored-changes.js';
import {
  cascadeTargetAt,
  helmReleaseAt,
  isRoutineChange,
  isRoutineDeletion,
  type ObjectPath,
  siblingPrefixOf,
} from './key-layout.js';
import { deletionTimestampMsOf, formatObjectKind, isStoredObject, readObjectContent } from './objects.js';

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
  /** The revisions of all its known changes. */
  readonly revisions: number[];
  /** When the key was next written, or infinity. */
  readonly nextRevision: number;
  /** As kubectl prints it. Undefined if the value is not a Kubernetes object. */
  kind: string | undefined;
  isDisposable: boolean;
  /** The Helm release that installed it, or that it records. */
  helmRelease: string | undefined;
  /** How many objects were created under its `siblingPrefixOf` afterward. */
  readonly laterCreations: number;
  /** Set if one request deleted several keys, which an API server never does. */
  isBulk: boolean;
  /** The last intact value. An encrypted Helm release also has earlier ones, because its status is unreadable. */
  readonly values: IntactValue[];
}

export interface IntactValue {
  readonly revision: number;
  readonly isCreation: boolean;
  readonly isOpaque: boolean;
  readonly hasLease: boolean;
  readonly bytes: number;
  /** What the `ValueStore` returned. */
  readonly offset: number | undefined;
}

/** Keeps a value out of memory. Returns undefined if the value is not needed. */
export type ValueStore = (value: Uint8Array, removal: ObjectRemoval) => number | undefined;

/** `helm uninstall` updates a release once, and once more for each hook. */
const helmValuesMax = 32;

/** Bounds the memory. Beyond it, the newest removals are dropped. */
const removalsMax = 100_000;

export class ObjectRemovals {
  readonly ofTargets: ObjectRemoval[] = [];
  /** Newest first. */
  readonly ofOthers: ObjectRemoval[] = [];
  hasDropped = false;
  /** The removals from this revision on were dropped. */
  droppedFrom = Number.POSITIVE_INFINITY;
  /** The creations of Helm release records. */
  readonly helmVersions: { readonly release: string; readonly version: number; readonly revision: number }[] =
    [];
  private lastOpened: ObjectRemoval | undefined;
  /** The removals for which an undo needs an older record. */
  private readonly undoable = new Set<ObjectRemoval>();
  private readonly oldest = new Map<string, ObjectRemoval>();
  private readonly incomplete = new Set<ObjectRemoval>();
  private readonly nextIntact = new Map<string, number>();
  /** The creations so far under each `siblingPrefixOf` a removal. */
  private readonly creations = new Map<string, number>();

  constructor(private readonly store?: ValueStore) {}

  /** Whether the records that a compaction has kept are worth reading. */
  get needsOlderValues(): boolean {
    const needsAll = this.ofTargets.length > 0 || this.store !== undefined;
    return this.undoable.size > 0 || (needsAll && this.incomplete.size > 0);
  }

  /** Takes the records newest first. They may repeat those of a newer file. */
  add(path: ObjectPath, change: StoredChange, isCompacted: boolean): void {
    const { revision, operation, value } = change;
    const known = this.oldest.get(path.key);
    if (known !== undefined && revision >= known.revision) return;
    if (known !== undefined && operation !== 'delete' && (!known.isComplete || needsEarlierValue(known))) {
      this.extend(known, change);
      // A compaction keeps one record of each key.
      if (isCompacted) this.undoable.delete(known);
    } else if (isCompacted || isRoutineChange(path, operation)) return;
    else if (operation === 'delete') this.open(path, change);
    else if (deletionTimestampMsOf(value) !== undefined) this.extend(this.open(path, change), change);
    // Beyond the limit, only the dependents of an object that was restored can be misattributed.
    if (
      cascadeTargetAt(path) !== undefined ||
      this.nextIntact.size < removalsMax ||
      this.nextIntact.has(path.key)
    )
      this.nextIntact.set(path.key, revision);
    if (operation === 'create') this.addCreation(path, revision, isCompacted);
  }

  private addCreation(path: ObjectPath, revision: number, isCompacted: boolean): void {
    const helm = helmReleaseAt(path);
    if (helm !== undefined) this.helmVersions.push({ ...helm, revision });
    const count = this.creations.get(siblingPrefixOf(path));
    if (count !== undefined && !isCompacted) this.creations.set(siblingPrefixOf(path), count + 1);
  }

  private open(path: ObjectPath, { revision, operation }: StoredChange): ObjectRemoval {
    if (this.ofOthers.length >= removalsMax) this.dropNewest();
    const isDeleted = operation === 'delete';
    const nextRevision = this.nextIntact.get(path.key) ?? Number.POSITIVE_INFINITY;
    const laterCreations = this.creations.get(siblingPrefixOf(path)) ?? 0;
    if (this.creations.size < removalsMax) this.creations.set(siblingPrefixOf(path), laterCreations);
    const removal: ObjectRemoval = {
      path,
      revision,
      lastRevision: revision,
      isDeleted,
      endRevision: isDeleted ? revision : nextRevision - 1,
      isComplete: false,
      isMarked: false,
      createRevision: Number.POSITIVE_INFINITY,
      uid: undefined,
      owners: [],
      revisions: [revision],
      nextRevision,
      kind: undefined,
      isDisposable: false,
      helmRelease: undefined,
      laterCreations,
      isBulk: false,
      values: [],
    };
    (cascadeTargetAt(path) === undefined ? this.ofOthers : this.ofTargets).push(removal);
    this.oldest.set(path.key, removal);
    this.incomplete.add(removal);
    this.undoable.add(removal);
    if (this.lastOpened?.lastRevision === revision)
      for (const each of [this.lastOpened, removal]) {
        each.isBulk = true;
        this.undoable.delete(each);
      }
    this.lastOpened = removal;
    return removal;
  }

  private extend(removal: ObjectRemoval, change: StoredChange): void {
    const { revision, createRevision = 0, value, hasLease } = change;
    if (removal.values.some((each) => each.revision <= revision)) return;
    const content = readObjectContent(value);
    const isObject = content !== undefined || isStoredObject(change.key, value);
    removal.kind = isObject ? formatObjectKind({ content, resource: removal.path.resource }) : undefined;
    removal.isDisposable = hasLease || content?.isDisposable === true;
    removal.createRevision = createRevision;
    removal.helmRelease = helmReleaseAt(removal.path)?.release ?? content?.helmRelease;
    removal.uid = content?.uid;
    removal.owners = content?.owners.map(({ uid }) => uid) ?? [];
    if (content?.markedMs === undefined) {
      removal.isComplete = true;
      this.incomplete.delete(removal);
      const offset = this.store?.(value, removal);
      removal.values.push({
        revision,
        isCreation: revision === createRevision,
        isOpaque: content === undefined,
        hasLease,
        bytes: value.length,
        offset,
      });
      if (!needsEarlierValue(removal)) this.undoable.delete(removal);
    } else {
      if (isRoutineDeletion(removal.path, removal.owners.length > 0)) this.undoable.delete(removal);
      removal.revisions.push(revision);
      removal.isMarked = true;
      removal.revision = revision;
    }
  }

  private dropNewest(): void {
    this.hasDropped = true;
    for (const removal of this.ofOthers.splice(0, removalsMax / 10)) {
      this.incomplete.delete(removal);
      this.undoable.delete(removal);
      this.droppedFrom = removal.revision;
      if (this.oldest.get(removal.path.key) === removal) this.oldest.delete(removal.path.key);
    }
  }
}

function needsEarlierValue({ path, uid, values }: ObjectRemoval): boolean {
  if (uid !== undefined || values.length >= helmValuesMax || values.at(-1)?.isCreation) return false;
  return helmReleaseAt(path) !== undefined;
}
