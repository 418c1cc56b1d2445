/**
 * Reads a range of records from all leaves of a file, whether or not a tree refers to them. Nothing marks a leaf as free,
 * so they include earlier versions. etcd only appends and compacts, so a leaf that skips a record shows that it was compacted.
 */

import { revisionOf } from '../../integrity/record-check.js';
import { ifDamaged } from '../if-damaged.js';
import {
  allRecords,
  isBefore,
  keyAfter,
  leafRecords,
  type RecordRange,
  type TreeItem,
  type TreeRecord,
  within,
} from './leaf-records.js';
import type { LogEvidence } from './log-evidence.js';
import type { ScannedFile } from './tree-records.js';

interface LeafEntry {
  readonly record: TreeRecord;
  /** Whether it directly follows a valid record of its leaf. */
  readonly isJoined: boolean;
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

/** The parts of the range that no leaf spans are holes. */
export async function* detachedItems(
  { pages, tree }: ScannedFile,
  log: LogEvidence,
  range: RecordRange,
): AsyncGenerator<readonly TreeItem[]> {
  const merge = new LeafMerge();
  for (const id of pages.leavesBetween(revisionOf(range.from), revisionOf(range.to))) {
    yield within(range, merge.takeBefore(pages.first[id]!));
    const page = await pages.file.page(id).catch(ifDamaged);
    const records = page === undefined ? [] : leafRecords(page, pages.file.meta.pageBytes, log);
    // If etcd took a stale leaf for the whole tree, it appended to it, so the gaps in that leaf prove nothing.
    const wasMistakenForRoot = id === tree.root && tree.list !== undefined && !tree.hasStart;
    if (wasMistakenForRoot) for (const record of records) merge.add([record]);
    else merge.add(records);
  }
  yield within(range, merge.finish());
}

class LeafMerge {
  /** The remaining entries of each leaf, which are never empty. */
  private leaves: LeafEntry[][] = [];
  private previous: LeafEntry | undefined;

  /** Takes the leaves in the order of their first revisions. */
  add(records: readonly (TreeRecord | undefined)[]): void {
    const entries = records.flatMap((record, at) => {
      if (record === undefined || isBefore(record.entry.key, keyAfter(this.previous?.record))) return [];
      return [
        {
          record,
          isJoined: records[at - 1] !== undefined,
          isFirst: at === 0,
          isLast: at === records.length - 1,
        },
      ];
    });
    if (entries.length > 0) this.leaves.push(entries);
  }

  takeBefore(revision: number): TreeItem[] {
    const items: TreeItem[] = [];
    for (;;) {
      const heads = this.leaves.map((entries) => entries[0]!).sort(lowestFirst);
      const [next] = heads;
      if (next === undefined || next.record.revision >= revision) return items;
      const { key } = next.record.entry;
      const spanning = heads.filter(({ isJoined }) => isJoined);
      if (spanning.length === 0 && !areNeighbors(this.previous, next)) items.push(this.holeUpTo(key));
      const isCompacted = spanning.some(({ record }) => isBefore(key, record.entry.key));
      // A compacted deletion still cancels an earlier value in another free leaf.
      if (!isCompacted || next.record.kind === 'deletion') items.push(next.record);
      this.previous = next;
      for (const entries of this.leaves) if (!isBefore(key, entries[0]!.record.entry.key)) entries.shift();
      this.leaves = this.leaves.filter((entries) => entries.length > 0);
    }
  }

  finish(): TreeItem[] {
    return [...this.takeBefore(Number.POSITIVE_INFINITY), this.holeUpTo(allRecords.to)];
  }

  private holeUpTo(to: Uint8Array): TreeItem {
    return { kind: 'hole', from: keyAfter(this.previous?.record), to };
  }
}

/** Of several copies of a record, an intact one is first. */
function lowestFirst({ record: a }: LeafEntry, { record: b }: LeafEntry): number {
  return (
    Buffer.compare(a.entry.key, b.entry.key) || Number(a.doubt !== undefined) - Number(b.doubt !== undefined)
  );
}

/** bbolt writes a transaction's leaves in key order. Between these, a backup would most likely add only deleted keys. */
function areNeighbors(previous: LeafEntry | undefined, next: LeafEntry): boolean {
  if (previous?.isLast !== true || !next.isFirst) return false;
  const { offset, bytes } = previous.record.page;
  return offset + bytes.length === next.record.page.offset;
}
