/** Decides at which revision a damaged tree ends, and after which raft entry the replay begins. */

import { revisionOf } from '../../integrity/record-check.js';
import type { LogEvidence } from './log-evidence.js';
import type { TreeItem, TreeRecord } from './tree-records.js';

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
  for await (const leaf of items)
    for (const item of leaf) {
      if (item.kind === 'hole') holeStart ??= item.revision === newest ? newest : newest + 1;
      else if (item.kind !== 'marker' && lastMissingBefore(item, newest) > Math.max(newest, compacted))
        holeStart ??= newest + 1;
      if (holeStart !== undefined && anchor !== undefined && anchor.revision >= compacted)
        return { anchor, newest, endsInHole: true, holes };
      if (item.kind === 'hole') continue;
      if (holeStart !== undefined) {
        const last = lastMissingBefore(item, newest);
        holes.push({ first: Math.min(holeStart, last), last });
        holeStart = undefined;
      }
      newest = item.revision;
      const next = anchorOf(item);
      if (next !== undefined && from <= next.index && next.index < to) anchor = next;
    }
  return { anchor, newest, endsInHole: holeStart !== undefined, holes };
}

function lastMissingBefore({ revision, entry }: TreeRecord, newest: number): number {
  const isFirstOfRevision = revisionOf(entry.key.subarray(9)) === 0;
  return Math.max(newest, isFirstOfRevision ? revision - 1 : revision);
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
