/** Decodes the records of a leaf that may be damaged, and describes the ranges between records. */

import type { BoltEntry, Page } from '../../disk/bolt-page.js';
import { isRevisionKey, revisionOf } from '../../integrity/record-check.js';
import { blockBytes, staleBlockSign } from '../../integrity/tree-check.js';
import { hasZeroedBlock } from '../../integrity/zeroed-blocks.js';
import { decodeLatin1 } from '../../keys/key-text.js';
import { ProtobufMessage } from '../../protobuf.js';
import { ifDamaged } from '../if-damaged.js';
import type { LogEvidence, LoggedWrite } from './log-evidence.js';

export interface TreeRecord {
  /** A restore raises the revision by adding an empty record, the `marker`. */
  readonly kind: 'put' | 'deletion' | 'marker';
  readonly entry: BoltEntry;
  readonly page: Page;
  readonly revision: number;
  readonly key: string;
  readonly value: Uint8Array;
  readonly lease: bigint;
  /** Set if it extends into a block that may be stale or is all zeros, and the log does not confirm it. */
  doubt?: 'stale' | 'zeroed' | undefined;
  /** The only write in the log that can have produced the record. */
  writer?: LoggedWrite;
  /** The name of the file that it was taken from, if it fills a hole. */
  source?: string;
  /** Set if the hole that it fills may hide its deletion or a later value. */
  isUnverified?: boolean;
}

/** Keys of the `key` bucket, including `from` and excluding `to`. */
export interface RecordRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** A range in which records may be missing. */
export interface Hole extends RecordRange {
  readonly kind: 'hole';
}

export type TreeItem = TreeRecord | Hole;

export const revisionKeyBytes = 17;
export const allRecords: RecordRange = {
  from: Buffer.alloc(revisionKeyBytes),
  to: Buffer.alloc(revisionKeyBytes, 0xff),
};

/** Returns undefined in the place of each record that is invalid or out of order. */
export function leafRecords(page: Page, pageBytes: number, log: LogEvidence): (TreeRecord | undefined)[] {
  let previous = allRecords.from;
  const records = Array.from({ length: page.count }, (_, at) => {
    const record = decodeRecord(page, at);
    if (record === undefined || !isBefore(previous, record.entry.key)) return undefined;
    previous = record.entry.key;
    return record;
  });
  const isTorn =
    records.includes(undefined) || staleBlockSign(page, page.entry(page.count - 1), pageBytes) !== undefined;
  for (const record of records) {
    if (record === undefined) continue;
    const doubt = doubtAbout(record, isTorn);
    if (doubt !== undefined && log.writerOf(record.key, record.value) === undefined) record.doubt = doubt;
  }
  return records;
}

function decodeRecord(page: Page, at: number): TreeRecord | undefined {
  try {
    const entry = page.entry(at);
    if (entry.isBucket || !isRevisionKey(entry.key)) return undefined;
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

function doubtAbout({ entry, page }: TreeRecord, isTorn: boolean): TreeRecord['doubt'] {
  if (isTorn && entry.valueOffset + entry.value.length > page.offset + blockBytes) return 'stale';
  return hasZeroedBlock(entry, page) ? 'zeroed' : undefined;
}

export function isBefore(left: Uint8Array, right: Uint8Array): boolean {
  return Buffer.compare(left, right) < 0;
}

/** Returns a key between this record and any later one. Without a record, it is the lowest key. */
export function keyAfter(record: TreeRecord | undefined): Uint8Array {
  if (record === undefined) return allRecords.from;
  return Buffer.concat([record.entry.key.subarray(0, revisionKeyBytes), Uint8Array.of(0xff)]);
}

export function holeFor(record: TreeRecord): Hole {
  return { kind: 'hole', from: record.entry.key, to: keyAfter(record) };
}

/** The last revision that can have a record before this key. */
export function lastRevisionBefore(key: Uint8Array): number {
  const isFirstOfRevision = revisionOf(key.subarray(9)) === 0;
  return revisionOf(key) - Number(isFirstOfRevision);
}

export function within(range: RecordRange, items: readonly TreeItem[]): readonly TreeItem[] {
  if (range === allRecords) return items;
  return items.flatMap((item): TreeItem[] => {
    if (item.kind !== 'hole')
      return !isBefore(item.entry.key, range.from) && isBefore(item.entry.key, range.to) ? [item] : [];
    const from = isBefore(item.from, range.from) ? range.from : item.from;
    const to = isBefore(range.to, item.to) ? range.to : item.to;
    return isBefore(from, to) ? [{ kind: 'hole', from, to }] : [];
  });
}
