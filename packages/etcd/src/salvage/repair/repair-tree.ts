/** Builds a valid database from a damaged one, as the base of last resort. See "Repairing a tree" in docs/dev/salvage.md. */

import type { ReadAt } from '../../disk/bolt.js';
import { PageWriter, type WriteAt } from '../../edit/page-writer.js';
import type { LogSegment } from '../../history/segment.js';
import { zeroedWarnings } from '../../integrity/zeroed-evidence.js';
import type { BaseState, LostRange } from '../sources.js';
import { recoverBuckets } from './bucket-lists.js';
import type { Tree } from './choose-tree.js';
import { type DamagedFile, filledItems } from './fill-holes.js';
import { findFillSources, type OtherCopy } from './fill-sources.js';
import type { TreeRecord } from './leaf-records.js';
import { assumedTtlSeconds, Leases } from './leases.js';
import { type Anchor, locateTree, type RevisionRange } from './locate-tree.js';
import { LogEvidence } from './log-evidence.js';
import { type KeyReview, reviewKeys } from './review-keys.js';
import { scanFile } from './tree-records.js';
import { writeDatabase } from './write-database.js';

export interface RepairJob extends Pick<DamagedFile, 'name' | 'keepsZeros' | 'keepsUnlogged'> {
  readonly readAt: ReadAt;
  readonly copies: readonly OtherCopy[];
  /** Streams the last part of the log that has no gap, or nothing. It is called more than once. */
  readonly readLog: () => AsyncIterable<LogSegment>;
  /** Writes to an empty file. A refusal writes nothing. */
  readonly writeAt: WriteAt;
}

export type TreeRepair =
  | {
      readonly kind: 'repaired';
      readonly base: BaseState;
      /** Whether the log continues the tree. */
      readonly isReplayed: boolean;
      readonly fills: readonly Fill[];
      /** The names of the copies that are from another history. */
      readonly contradicting: readonly string[];
      readonly lost: readonly LostRange[];
      readonly warnings: readonly string[];
    }
  | { readonly kind: 'refused'; readonly reason: string };

/** Consecutive records of the result that its own tree did not provide. */
export interface Fill {
  /** The names of the files that had them. */
  readonly sources: Set<string>;
  /** Whether they can include deleted keys or earlier values. */
  readonly isUnverified: boolean;
  readonly first: number;
  last: number;
}

type Repaired = Extract<TreeRepair, { kind: 'repaired' }>;

interface Position extends Anchor {
  readonly isReplayed: boolean;
  readonly log: LogEvidence;
  readonly holes: readonly RevisionRange[];
  readonly warnings: readonly string[];
}

/** Further ranges are merged into the last one. */
const lostRangesMax = 20;

/** Damage never throws, but errors from the job's functions are propagated. */
export async function repairTree(job: RepairJob): Promise<TreeRepair> {
  const { name, keepsZeros, keepsUnlogged } = job;
  const log = await LogEvidence.read(job.readLog);
  const scanned = await scanFile(job.readAt, log);
  if (scanned === undefined) return { kind: 'refused', reason: 'no page with keys is readable' };
  const { sources, contradicting } = await findFillSources(name, scanned, job.copies, log);
  const file = { ...scanned, name, keepsZeros, keepsUnlogged, sources };
  const position = await findPosition(file, log);
  if (position === undefined) return { kind: 'refused', reason: 'no record is readable' };
  return { ...(await rebuild(file, position, job.writeAt)), contradicting };
}

async function findPosition(file: DamagedFile, log: LogEvidence): Promise<Position | undefined> {
  const { pages, tree, compacted } = file;
  const [list] = file.lists;
  // A log that ends before the database would contradict the newest records.
  const isLogBehind = list !== undefined && log.last > 0 && list.index > log.last;
  if (isLogBehind) return findPosition(file, new LogEvidence());
  const extent = await locateTree(filledItems(file, log), log, compacted, list?.index);
  const { anchor, newest, holes, endsInHole } = extent;
  const replayed = { isReplayed: true, log, holes };
  if (anchor !== undefined && anchor.revision >= compacted) return { ...anchor, ...replayed, warnings: [] };

  if (list !== undefined && tree.list === list && !endsInHole) {
    const { index } = list;
    const warnings = ['the log does not confirm its newest records'];
    return {
      index,
      revision: Math.max(newest, compacted),
      isReplayed: index >= log.start,
      log,
      holes,
      warnings,
    };
  }
  if (anchor !== undefined) {
    const warning = `the replay begins at the compacted revision ${anchor.revision}, so later writes may have had other results`;
    return { ...anchor, ...replayed, warnings: [warning] };
  }

  if (newest === 1) return undefined;
  const index = log.last === 0 ? (list?.index ?? 0) : Math.max(0, log.start - 1);
  const filled = holes.find(({ last }) => last === newest);
  const end = {
    first: filled?.first ?? newest + 1,
    last: Math.max(newest, compacted, pages.highestRevision),
  };
  const unknown = { first: end.last + 1, last: Number.POSITIVE_INFINITY };
  const warnings = [`its records end at revision ${newest}, and no log continues from there`];
  return {
    index,
    revision: newest,
    isReplayed: false,
    log,
    holes: [
      ...holes.filter(({ first }) => first < end.first),
      ...(end.first <= end.last ? [end] : []),
      unknown,
    ],
    warnings,
  };
}

