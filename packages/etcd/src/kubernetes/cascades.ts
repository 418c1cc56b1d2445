/** Groups removals into cascades: a Namespace or CRD, its contents, and what the garbage collector deleted after them. */
import { indexBy } from './index-by.js';
import {
  type CascadeTarget,
  cascadeTargetAt,
  cascadeTargetKey,
  keyDirectoryOf,
  namespaceAndCrdOf,
  type ObjectPath,
} from './key-layout.js';
import type { ObjectRemoval, ObjectRemovals } from './removals.js';

export interface DeletionCascade {
  readonly target: CascadeTarget;
  readonly revision: number;
  readonly lastRevision: number;
  /** False if the deletion began before the history that was read. */
  readonly isComplete: boolean;
  readonly objects: number;
  /** The prefixes of all its objects, or undefined if some are unknown. */
  readonly directories: readonly string[] | undefined;
  /** Opaque objects that were deleted alongside a CRD's objects, and probably belonged to them. */
  readonly presumedDependents: readonly string[];
  /** Contents that were deleted immediately before, as by `kubectl delete -f`, and the revision of the first. */
  readonly preceding: { readonly objects: number; readonly revision: number };
  /** The start of the previous deletion with this name, if the history that was read has one. */
  readonly previousRevision: number | undefined;
}

/** Whether more than `ms` passed between two revisions. By default, it is the pause that separates two commands. */
export type RevisionGapPredicate = (older: number, newer: number, ms?: number) => boolean;

/** kubectl, Helm and the garbage collector delete several objects per second. */
export const commandPace = { deletes: 10, ms: 10_000 } as const;

/** Whether a delete continues a series, forward or backward in time. A trickle of deletes cannot keep a series going. */
export function keepsPace(series: readonly number[], next: number, isApart: RevisionGapPredicate): boolean {
  const isNear = (other: number, ms?: number): boolean =>
    !isApart(Math.min(other, next), Math.max(other, next), ms);
  return isNear(series.at(-1)!) && isNear(series.at(-commandPace.deletes) ?? series[0]!, commandPace.ms);
}

/** The changes of a key, or of a container's contents, that belong to the cascade of `origin`. */
interface Span {
  readonly key: string;
  readonly from: number;
  readonly until: number;
  readonly origin: ObjectRemoval;
}

export class DeletionCascades {
  private readonly byContainer: Map<string, ObjectRemoval[]>;
  private readonly byOwner: Map<string, ObjectRemoval[]>;
  private readonly members = new Map<ObjectRemoval, Set<ObjectRemoval>>();
  private readonly spans: Map<string, Span[]>;

  constructor(
    private readonly removals: ObjectRemovals,
    private readonly isApart: RevisionGapPredicate,
  ) {
    const { ofTargets, ofOthers } = removals;
    this.byContainer = indexBy(ofOthers, ({ path }) => namespaceAndCrdOf(path).map(cascadeTargetKey));
    this.byOwner = indexBy(ofOthers, ({ owners }) => owners);
    const spans: Span[] = [];
    for (const origin of ofTargets.filter(({ isMarked }) => isMarked)) {
      const { key, root } = origin.path;
      const from = origin.isComplete ? origin.revision : 0;
      const contents = (this.byContainer.get(key) ?? []).filter(
        ({ revision }) => revision >= from && revision <= origin.endRevision,
      );
      const members = new Set([origin, ...contents]);
      this.addDependents(origin, members);
      this.members.set(origin, members);
      spans.push({ key, from, until: origin.endRevision, origin });
      // The API server releases a Service's address, and allocates it again after a restore.
      spans.push({ key: `${root}ipaddresses/`, from, until: origin.lastRevision, origin });
      for (const { path, revision, lastRevision } of [...members].slice(1 + contents.length))
        spans.push({ key: path.key, from: revision, until: lastRevision, origin });
      // These have no span, because they may have been deleted on purpose.
      if (cascadeTargetAt(origin.path)!.kind === 'crd') this.addPresumedDependents(origin, members);
    }
    this.spans = Map.groupBy(spans, ({ key }) => key);
  }

  /** Returns the removal of the Namespace or CRD that caused a change. */
  originOf(path: ObjectPath, revision: number): ObjectRemoval | undefined {
    return [path.key, path.resourcePrefix, ...namespaceAndCrdOf(path).map(cascadeTargetKey)]
      .flatMap((key) => this.spans.get(key) ?? [])
      .find(({ from, until }) => from <= revision && revision <= until)?.origin;
  }

  describe(origin: ObjectRemoval): DeletionCascade {
    const members = [...this.members.get(origin)!];
    const contents = new Set(this.byContainer.get(origin.path.key));
    const directories = new Set(members.map(({ path }) => keyDirectoryOf(path.key)));
    return {
      target: cascadeTargetAt(origin.path)!,
      revision: origin.revision,
      lastRevision: lastRevisionOf(members),
      isComplete: origin.isComplete,
      objects: new Set(members.map(({ path }) => path.key)).size,
      directories: this.removals.hasDropped ? undefined : [...directories],
      preceding: this.preceding(origin),
      previousRevision: this.removals.ofTargets.find(
        ({ path, revision, isMarked }) =>
          isMarked && path.key === origin.path.key && revision < origin.revision,
      )?.revision,
      presumedDependents: members
        .filter((each) => each.uid === undefined && !contents.has(each))
        .map(({ path }) => path.key),
    };
  }

  private preceding(origin: ObjectRemoval): DeletionCascade['preceding'] {
    const found = { objects: 0, revision: origin.revision };
    const series = [origin.revision];
    const contents = this.byContainer.get(origin.path.key) ?? [];
    for (const { revision, lastRevision, nextRevision, owners } of contents) {
      if (revision >= origin.revision || nextRevision < origin.revision || owners.length > 0) continue;
      const end = Math.min(lastRevision, found.revision);
      if (revision < origin.createRevision || !keepsPace(series, end, this.isApart)) break;
      found.objects += 1;
      found.revision = Math.min(found.revision, revision);
      series.push(found.revision);
    }
    return found;
  }

  /** A restore brings the UIDs back, so a dependent that was created or restored later is not a member. */
  private addDependents(origin: ObjectRemoval, members: Set<ObjectRemoval>): void {
    const uids = new Set<string>();
    for (const { uid = '' } of members) {
      uids.add(uid);
      for (const each of this.byOwner.get(uid) ?? [])
        if (mayFollow(each, origin) && each.owners.every((owner) => uids.has(owner))) members.add(each);
    }
  }

  private addPresumedDependents(origin: ObjectRemoval, members: Set<ObjectRemoval>): void {
    const namespaces = new Set([...members].slice(1).map(({ path }) => path.namespace));
    const last = lastRevisionOf([...members]);
    const series = [last];
    for (const each of this.removals.ofOthers.toReversed()) {
      if (each.uid !== undefined || !mayFollow(each, origin)) continue;
      if (each.revision > last && !keepsPace(series, each.revision, this.isApart)) return;
      if (!namespaces.has(each.path.namespace) && !namespaces.has('')) continue;
      members.add(each);
      if (each.revision > last) series.push(each.revision);
    }
  }
}

function mayFollow({ path, revision, createRevision }: ObjectRemoval, origin: ObjectRemoval): boolean {
  const isInTime = revision > origin.revision && (origin.isDeleted || revision <= origin.endRevision);
  return isInTime && createRevision <= origin.endRevision && path.root === origin.path.root;
}

function lastRevisionOf(removals: readonly ObjectRemoval[]): number {
  return removals.reduce((last, { lastRevision }) => Math.max(last, lastRevision), 0);
}
