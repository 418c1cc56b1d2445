/** Builds a valid database from a damaged one, as the base of last resort. See "Repairing a tree" in docs/dev/salvage.md. */

import type { ReadAt } from '../../disk/bolt.js';
import { PageWriter, type WriteAt } from '../../edit/page-writer.js';
import type { LogSegment } from '../../history/segment.js';
import type { BaseState, LostRange } from '../sources.js';
import { type BucketList, readBucketLists, recoverBuckets } from './bucket-lists.js';
import { chooseTree, type Tree } from './choose-tree.js';
import { assumedTtlSeconds, Leases } from './leases.js';
import { type Anchor, locateTree, type RevisionRange } from './locate-tree.js';
import { LogEvidence } from './log-evidence.js';
import { PageIndex } from './page-index.js';
import { type KeyReview, reviewKeys } from './review-keys.js';
import { type TreeRecord, treeItems } from './tree-records.js';
import { writeDatabase } from './write-database.js';

interface RepairJob {
  readonly readAt: ReadAt;
  /** Streams the last part of the log that has no gap, or nothing. It is called more than once. */
  readonly readLog: () => AsyncIterable<LogSegment>;
  /** Writes to an empty file. A refusal writes nothing. */
  readonly writeAt: WriteAt;
}

export type TreeRepair =
  | {
      readonly kind: 'repaired';
      /** If the log does not continue the tree, the index is outside the log. */
      readonly base: BaseState;
      readonly lost: readonly LostRange[];
      readonly warnings: readonly string[];
    }
  | { readonly kind: 'refused'; readonly reason: string };

interface DamagedFile {
  readonly pages: PageIndex;
  readonly tree: Tree;
  /** The transaction from which the other buckets are taken. */
  readonly list: BucketList | undefined;
  /** No compaction has deleted a record that was current at this revision. */
  readonly compacted: number;
}

interface Position extends Anchor {
  readonly log: LogEvidence;
  readonly holes: readonly RevisionRange[];
  readonly warnings: readonly string[];
}

/** Further ranges are merged into the last one. */
const lostRangesMax = 20;

/** Damage never throws, but errors from the job's functions are propagated. */
export async function repairTree({ readAt, readLog, writeAt }: RepairJob): Promise<TreeRepair> {
  const pages = await PageIndex.scan(readAt);
  const lists = await readBucketLists(pages);
  const log = await LogEvidence.read(readLog);
  // The tree can be newer than every list.
  const requested = log.compactions.filter((each) => each <= pages.highestRevision || lists.length === 0);
  const compacted = [...lists.map((list) => list.compacted), ...requested].reduce(
    (a, b) => Math.max(a, b),
    0,
  );
  const tree = await chooseTree(pages, lists, compacted);
  if (tree === undefined) return { kind: 'refused', reason: 'no page with keys is readable' };
  const file = { pages, tree, list: lists[0], compacted };
  const position = await findPosition(file, log);
  if (position === undefined) return { kind: 'refused', reason: 'no record can be matched to a raft entry' };
  return rebuild(file, lists, position, writeAt);
}

async function findPosition(file: DamagedFile, log: LogEvidence): Promise<Position | undefined> {
  const { pages, tree, list, compacted } = file;
  // A log that ends before the database would contradict the newest records.
  const isLogBehind = list !== undefined && log.last > 0 && list.index > log.last;
  if (isLogBehind) return findPosition(file, new LogEvidence());
  const extent = await locateTree(treeItems(pages, tree, log), log, compacted, list?.index);
  const { anchor, newest, holes, endsInHole } = extent;
  if (anchor !== undefined && anchor.revision >= compacted) return { ...anchor, log, holes, warnings: [] };

  const hasLaterPages = pages.highestRevision > Math.max(newest, compacted);
  if (list !== undefined && tree.list === list && !endsInHole && !hasLaterPages) {
    const warnings = ['the log does not confirm its newest records'];
    return { index: list.index, revision: Math.max(newest, compacted), log, holes, warnings };
  }
  if (anchor !== undefined) {
    const warning = `the replay begins at the compacted revision ${anchor.revision}, so later writes may have had other results`;
    return { ...anchor, log, holes, warnings: [warning] };
  }

  // An index before the log prevents a replay across the gap.
  const index = log.last === 0 ? (list?.index ?? 0) : log.start - 1;
  if (index < 0 || newest === 1) return undefined;
  const end = { first: newest + 1, last: Math.max(newest + 1, compacted, pages.highestRevision) };
  const warnings = [`its records end at revision ${newest}, and no log continues from there`];
  return { index, revision: newest, log, holes: [...holes, end], warnings };
}