async function rebuild(
  file: DamagedFile,
  position: Position,
  writeAt: WriteAt,
): Promise<Omit<Repaired, 'contradicting'>> {
  const { index, revision, log, isReplayed } = position;
  const lost = position.holes.filter(({ first }) => !isReplayed || first <= revision);
  const { buckets, hasLeases, warnings } = await recoverBuckets(file.lists, log.after);
  // A log that cannot be applied still shows which keys have changed.
  const start = { revision, index: isReplayed ? index : log.last };
  const isUncertain = revision < file.compacted || (!isReplayed && log.last > 0);
  const holes = isUncertain ? [{ first: 1, last: Number.POSITIVE_INFINITY }] : lost;
  const leases = new Leases(buckets.get('lease')!, log, start.index);
  const review = await reviewKeys(recordsUpTo(file, position), {
    log,
    leases,
    hasAllLeases: hasLeases && !isListOutdated(file, position),
    start,
    holes,
    mayHideChanges: mayHideChanges(file.tree, holes),
  });
  for (const id of review.lostLeases) leases.grant(id);

  // A watch must not read a history that has holes.
  const compacted = holes.length + review.outdated.size > 0 ? revision : file.compacted;
  const fills: Fill[] = [];
  const zeroed: Pick<TreeRecord, 'key' | 'revision'>[] = [];
  const records = recordsUpTo(file, position, ({ key, revision }) => zeroed.push({ key, revision }));
  const content = { ...review, records: notingFills(records, fills), buckets, index, compacted };
  const orphans = await writeDatabase(new PageWriter(file.pages.file.meta.pageBytes, writeAt), content);
  return {
    kind: 'repaired',
    base: { kind: 'repaired', index, term: 0, revision },
    isReplayed,
    fills,
    lost: lostRanges(lost),
    warnings: [
      ...position.warnings,
      ...describeDoubts(file, position, lost),
      ...zeroedWarnings(zeroed.filter((record) => record.revision <= revision)),
      ...describeReview(review),
      ...orphans,
      ...warnings,
    ],
  };
}

function lostRanges(holes: readonly RevisionRange[]): LostRange[] {
  const bounded = holes.filter(({ last }) => Number.isFinite(last));
  const merged = bounded
    .slice(0, lostRangesMax)
    .map(({ first, last }, at) => ({ first, last: at === lostRangesMax - 1 ? bounded.at(-1)!.last : last }));
  const open = holes.slice(bounded.length).map(({ first }) => ({ first, last: null }));
  return [...merged, ...open].map((range) => ({ unit: 'revisions', ...range }));
}

async function* recordsUpTo(
  file: DamagedFile,
  end: Position,
  onZeros?: (record: TreeRecord) => void,
): AsyncGenerator<TreeRecord[]> {
  for await (const items of filledItems(file, end.log, onZeros)) {
    const records = items.filter((item) => item.kind !== 'hole');
    yield records.filter(({ revision }) => revision <= end.revision);
    if (records.some(({ revision }) => revision > end.revision)) return;
  }
}

async function* notingFills(
  leaves: AsyncIterable<TreeRecord[]>,
  fills: Fill[],
): AsyncGenerator<TreeRecord[]> {
  let current: Fill | undefined;
  for await (const records of leaves) {
    for (const { source, revision, isUnverified = false } of records) {
      if (source === undefined) {
        current = undefined;
        continue;
      }
      if (current?.isUnverified !== isUnverified) {
        current = { sources: new Set(), isUnverified, first: revision, last: revision };
        fills.push(current);
      }
      current.sources.add(source);
      current.last = revision;
    }
    yield records;
  }
}

/** Whether entries that the log does not show lie between the list of buckets and the position. */
function isListOutdated({ lists: [list] }: DamagedFile, { index, log }: Position): boolean {
  return list === undefined || list.index < Math.min(index, log.after);
}

/** A finished compaction leaves at most one record of each key. */
function mayHideChanges({ list }: Tree, holes: readonly RevisionRange[]): boolean {
  const finished = list?.isCompacting === false ? list.compacted : 0;
  return holes.some(({ last }) => last > finished);
}

function* describeDoubts(
  file: DamagedFile,
  position: Position,
  lost: readonly RevisionRange[],
): Generator<string> {
  const { isReplayed, log } = position;
  const [list] = file.lists;
  if (file.keepsUnlogged) yield 'it has writes that the log lacks, so its values are not confirmed';
  if (mayHideChanges(file.tree, lost))
    yield 'a key that was changed or deleted in a lost revision may have its earlier value';
  if (list === undefined) return;
  const missesChanges = !isReplayed && log.accessChanges.some((each) => each > list.index);
  if (missesChanges || isListOutdated(file, position))
    yield `its users, roles and authentication setting are those of raft entry ${list.index}`;
}

function* describeReview({ outdated, placeholders, lostLeases }: KeyReview): Generator<string> {
  if (outdated.size > 0) yield `keys whose last change may be lost were left out (${outdated.size})`;
  if (placeholders.length > 0)
    yield `lost keys that the log changes later (${placeholders.length}) are empty until then, and may have another version and creation revision`;
  if (lostLeases.size > 0)
    yield `lost leases (${lostLeases.size}) were recreated with a TTL of ${assumedTtlSeconds} s`;
}
