/** Reads the records of a damaged tree in ascending order, and marks where records are missing. */

import type { BoltEntry, Page } from '../../disk/bolt-page.js';
import { isRevisionKey, revisionOf } from '../../integrity/record-check.js';
import { blockBytes, staleBlockSign } from '../../integrity/tree-check.js';
import { decodeLatin1 } from '../../keys/key-text.js';
import { ProtobufMessage } from '../../protobuf.js';
import { ifDamaged } from '../survey-database.js';
import { type LeafSlot, leafSlots, type Tree } from './choose-tree.js';
import type { LogEvidence, LoggedWrite } from './log-evidence.js';
import type { PageIndex } from './page-index.js';

export interface TreeRecord {
  /** A restore raises the revision by adding an empty record, the `marker`. */
  readonly kind: 'put' | 'deletion' | 'marker';
  readonly entry: BoltEntry;
  readonly page: Page;
  readonly revision: number;
  readonly key: string;
  readonly value: Uint8Array;
  readonly lease: bigint;
  /** The only write in the log that can have produced the record. */
  writer?: LoggedWrite;
}

/** `revision` is that of the first missing record, if it is known. */
export type TreeItem = TreeRecord | { readonly kind: 'hole'; readonly revision?: number };

export const revisionKeyBytes = 17;
const hole: TreeItem = { kind: 'hole' };
const zeroBlock = Buffer.alloc(blockBytes);
/** One match can be a later write of the same value. This many in order show that the log has begun. */
const matchesMin = 3;

/** Yields the items of one leaf at a time. A record that contradicts the log becomes a hole. */
export async function* treeItems(pages: PageIndex, tree: Tree, log: LogEvidence): AsyncGenerator<TreeItem[]> {
  const comparison = new LogComparison(log);
  let previous: Uint8Array = new Uint8Array();
  if (!tree.hasStart && pages.first[tree.root]! > 2) yield [hole];
  for await (const slot of leafSlots(pages, tree.root)) {
    const page = slot.id === undefined ? undefined : await pages.file.page(slot.id).catch(ifDamaged);
    if (page === undefined || Buffer.compare(page.keyAt(0), slot.key) !== 0) {
      yield [{ kind: 'hole', revision: revisionOf(slot.key) }];
      continue;
    }
    const records = Array.from({ length: page.count }, (_, at) => decodeRecord(page, at, slot));
    const isTorn =
      records.includes(undefined) ||
      staleBlockSign(page, page.entry(page.count - 1), pages.file.meta.pageBytes) !== undefined;
    yield records.map((record) => {
      if (record === undefined || Buffer.compare(previous, record.entry.key) >= 0) return hole;
      if (!comparison.accepts(record, isSuspect(record, isTorn)))
        return { kind: 'hole', revision: record.revision };
      previous = record.entry.key;
      return record;
    });
  }
}

function decodeRecord(page: Page, at: number, { limit }: LeafSlot): TreeRecord | undefined {
  try {
    const entry = page.entry(at);
    if (entry.isBucket || !isRevisionKey(entry.key)) return undefined;
    if (limit !== undefined && Buffer.compare(entry.key, limit) >= 0) return undefined;
    const revision = revisionOf(entry.key);
    const fields = new ProtobufMessage(entry.value);
    const kind = kindOf(entry);
    if (!Number.isSafeInteger(revision) || (kind === 'put' && fields.number(3) !== revision))
      return undefined;
    if (fields.repeated(2).length + fields.repeated(3).length > 0) return undefined;
    const key = decodeLatin1(fields.bytes(1));
    return { kind, entry, page, revision, key, value: fields.bytes(5), lease: fields.uint64(6) };
  } catch (error) {
    return ifDamaged(error);
  }
}

function kindOf({ key, value }: BoltEntry): TreeRecord['kind'] {
  if (value.length === 0) return 'marker';
  return key.length === revisionKeyBytes ? 'put' : 'deletion';
}

/** Whether the record extends into a block that may be stale, or that was never written. */
function isSuspect({ entry, page }: TreeRecord, isTorn: boolean): boolean {
  const start = entry.valueOffset - page.offset;
  const end = start + entry.value.length;
  if (isTorn) return end > blockBytes;
  for (let from = Math.ceil(start / blockBytes) * blockBytes; from < end; from += blockBytes)
    if (zeroBlock.equals(page.bytes.subarray(from, from + blockBytes))) return true;
  return false;
}

/** Once one record is known to be from the log, every later put must be in the log too. */
class LogComparison {
  private matches = 0;
  private lastIndex = 0;
  private isInLog = false;

  constructor(private readonly log: LogEvidence) {}

  /** Takes the records in order, and sets their `writer`. A suspect record needs the log's confirmation. */
  accepts(record: TreeRecord, isSuspect: boolean): boolean {
    if (record.kind !== 'put') return !isSuspect;
    const writer = this.log.writerOf(record.key, record.value);
    if (writer === 'several') return true;
    // A client can only have seen an earlier revision.
    if (writer === undefined || writer.expects >= record.revision) {
      this.matches = 0;
      return !this.isInLog && !isSuspect;
    }
    if (writer.index < this.lastIndex) this.matches = 0;
    this.matches += 1;
    this.isInLog ||= this.matches >= matchesMin || writer.expects > 0;
    if (this.isInLog && writer.index >= this.lastIndex) record.writer = writer;
    this.lastIndex = writer.index;
    return true;
  }
}
