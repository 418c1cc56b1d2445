/** Lists the sources from which the holes of a tree are filled, and decides what each of them proves. */

import type { ReadAt } from '../../disk/bolt.js';
import { ifDamaged } from '../if-damaged.js';
import { detachedItems } from './detached-leaves.js';
import { keyAfter, leafRecords, type RecordRange, type TreeItem, type TreeRecord } from './leaf-records.js';
import { LogEvidence } from './log-evidence.js';
import { type ScannedFile, scanFile, treeItems } from './tree-records.js';

/** Another database or a snapshot, which may itself be damaged. */
export interface OtherCopy {
  readonly name: string;
  readonly readAt: ReadAt;
  readonly isBackup: boolean;
  /** Whether another member wrote it. A copy of the same member's file can have the same damage. */
  readonly isIndependent: boolean;
  /** Set if it may lack records without a trace, so that it proves nothing. */
  readonly hasWarnings: boolean;
}

export interface FillSource extends Pick<OtherCopy, 'name' | 'isIndependent'> {
  /** The last revision up to which it is known to have the damaged file's history, or 0. */
  readonly provenUpTo: number;
  readonly hasSameCompaction: boolean;
  read(range: RecordRange): AsyncIterable<readonly TreeItem[]>;
}

export interface FillSources {
  /** In order of preference. */
  readonly sources: readonly FillSource[];
  /** The names of the copies that have other records than the damaged file. */
  readonly contradicting: readonly string[];
}

/** Two files are compared at this many of the newest leaves, and at as many others. */
const sampledLeaves = 64;
const equalPerDifferent = 8;

export async function findFillSources(
  name: string,
  file: ScannedFile,
  copies: readonly OtherCopy[],
  log: LogEvidence,
): Promise<FillSources> {
  const members: FillSource[] = [];
  const leaves = [detachedSource(name, file, log)];
  const backups: FillSource[] = [];
  const contradicting: string[] = [];
  for (const copy of copies) {
    const other = await scanFile(copy.readAt, log);
    if (other === undefined) continue;
    const common = await lastCommonRevision(file, other, log);
    if (common === 'differs') {
      contradicting.push(copy.name);
      continue;
    }
    const compaction = finishedCompaction(other);
    (copy.isBackup ? backups : members).push({
      name: copy.name,
      isIndependent: copy.isIndependent,
      provenUpTo: copy.hasWarnings ? 0 : common,
      hasSameCompaction: compaction !== undefined && compaction === finishedCompaction(file),
      read: (range) => treeItems(other, log, range),
    });
    if (!copy.isBackup) leaves.push(detachedSource(copy.name, other, log));
  }
  return { sources: [...members, ...leaves, ...backups], contradicting };
}

export async function haveDifferentHistories(left: ReadAt, right: ReadAt): Promise<boolean> {
  const log = new LogEvidence();
  const file = await scanFile(left, log);
  const other = await scanFile(right, log);
  return (
    file !== undefined && other !== undefined && (await lastCommonRevision(file, other, log)) === 'differs'
  );
}

function detachedSource(name: string, file: ScannedFile, log: LogEvidence): FillSource {
  const read: FillSource['read'] = (range) => detachedItems(file, log, range);
  return { name, isIndependent: false, provenUpTo: 0, hasSameCompaction: false, read };
}

/** Returns undefined if the tree's compaction is unknown, unfinished or not the file's last. */
function finishedCompaction({ tree: { list, hasStart }, lists }: ScannedFile): number | undefined {
  if (list === undefined || list.isCompacting || !hasStart) return undefined;
  return lists.every(({ compacted }) => compacted <= list.compacted) ? list.compacted : undefined;
}

/**
 * Returns the last revision with the same put in both files, or 0. Two histories stay different once they have forked, so
 * a few differences before that put are damage.
 */
async function lastCommonRevision(
  file: ScannedFile,
  other: ScannedFile,
  log: LogEvidence,
): Promise<number | 'differs'> {
  const equal = new Set<number>();
  const different = new Set<number>();
  for await (const [ours, theirs] of sampledPairs(file, other, log))
    (Buffer.compare(ours.entry.value, theirs.entry.value) === 0 ? equal : different).add(ours.revision);
  const last = Math.max(0, ...equal);
  const hasForked = [...different].filter((revision) => revision > last).length > 1;
  return hasForked || different.size > equal.size / equalPerDifferent + 1 ? 'differs' : last;
}

async function* sampledPairs(
  { pages }: ScannedFile,
  other: ScannedFile,
  log: LogEvidence,
): AsyncGenerator<readonly [TreeRecord, TreeRecord]> {
  const ids = pages.leavesBetween(0, other.pages.highestRevision);
  const step = Math.ceil(ids.length / sampledLeaves);
  for (const id of ids.filter((_, at) => at % step === 0 || at >= ids.length - sampledLeaves)) {
    const page = await pages.file.page(id).catch(ifDamaged);
    const puts =
      page === undefined ? [] : leafRecords(page, pages.file.meta.pageBytes, log).filter(isIntactPut);
    if (puts[0] === undefined) continue;
    const range = { from: puts[0].entry.key, to: keyAfter(puts.at(-1)) };
    const items =
      other.tree.list === undefined ? detachedItems(other, log, range) : treeItems(other, log, range);
    for await (const leaf of items)
      for (const theirs of leaf.filter(isIntactPut)) {
        const ours = puts.find(({ entry }) => Buffer.compare(entry.key, theirs.entry.key) === 0);
        if (ours !== undefined) yield [ours, theirs];
      }
  }
}

function isIntactPut(item: TreeItem | undefined): item is TreeRecord {
  return item?.kind === 'put' && item.doubt === undefined;
}
