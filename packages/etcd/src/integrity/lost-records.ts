/**
 * Finds records that are missing from a well-formed tree. A stale page at the top or the right edge cuts off whole subtrees,
 * and leaves no trace in the tree itself. The evidence is in the free pages and in the previous transaction.
 *
 * In a sound file, free pages can hold later revisions too: those of an unfinished transaction, or those written while a
 * snapshot was streamed. Such a page has no older record that the tree lacks.
 */

import type { BoltFile } from '../disk/bolt.js';
import { BoltError, type Page } from '../disk/bolt-page.js';
import { isRevisionKey, type RecordCheck, revisionOf } from './record-check.js';
import { blockBytes, type TreeCheck } from './tree-check.js';

interface StoreState {
  /** The last raft entry that was applied. */
  readonly index: number | undefined;
  /** The revision of the last requested compaction, or 0. */
  readonly compacted: number;
  readonly isCompacting: boolean;
}

interface CheckedFile {
  readonly file: BoltFile;
  readonly state: StoreState;
  readonly trees: TreeCheck;
  readonly records: RecordCheck;
}

/** Throws {@link BoltError} if records are lost. Returns warnings for the signs that are not certain. */
export async function findLostRecords(checked: CheckedFile): Promise<string[]> {
  const gap = await checkGaps(checked);
  await checkCompactedEnd(checked);
  await checkOldest(checked);
  return [gap, checked.records.describeOrphan()].filter((warning) => warning !== undefined);
}

/** A migration from the v2 store skips revisions too, so only a record that once existed proves a loss. */
async function checkGaps({ trees, records }: CheckedFile): Promise<string | undefined> {
  const gap = records.describeGap();
  if (gap === undefined) return undefined;
  const detached = await trees.findFreePage((page) =>
    revisionsIn(page).some((each) => records.isInGap(each)),
  );
  if (detached !== undefined) throw detachedError(gap, detached);
  return gap;
}

/** A tree can end below the compaction if its newest keys were deleted. No later page would then list their records. */
async function checkCompactedEnd({
  state: { compacted },
  trees,
  records: { newest },
}: CheckedFile): Promise<void> {
  if (newest >= compacted) return;
  const detached = await trees.findFreePage((page) => {
    const revisions = revisionsIn(page);
    return (
      revisions.some((each) => each > compacted) &&
      revisions.some((each) => each > newest && each <= compacted)
    );
  });
  if (detached !== undefined) throw detachedError(`the revisions after ${newest} are missing`, detached);
}

/** Only a compaction deletes records. */
async function checkOldest(checked: CheckedFile): Promise<void> {
  const { oldest } = checked.records;
  const before = await oldestInPreviousTransaction(checked).catch((error: unknown) => {
    if (error instanceof BoltError) return undefined;
    throw error;
  });
  if (before !== undefined && before < oldest)
    throw new BoltError(
      `the revisions before ${oldest} are missing, although the previous transaction had them`,
    );
}

/** Returns undefined if the previous transaction proves nothing, for example because a compaction has run since. */
async function oldestInPreviousTransaction({
  file,
  state,
  records,
}: CheckedFile): Promise<number | undefined> {
  const previous = await file.previous();
  const keys = await previous?.bucket('key');
  if (previous === undefined || keys?.kind !== 'pages') return undefined;
  const before = await readStoreState(previous);
  // An unfinished transaction may have overwritten the bucket list, but never with a lower index.
  if (before.index === undefined || before.index >= (state.index ?? 0)) return undefined;
  if (before.isCompacting || before.compacted !== state.compacted) return undefined;
  const top = await previous.page(keys.root);
  // That page is free now, and may itself have lost a write, so the current tree must show a second sign.
  const current = await file.bucket('key');
  const hasShrunk = !top.isLeaf && current?.kind === 'pages' && (await file.page(current.root)).isLeaf;
  return hasShrunk || records.describeOrphan() !== undefined ? revisionsIn(top)[0] : undefined;
}

export async function readStoreState(file: BoltFile): Promise<StoreState> {
  const meta = await file.bucket('meta');
  const read = async (name: string): Promise<number | undefined> =>
    numberIn(meta && (await file.get(meta, name)));
  const scheduled = (await read('scheduledCompactRev')) ?? 0;
  const finished = (await read('finishedCompactRev')) ?? 0;
  return {
    index: await read('consistent_index'),
    compacted: Math.max(scheduled, finished),
    isCompacting: scheduled !== finished,
  };
}

/** An index has the same encoding as the start of a revision. */
function numberIn(value: Uint8Array | undefined): number | undefined {
  return value === undefined || value.length < 8 ? undefined : revisionOf(value);
}

/** Reads only the first block, because the others may belong to a different version of a free page. */
function revisionsIn(page: Page): number[] {
  const blockEnd = page.bytes.byteOffset + blockBytes;
  const revisions: number[] = [];
  for (let at = 0; at < page.count; at++) {
    const key = page.keyAt(at);
    if (key.byteOffset + key.length > blockEnd || !isRevisionKey(key)) break;
    revisions.push(revisionOf(key));
  }
  return revisions;
}

function detachedError(loss: string, page: Page): BoltError {
  return new BoltError(`${loss}, because ${page.name} is detached from the tree`);
}
