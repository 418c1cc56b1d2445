/** Decides at which revision a damaged tree ends, and after which raft entry the replay begins. */

import { isRevisionKey, revisionOf } from '../../integrity/record-check.js';
import { type Hole, lastRevisionBefore, type TreeItem, type TreeRecord } from './leaf-records.js';
import type { LogEvidence } from './log-evidence.js';

/** The store had this revision after this raft entry. */
export interface Anchor {
  readonly revision: number;
  readonly index: number;
}

export interface RevisionRange {
  readonly first: number;
  readonly last: number;
}

export interface TreeExtent {
  /** The newest anchor before the first hole that the log bridges, or else before the end. */
  readonly anchor: Anchor | undefined;
  readonly newest: number;
  readonly endsInHole: boolean;
  readonly holes: readonly RevisionRange[];
}

/**
 * A replay needs the complete state at its start, so only an anchor at or above the compaction bridges a hole.
 * @param accessIndex the raft index as of which the users, roles and alarms are known
 */
export async function locateTree(
  items: AsyncIterable<readonly TreeItem[]>,
  log: LogEvidence,
  compacted: number,
  accessIndex: number | undefined,
): Promise<TreeExtent> {
  const { from, to } = indexesWithSameAccess(log, accessIndex);
  const holes: RevisionRange[] = [];
  let anchor: Anchor | undefined;
  // The first write has revision 2.
  let newest = 1;
  let holeStart: number | undefined;
  let isFilled = false;
  const extent = (): TreeExtent => {
    const filled = holeStart !== undefined && isFilled ? [{ first: holeStart, last: newest }] : [];
    return { anchor, newest, endsInHole: holeStart !== undefined, holes: [...holes, ...filled] };
  };
  for await (const leaf of items)
    for (const item of leaf) {
      const missing =
        item.kind === 'hole' ? firstInHole(item, newest) : firstSkipped(item, newest, compacted);
      holeStart ??= missing;
      if (missing !== undefined && anchor !== undefined && anchor.revision >= compacted) return extent();
      if (item.kind === 'hole') continue;
      // An unverified record leaves its hole open, but can be an anchor.
      isFilled = item.isUnverified === true;
      if (isFilled) holeStart = Math.min(holeStart ?? item.revision, item.revision);
      else if (holeStart !== undefined) {
        const last = Math.max(newest, lastRevisionBefore(item.entry.key));
        holes.push({ first: Math.min(holeStart, last), last });
        holeStart = undefined;
      }
      newest = item.revision;
      const next = anchorOf(item);
      if (next !== undefined && from <= next.index && next.index < to) anchor = next;
    }
  return extent();
}

function firstInHole({ from }: Hole, newest: number): number {
  return isRevisionKey(from) && revisionOf(from) === newest ? newest : newest + 1;
}

function firstSkipped({ kind, entry }: TreeRecord, newest: number, compacted: number): number | undefined {
  return kind !== 'marker' && lastRevisionBefore(entry.key) > Math.max(newest, compacted)
    ? newest + 1
    : undefined;
}

/** The tree may have only some of an entry's records, so an entry with several writes is applied again. */
function anchorOf({ revision, writer }: TreeRecord): Anchor | undefined {
  if (writer === undefined) return undefined;
  if (writer.isOnlyWrite) return { revision, index: writer.index };
  return { revision: revision - 1, index: writer.index - 1 };
}

/** With other permissions or alarms than the first time, etcd would accept other writes. */
function indexesWithSameAccess(
  { accessChanges }: LogEvidence,
  index: number | undefined,
): { readonly from: number; readonly to: number } {
  if (index === undefined) return { from: 0, to: Number.POSITIVE_INFINITY };
  return {
    from: accessChanges.findLast((each) => each <= index) ?? 0,
    to: accessChanges.find((each) => each > index) ?? Number.POSITIVE_INFINITY,
  };
}
