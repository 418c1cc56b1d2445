/** Reads the records of a damaged tree in ascending order, and marks where records are missing. */

import type { ReadAt } from '../../disk/bolt.js';
import { ifDamaged } from '../if-damaged.js';
import { type BucketList, readBucketLists } from './bucket-lists.js';
import { chooseTree, type LeafSlot, leafSlots, type Tree } from './choose-tree.js';
import {
  allRecords,
  isBefore,
  keyAfter,
  lastRevisionBefore,
  leafRecords,
  type RecordRange,
  type TreeItem,
  type TreeRecord,
  within,
} from './leaf-records.js';
import type { LogEvidence } from './log-evidence.js';
import { PageIndex } from './page-index.js';

export interface ScannedFile {
  readonly pages: PageIndex;
  readonly tree: Tree;
  /** The other buckets are taken from the first. */
  readonly lists: readonly BucketList[];
  /** No compaction has deleted a record that was current at this revision. */
  readonly compacted: number;
}

/** Returns undefined if no page with keys is readable. */
export async function scanFile(readAt: ReadAt, log: LogEvidence): Promise<ScannedFile | undefined> {
  const pages = await PageIndex.scan(readAt);
  const lists = await readBucketLists(pages);
  // The tree can be newer than every list.
  const requested = log.compactions.filter((each) => each <= pages.highestRevision || lists.length === 0);
  const compacted = [...lists.map((list) => list.compacted), ...requested].reduce(
    (a, b) => Math.max(a, b),
    0,
  );
  const tree = await chooseTree(pages, lists, compacted);
  return tree && { pages, tree, lists, compacted };
}

/** Yields the items of one leaf at a time. A range other than `allRecords` has a hole if it extends beyond the tree. */
export async function* treeItems(
  { pages, tree, compacted }: ScannedFile,
  log: LogEvidence,
  range: RecordRange,
): AsyncGenerator<readonly TreeItem[]> {
  // A leaf without a parent shows no more than any other detached leaf.
  if (!tree.hasStart && pages.isLeaf[tree.root] === 1) return yield [{ ...range, kind: 'hole' }];
  let previous: TreeRecord | undefined;
  let lostFrom = !tree.hasStart && pages.first[tree.root]! > 2 ? allRecords.from : undefined;
  // The first write has revision 2.
  const covered = (): number => Math.max(previous?.revision ?? 1, compacted);
  for await (const slot of leafSlots(pages, tree.root, range.from)) {
    const records = await recordsIn(slot, pages, log);
    if (lastRevisionBefore(slot.key) > covered() && records?.[0]?.kind !== 'marker')
      lostFrom ??= keyAfter(previous);
    if (records === undefined) {
      lostFrom ??=
        slot.isUnreadable && isBefore(keyAfter(previous), slot.key) ? slot.key : keyAfter(previous);
      continue;
    }
    const items: TreeItem[] = [];
    for (const record of records) {
      if (record === undefined || !isInOrder(previous, record, slot)) {
        lostFrom ??= keyAfter(previous);
        continue;
      }
      if (lostFrom !== undefined) items.push({ kind: 'hole', from: lostFrom, to: record.entry.key });
      items.push(record);
      lostFrom = undefined;
      previous = record;
    }
    yield within(range, items);
    if (previous !== undefined && !isBefore(previous.entry.key, range.to)) return;
  }
  if (range !== allRecords || tree.list === undefined || pages.highestRevision > covered())
    lostFrom ??= keyAfter(previous);
  if (lostFrom !== undefined) yield within(range, [{ kind: 'hole', from: lostFrom, to: allRecords.to }]);
}

async function recordsIn(
  { id, key }: LeafSlot,
  { file }: PageIndex,
  log: LogEvidence,
): Promise<(TreeRecord | undefined)[] | undefined> {
  const page = id === undefined ? undefined : await file.page(id).catch(ifDamaged);
  if (page === undefined || Buffer.compare(page.keyAt(0), key) !== 0) return undefined;
  return leafRecords(page, file.meta.pageBytes, log);
}

function isInOrder(previous: TreeRecord | undefined, { entry }: TreeRecord, { limit }: LeafSlot): boolean {
  return (
    isBefore(previous?.entry.key ?? allRecords.from, entry.key) && isBefore(entry.key, limit ?? allRecords.to)
  );
}
