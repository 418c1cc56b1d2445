/**
 * Reads the key history from a database file, even while etcd is writing to it. A watch from an old revision would
 * make the member load its whole history into memory, repeatedly.
 */
import { BoltFile, lastTransaction, type ReadAt } from '../disk/bolt.js';
import { type BoltEntry, BoltError } from '../disk/bolt-page.js';
import { ProtobufFieldReader } from '../protobuf.js';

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

/** The records that one read of the file has passed, whether or not they were selected. */
export interface ScanProgress {
  /** The revision of the last record. More of its records may follow. */
  readonly revision: number;
  readonly records: number;
  readonly bytes: number;
}

/** Skips records by their key, which is much cheaper than decoding them. */
type KeyFilter = (key: Uint8Array) => boolean;

interface ScanOptions {
  readonly selects?: KeyFilter;
  /** Called after the changes of each read. Returns false to stop the scan. */
  readonly onProgress?: (progress: ScanProgress) => boolean;
}

interface Batch {
  readonly compacted: number;
  readonly changes: readonly StoredChange[];
  /** Undefined if there were no more records. */
  readonly end: (ScanProgress & { readonly position: Uint8Array }) | undefined;
}

/** Many scans need only one revision. */
const recordsInFirstRead = 64;
const recordsPerReadMax = 1_024;
const bytesPerReadMax = 4 * 1024 ** 2;
const attemptsMax = 1_000;
/** A deletion is stored under its 17-byte revision followed by a marker byte. */
const tombstoneBytes = 18;

/**
 * Passes the changes up to revision `until` to `take`, newest first, while it returns true.
 * @returns the revision after which the history is complete, or undefined if a callback stopped the scan
 */
export async function scanStoredChanges(
  readAt: ReadAt,
  until: number,
  take: (change: StoredChange) => Promise<boolean>,
  { selects, onProgress }: ScanOptions = {},
): Promise<number | undefined> {
  let before = positionAfter(until);
  let oldest = until + 1;
  for (let count = recordsInFirstRead; ; count = recordsPerReadMax) {
    const { compacted, changes, end } = await readIsolated(readAt, before, -1, selects, count);
    for (const change of changes) if (change.revision > compacted && !(await take(change))) return undefined;
    // A compaction during the scan can pass the changes that were already read.
    if (end === undefined || end.revision <= compacted) return Math.min(compacted, oldest - 1);
    if (onProgress?.(end) === false) return undefined;
    before = end.position;
    oldest = end.revision;
  }
}

/** Passes every record up to revision `until` to `take`, oldest first, including those that a compaction has kept. */
export async function scanStoredRecords(
  readAt: ReadAt,
  until: number,
  take: (change: StoredChange) => void,
  selects?: KeyFilter,
): Promise<void> {
  for (let after: Uint8Array = new Uint8Array(); ;) {
    const { changes, end } = await readIsolated(readAt, after, 1, selects);
    for (const change of changes) if (change.revision <= until) take(change);
    if (end === undefined || end.revision > until) return;
    after = end.position;
  }
}

/** Passes every record up to revision `until` to `take`, newest first, while it returns true. */
export async function scanRecordsBackward(
  readAt: ReadAt,
  take: (change: StoredChange, isCompacted: boolean) => boolean,
  until = Number.MAX_SAFE_INTEGER,
): Promise<void> {
  for (let before = positionAfter(until); ;) {
    const { compacted, changes, end } = await readIsolated(readAt, before, -1);
    for (const change of changes) if (!take(change, change.revision <= compacted)) return;
    if (end === undefined) return;
    before = end.position;
  }
}

/** Returns the oldest revision whose state the database still has, or 0 if it was never compacted. */
export async function compactedRevision(readAt: ReadAt): Promise<number> {
  return (await readIsolated(readAt, new Uint8Array(), -1)).compacted;
}

const empty: Uint8Array = new Uint8Array();

/** Decodes etcd's `mvccpb.KeyValue` message, whose first field is the key. */
function decodeChange(record: BoltEntry, selects: KeyFilter | undefined): StoredChange | undefined {
  let key = empty;
  let value = empty;
  let createRevision = 0;
  let operation: StoredChange['operation'] = 'update';
  let hasLease = false;
  for (const fields = new ProtobufFieldReader(record.value); fields.next();) {
    if (fields.field === 1) {
      key = fields.bytes();
      if (selects?.(key) === false) return undefined;
    } else if (fields.field === 2) createRevision = Number(fields.uint64());
    else if (fields.field === 4 && fields.uint64() === 1) operation = 'create';
    else if (fields.field === 5) value = fields.bytes();
    else if (fields.field === 6) hasLease = fields.uint64() !== 0;
  }
  if (record.key.length === tombstoneBytes) operation = 'delete';
  return { revision: revisionIn(record.key), createRevision, operation, key, value, hasLease };
}

/** bbolt reuses a page only after a later commit, so a read is valid if no commit happened during it. */
async function readIsolated(
  readAt: ReadAt,
  start: Uint8Array,
  direction: 1 | -1,
  selects?: KeyFilter,
  countMax = recordsPerReadMax,
): Promise<Batch> {
  for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
    const transaction = await lastTransaction(readAt);
    const count = Math.ceil(countMax / attempt ** 3);
    const reading = readRecords(readAt, start, direction, count, selects);
    // A concurrent commit can cause any error. Without one, returning `reading` throws it.
    await reading.catch(() => {});
    if (transaction === (await lastTransaction(readAt))) return reading;
  }
  throw new BoltError('the database changes too often to be read');
}

async function readRecords(
  readAt: ReadAt,
  start: Uint8Array,
  direction: 1 | -1,
  count: number,
  selects: KeyFilter | undefined,
): Promise<Batch> {
  const file = await BoltFile.open(readAt);
  const keys = await file.bucket('key');
  const meta = await file.bucket('meta');
  if (keys === undefined || meta === undefined) throw new BoltError('the file is not an etcd database');
  const compaction = await file.get(meta, 'scheduledCompactRev');
  const changes: StoredChange[] = [];
  let position = start;
  let records = 0;
  let bytes = 0;
  await file.forEachBeyond(keys, start, direction, (record) => {
    const change = decodeChange(record, selects);
    if (change !== undefined) changes.push(change);
    position = record.key;
    records += 1;
    bytes += record.value.length;
    return records < count && bytes < bytesPerReadMax;
  });
  return {
    compacted: compaction === undefined ? 0 : revisionIn(compaction),
    changes,
    end: records === 0 ? undefined : { position, revision: revisionIn(position), records, bytes },
  };
}

/** Returns a key of the bucket that lies between the records of a revision and those of the next. */
function positionAfter(revision: number): Uint8Array {
  return Buffer.from((revision + 1).toString(16).padStart(16, '0'), 'hex');
}

function revisionIn(key: Uint8Array): number {
  return Number(Buffer.from(key).readBigUInt64BE());
}
