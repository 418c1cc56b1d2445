/**
 * Reads the key history from a database file, even while etcd is writing to it. A watch from an old revision would
 * make the member load its whole history into memory, repeatedly.
 */
import { BoltError, BoltFile, lastTransaction, type ReadAt } from '../disk/bolt.js';
import { ProtobufMessage } from '../protobuf.js';

export interface StoredChange {
  readonly revision: number;
  /** Zero for a delete. */
  readonly createRevision?: number;
  readonly operation: 'create' | 'update' | 'delete';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Always false for a delete. */
  readonly hasLease: boolean;
}

const recordsPerReadMax = 256;
const bytesPerReadMax = 4 * 1024 ** 2;
const attemptsMax = 1_000;
/** A deletion is stored under its 17-byte revision followed by a marker byte. */
const tombstoneBytes = 18;

/**
 * Passes the changes up to revision `until` to `take`, newest first, while it returns true.
 * @returns the revision after which the history is complete, or undefined if `take` stopped the scan
 */
export async function scanStoredChanges(
  readAt: ReadAt,
  until: number,
  take: (change: StoredChange) => Promise<boolean>,
): Promise<number | undefined> {
  let before: Uint8Array = Buffer.from((until + 1).toString(16).padStart(16, '0'), 'hex');
  for (let oldest = until + 1; ; ) {
    const { compacted, records } = await readIsolated(readAt, before, -1);
    for (const { key, value } of records) {
      const revision = revisionIn(key);
      // A compaction during the scan can pass the changes that were already read.
      if (revision <= compacted) return Math.min(compacted, oldest - 1);
      if (!(await take(decodeChange(key, value)))) return undefined;
      before = key;
      oldest = revision;
    }
    if (records.length === 0) return Math.min(compacted, oldest - 1);
  }
}

/** Passes every record up to revision `until` to `take`, oldest first, including those that a compaction has kept. */
export async function scanStoredRecords(
  readAt: ReadAt,
  until: number,
  take: (change: StoredChange) => void,
): Promise<void> {
  for (let after: Uint8Array | undefined = new Uint8Array(); after !== undefined; ) {
    const { records } = await readIsolated(readAt, after, 1);
    for (const { key, value } of records) {
      const change = decodeChange(key, value);
      if (change.revision > until) return;
      take(change);
    }
    after = records.at(-1)?.key;
  }
}

/** Passes every record to `take`, newest first, while it returns true. */
export async function scanRecordsBackward(
  readAt: ReadAt,
  take: (change: StoredChange, isCompacted: boolean) => boolean,
): Promise<void> {
  for (let before: Uint8Array | undefined = Uint8Array.of(0xff); before !== undefined; ) {
    const { compacted, records } = await readIsolated(readAt, before, -1);
    for (const { key, value } of records) {
      const change = decodeChange(key, value);
      if (!take(change, change.revision <= compacted)) return;
    }
    before = records.at(-1)?.key;
  }
}

/** Returns the oldest revision whose state the database still has, or 0 if it was never compacted. */
export async function compactedRevision(readAt: ReadAt): Promise<number> {
  return (await readIsolated(readAt, new Uint8Array(), -1)).compacted;
}

function decodeChange(key: Uint8Array, value: Uint8Array): StoredChange {
  const stored = new ProtobufMessage(value);
  return {
    revision: revisionIn(key),
    createRevision: stored.number(2),
    operation: key.length === tombstoneBytes ? 'delete' : stored.number(4) === 1 ? 'create' : 'update',
    key: stored.bytes(1),
    value: stored.bytes(5),
    hasLease: stored.flag(6),
  };
}

/** bbolt reuses a page only after a later commit, so a read is valid if no commit happened during it. */
async function readIsolated(
  readAt: ReadAt,
  start: Uint8Array,
  direction: 1 | -1,
): ReturnType<typeof readRecords> {
  for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
    const transaction = await lastTransaction(readAt);
    const reading = readRecords(readAt, start, direction, Math.ceil(recordsPerReadMax / attempt ** 2));
    // A concurrent commit can cause any error. Without one, returning `reading` throws it.
    await reading.catch(() => {});
    if (transaction === (await lastTransaction(readAt))) return reading;
  }
  throw new BoltError('the database changes too often to be read');
}

async function readRecords(readAt: ReadAt, start: Uint8Array, direction: 1 | -1, count: number) {
  const file = await BoltFile.open(readAt);
  const keys = await file.bucket('key');
  const meta = await file.bucket('meta');
  if (keys === undefined || meta === undefined) throw new BoltError('the file is not an etcd database');
  const compaction = await file.get(meta, 'scheduledCompactRev');
  const records: { readonly key: Uint8Array; readonly value: Uint8Array }[] = [];
  let bytes = 0;
  for await (const entry of file.entriesBeyond(keys, start, direction)) {
    bytes += entry.value.length;
    if (records.push(entry) >= count || bytes >= bytesPerReadMax) break;
  }
  return { compacted: compaction === undefined ? 0 : revisionIn(compaction), records };
}

function revisionIn(key: Uint8Array): number {
  return Number(Buffer.from(key).readBigUInt64BE());
}
