/**
 * Compares a base's newest records with the entries before its index. A database has no cluster ID, and indexes restart
 * after a restore, so nothing else shows that a log continues it.
 */

import { BoltFile, type ReadAt } from '../disk/bolt.js';
import { isCompaction, type RequestedWrite, readRaftRequest, requestBody } from '../disk/raft-request.js';
import type { LogEntry } from '../history/segment.js';
import { readStoreState } from '../integrity/lost-records.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { MalformedDataError } from '../protobuf.js';
import { newestRecords, type StoredRecord } from './stored-records.js';

export interface BaseMatch {
  readonly verdict: 'matches' | 'differs' | 'unknown';
  /**
   * The entry that wrote the newest record, if later entries could have written more. A stale last page loses records
   * without a trace. Applying those entries again restores them, and has no effect if they failed the first time.
   */
  readonly repeatAfter: number | undefined;
}

interface DecodedEntry extends LogEntry {
  readonly writes: readonly RequestedWrite[];
}

const comparedPuts = 32;
/** A failed transaction or a changed value explains a few unmatched records. */
const unmatchedMin = 3;
const matchesPerMiss = 8;

/** @param before the entries that change data, up to the base's index and without a gap */
export async function matchBase(readAt: ReadAt, before: readonly LogEntry[]): Promise<BaseMatch> {
  const file = await BoltFile.open(readAt);
  const { compacted } = await readStoreState(file);
  const records = await newestRecords(file, comparedPuts);
  const entries = before.map((entry) => ({ ...entry, writes: possibleWrites(entry) }));
  const consecutive = records
    .filter(({ fingerprint }) => fingerprint.revision >= compacted)
    .slice(0, comparedPuts);
  return {
    verdict: verdictOf(records, entries, compacted),
    repeatAfter: repeatAfter(consecutive, entries),
  };
}

export function possibleWrites({ data }: LogEntry): readonly RequestedWrite[] {
  try {
    return readRaftRequest({ type: 0, data }, 'bothBranches')?.writes ?? [];
  } catch (error) {
    if (error instanceof MalformedDataError) return [];
    throw error;
  }
}

function canHaveWritten(write: RequestedWrite, { key, value }: StoredRecord): boolean {
  if (!('key' in write)) return write.kind === 'leaseRevocations' && value === undefined;
  const order = Buffer.compare(write.key, key);
  const { kind, operand } = write;
  // A put without a value can keep the previous one.
  if (value !== undefined)
    return kind === 'puts' && order === 0 && (operand.length === 0 || Buffer.compare(operand, value) === 0);
  if (kind !== 'rangeDeletes') return kind === 'deletes' && order === 0;
  const hasNoEnd = operand.length === 1 && operand[0] === 0;
  return order <= 0 && (hasNoEnd || Buffer.compare(key, operand) < 0);
}

function verdictOf(
  records: readonly StoredRecord[],
  entries: readonly DecodedEntry[],
  compacted: number,
): BaseMatch['verdict'] {
  let earlier = entries;
  let hasUniqueMatch = false;
  let matched = 0;
  let unmatched = 0;
  for (const record of records.slice(-2 * comparedPuts)) {
    const at = lastWriterOf(record, earlier);
    if (at >= 0) {
      // Any lease revocation can have written a deletion, so it is no evidence.
      const isEvidence = earlier[at]!.writes.some((write) => 'key' in write);
      earlier = earlier.slice(0, at);
      if (!isEvidence) continue;
      matched += 1;
      // A client that repeats its values would match at any index.
      hasUniqueMatch ||= lastWriterOf(record, entries) === at && lastWriterOf(record, earlier) < 0;
    } else if (record.value !== undefined && record.fingerprint.revision > compacted) unmatched += 1;
  }
  // A record may be older than the entries, unless they include puts that left no record.
  const unexplained = earlier.flatMap(({ writes }) =>
    writes.flatMap((write) => (write.kind === 'puts' ? [decodeLatin1(write.key)] : [])).slice(0, 1),
  );
  if (hasUniqueMatch && Math.min(unmatched, unexplained.length) * matchesPerMiss <= matched) return 'matches';
  // A client that waits for a lock repeats one failing transaction.
  const missed = Math.min(unmatched, new Set(unexplained).size);
  return missed >= unmatchedMin && missed > matched ? 'differs' : 'unknown';
}

function repeatAfter(records: readonly StoredRecord[], entries: readonly DecodedEntry[]): number | undefined {
  const at = writerOfNewest(records, entries);
  const later = entries.slice(at + 1);
  // After a change of alarms or permissions, a rejected write could succeed.
  if (later.some(({ writes, data }) => writes.length === 0 && !isCompaction(data))) return undefined;
  return later.some(({ writes }) => writes.some((write) => 'key' in write)) ? entries[at]?.index : undefined;
}

/**
 * Returns the position of the entry that wrote the first record, or of a later one, or -1. Of several identical requests
 * after the previous revision, the first cannot have failed if another succeeded.
 */
function writerOfNewest(
  [record, ...older]: readonly StoredRecord[],
  entries: readonly DecodedEntry[],
): number {
  const last = record === undefined ? -1 : lastWriterOf(record, entries);
  if (record === undefined || last < 0) return -1;
  const previous = writerOfNewest(older, entries.slice(0, last));
  if (previous < 0) return last;
  const candidates = entries
    .slice(previous + 1, last + 1)
    .filter(({ writes }) => writes.some((write) => canHaveWritten(write, record)));
  const request = requestBody(entries[last]!.data);
  const areIdentical = candidates.every(({ data }) => request.equals(requestBody(data)));
  return areIdentical ? entries.indexOf(candidates[0]!) : last;
}

function lastWriterOf(record: StoredRecord, entries: readonly DecodedEntry[]): number {
  return entries.findLastIndex(({ writes }) => writes.some((write) => canHaveWritten(write, record)));
}