async function rebuild(
  file: DamagedFile,
  lists: readonly BucketList[],
  position: Position,
  writeAt: WriteAt,
): Promise<TreeRepair> {
  const { index, revision, log } = position;
  const isReplayed = index >= log.start;
  const lost = position.holes.filter(({ first }) => !isReplayed || first <= revision);
  const { buckets, warnings } = await recoverBuckets(lists, log.after);
  // A log that cannot be applied still shows which keys have changed.
  const start = { revision, index: isReplayed ? index : log.last };
  const isUncertain = revision < file.compacted || (!isReplayed && log.last > 0);
  const holes = isUncertain ? [{ first: 1, last: Number.POSITIVE_INFINITY }] : lost;
  const leases = new Leases(buckets.get('lease')!, log, start.index);
  const review = await reviewKeys(recordsUpTo(file, position), {
    log,
    leases,
    start,
    holes,
    mayHideChanges: mayHideChanges(file.tree, holes),
  });
  for (const id of review.lostLeases) leases.grant(id);

  // A watch must not read a history that has holes.
  const compacted = holes.length + review.outdated.size > 0 ? revision : file.compacted;
  const content = { ...review, records: recordsUpTo(file, position), buckets, index, compacted };
  const orphans = await writeDatabase(new PageWriter(file.pages.file.meta.pageBytes, writeAt), content);
  return {
    kind: 'repaired',
    base: { kind: 'repaired', index, term: 0, revision },
    lost: lost.slice(0, lostRangesMax).map(({ first, last }, at) => ({
      unit: 'revisions',
      first,
      last: at === lostRangesMax - 1 ? lost.at(-1)!.last : last,
    })),
    warnings: [
      ...position.warnings,
      ...describeDoubts(file, position, lost),
      ...describeReview(review),
      ...orphans,
      ...warnings,
    ],
  };
}

async function* recordsUpTo({ pages, tree }: DamagedFile, end: Position): AsyncGenerator<TreeRecord[]> {
  for await (const items of treeItems(pages, tree, end.log)) {
    const records = items.filter((item) => item.kind !== 'hole');
    yield records.filter(({ revision }) => revision <= end.revision);
    if (records.some(({ revision }) => revision > end.revision)) return;
  }
}

/** A finished compaction leaves at most one record of each key. */
function mayHideChanges({ list }: Tree, holes: readonly RevisionRange[]): boolean {
  const finished = list?.isCompacting === false ? list.compacted : 0;
  return holes.some(({ last }) => last > finished);
}

function* describeDoubts(
  { tree, list }: DamagedFile,
  { index, log }: Position,
  lost: readonly RevisionRange[],
): Generator<string> {
  if (mayHideChanges(tree, lost))
    yield 'a key that was changed or deleted in a lost revision may have its earlier value';
  if (list === undefined) return;
  const missesChanges = index < log.start && log.accessChanges.some((each) => each > list.index);
  if (missesChanges || list.index < Math.min(index, log.after))
    yield `its users, roles and authentication setting are those of raft entry ${list.index}`;
}

function* describeReview({ outdated, placeholders, lostLeases }: KeyReview): Generator<string> {
  if (outdated.size > 0) yield `keys whose last change may be lost were left out (${outdated.size})`;
  if (placeholders.length > 0)
    yield `lost keys that the log changes later (${placeholders.length}) are empty until then, and may have another version and creation revision`;
  if (lostLeases.size > 0)
    yield `lost leases (${lostLeases.size}) were recreated with a TTL of ${assumedTtlSeconds} s`;
}
