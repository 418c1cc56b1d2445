/** Reads the records of a damaged tree, fills its holes from other sources, and compares each record with the log. */

import type { FillSource } from './fill-sources.js';
import {
  allRecords,
  type Hole,
  holeFor,
  isBefore,
  lastRevisionBefore,
  type TreeItem,
  type TreeRecord,
} from './leaf-records.js';
import type { LogEvidence } from './log-evidence.js';
import { type ScannedFile, treeItems } from './tree-records.js';

export interface DamagedFile extends ScannedFile {
  readonly name: string;
  readonly sources: readonly FillSource[];
  /** Whether a value with a block of zeros stays if no source has it. Otherwise, it counts as lost. */
  readonly keepsZeros: boolean;
  /** Whether a record stays although the log should have its write, and does not. */
  readonly keepsUnlogged: boolean;
}

/** One match can be a later write of the same value. This many in order show that the log has begun. */
const matchesMin = 3;

type Items = AsyncGenerator<readonly TreeItem[]>;

/**
 * A hole disappears only if a source proves its content. Otherwise, it is followed by the unverified records that lie in it.
 * @param onZeros receives each value with a block of zeros that nothing has confirmed or replaced
 */
export async function* filledItems(
  file: DamagedFile,
  log: LogEvidence,
  onZeros: (record: TreeRecord) => void = () => {},
): Items {
  const comparison = new LogComparison(log, file.keepsUnlogged);
  const checked = (item: TreeItem): TreeItem =>
    item.kind === 'hole' || comparison.accepts(item) ? item : holeFor(item);
  for await (const leaf of treeItems(file, log, allRecords)) {
    const items: TreeItem[] = [];
    for (const item of leaf) {
      if (item.kind === 'hole') {
        yield items.splice(0);
        for await (const filled of fillHole(item, file.sources)) yield filled.map(checked);
      } else if (item.doubt === undefined && comparison.accepts(item)) {
        // A subtree whose parent is lost is itself detached.
        items.push(file.tree.hasStart ? item : { ...item, source: file.name, isUnverified: true });
      } else {
        const replacement = await replaceRecord(item, file.sources);
        const hasZeros = replacement === undefined && item.doubt === 'zeroed';
        if (hasZeros) onZeros(item);
        items.push(...(replacement ?? [hasZeros && file.keepsZeros ? item : holeFor(item)]).map(checked));
      }
    }
    yield items;
  }
}

async function* fillHole(hole: Hole, sources: readonly FillSource[]): Items {
  // A damaged key in a branch can invert the range.
  if (!isBefore(hole.from, hole.to)) return yield [hole];
  const proving = sources.filter(
    ({ hasSameCompaction, provenUpTo }) => hasSameCompaction && lastRevisionBefore(hole.to) <= provenUpTo,
  );
  const others = sources.filter((source) => !proving.includes(source));
  yield* replaceHoles(readFirstAvailable(hole, proving), async function* (lost) {
    yield [lost];
    for await (const items of readFirstAvailable(lost, others))
      yield items.flatMap((item) => (item.kind === 'hole' ? [] : [{ ...item, isUnverified: true }]));
  });
}

/** Each source provides only the parts of the range in which all earlier ones have a hole. */
async function* readFirstAvailable(hole: Hole, [source, ...later]: readonly FillSource[]): Items {
  if (source === undefined) yield [hole];
  else yield* replaceHoles(intactItems(source, hole), (remaining) => readFirstAvailable(remaining, later));
}

async function* intactItems({ name, read }: FillSource, hole: Hole): Items {
  for await (const items of read(hole))
    yield items.map((item) => {
      if (item.kind === 'hole') return item;
      return item.doubt === undefined ? { ...item, source: name } : holeFor(item);
    });
}

async function* replaceHoles(leaves: Items, replace: (hole: Hole) => Items): Items {
  for await (const leaf of leaves) {
    let start = 0;
    for (const [at, item] of leaf.entries()) {
      if (item.kind !== 'hole') continue;
      yield leaf.slice(start, at);
      yield* replace(item);
      start = at + 1;
    }
    yield leaf.slice(start);
  }
}

/** The tree shows that the record exists, so a copy of it cannot revive a key, whatever that copy's compaction. */
async function replaceRecord(
  record: TreeRecord,
  sources: readonly FillSource[],
): Promise<TreeItem[] | undefined> {
  const hole = holeFor(record);
  const proves = ({ provenUpTo }: FillSource): boolean => lastRevisionBefore(hole.from) <= provenUpTo;
  let isConfirmed = false;
  for (const source of sources.toSorted((a, b) => Number(proves(b)) - Number(proves(a))))
    for await (const items of source.read(hole))
      for (const copy of items) {
        if (copy.kind === 'hole' || copy.key !== record.key) continue;
        const isSame = Buffer.compare(copy.entry.value, record.entry.value) === 0;
        if (isSame && source.isIndependent) isConfirmed = true;
        if (copy.doubt !== undefined || (isSame && record.doubt !== 'stale')) continue;
        const taken = { ...copy, source: source.name };
        return proves(source) ? [taken] : [hole, { ...taken, isUnverified: true }];
      }
  return isConfirmed ? [record] : undefined;
}

/** Once one record is known to be from the log, every later put must be in the log too. */
class LogComparison {
  private matches = 0;
  private lastIndex = 0;
  private isInLog = false;

  constructor(
    private readonly log: LogEvidence,
    private readonly keepsUnlogged: boolean,
  ) {}

  /** Takes the records in order, and sets their `writer`. */
  accepts(record: TreeRecord): boolean {
    if (record.kind !== 'put') return true;
    const writer = this.log.writerOf(record.key, record.value);
    if (writer === 'several') return true;
    // A client can only have seen an earlier revision.
    if (writer === undefined || writer.expects >= record.revision) {
      this.matches = 0;
      return !this.isInLog || this.keepsUnlogged;
    }
    if (writer.index < this.lastIndex) this.matches = 0;
    this.matches += 1;
    this.isInLog ||= this.matches >= matchesMin || writer.expects > 0;
    if (this.isInLog && writer.index >= this.lastIndex) record.writer = writer;
    this.lastIndex = writer.index;
    return true;
  }
}
