/**
 * Reads the keys of a snapshot without running etcd. The database is ordered by revision, not by key, so a scan first
 * records the position of each key's latest revision. If that index exceeds its memory limit, the highest keys are left
 * for another scan. Values are read one at a time.
 */

import type { StoredKey } from '../keys/key-client.js';
import type { KeyRange } from '../keys/key-range.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { MalformedDataError, ProtobufFieldReader } from '../protobuf.js';
import { type BoltBucket, BoltError, BoltFile, type ReadAt } from './bolt.js';

/** Enough for about 150,000 keys of typical length in one scan. */
const indexBytesMaxDefault = 32 * 1024 * 1024;
/** The approximate memory for an index entry, excluding its key. */
const entryBytes = 140;
/** A deletion is stored under its 17-byte revision followed by a marker byte. */
const tombstoneBytes = 18;

/** Keys are latin1 strings here, which sort bytewise. An undefined `end` means that there is no upper bound. */
interface Bounds {
  readonly from: string;
  readonly end: string | undefined;
}

/** Narrows a range to the keys that it accepts. `key` is a latin1 string, and `lease` is "0" if there is none. */
type Select = (key: string, lease: string) => boolean;

interface Selection {
  readonly select?: Select;
  /** Selects the updates to ignore in favor of a key's previous value, if the file has that. */
  readonly skipsUpdate?: ((value: Uint8Array) => boolean) | undefined;
  /** An earlier revision to read instead of the snapshot's. It must not have been compacted. */
  readonly revision?: string | undefined;
}

type Index = Map<string, { readonly offset: number; readonly length: number }>;

/** Yields the keys that exist at the snapshot's revision, in key order. Throws {@link BoltError} if the file is corrupt. */
export async function* snapshotKeys(
  readAt: ReadAt,
  range: KeyRange & Selection,
  indexBytesMax = indexBytesMaxDefault,
): AsyncGenerator<StoredKey> {
  const file = await BoltFile.open(readAt);
  const bucket = await file.bucket('key');
  if (bucket === undefined) throw new BoltError('the file is not an etcd database');
  const end = range.end === 'toLast' ? undefined : decodeLatin1(range.end);
  for (let from = decodeLatin1(range.from); ; ) {
    const scanned = await scan(file, bucket, { from, end }, indexBytesMax, range);
    for (const key of [...scanned.index.keys()].sort()) {
      const { offset, length } = scanned.index.get(key)!;
      yield decode(await readAt(offset, length));
    }
    if (scanned.end === undefined || scanned.end === end) return;
    scanned.index.clear();
    from = scanned.end;
  }
}

/** Indexes the lowest keys within the bounds. The index is complete up to the returned `end`. */
async function scan(
  file: BoltFile,
  bucket: BoltBucket,
  { from, end }: Bounds,
  bytesMax: number,
  { select, skipsUpdate, revision: until }: Selection,
) {
  const index: Index = new Map();
  let bytes = 0;
  await file.forEach(bucket, ({ key: revision, value, valueOffset }) => {
    if (until !== undefined && Buffer.from(revision).readBigUInt64BE() > BigInt(until)) return;
    const stored = decode(value);
    const key = decodeLatin1(stored.key);
    if (key < from || (end !== undefined && key >= end)) return;
    const sizeBefore = index.size;
    if (revision.length === tombstoneBytes || select?.(key, stored.lease) === false) index.delete(key);
    else if (!index.has(key) || !skipsUpdate?.(stored.value))
      index.set(key, { offset: valueOffset, length: value.length });
    bytes += (index.size - sizeBefore) * (key.length + entryBytes);
    if (bytes <= bytesMax || index.size < 2) return;
    const dropped = [...index.keys()].sort().slice(Math.floor(index.size * 0.75));
    for (const each of dropped) {
      index.delete(each);
      bytes -= each.length + entryBytes;
    }
    end = dropped[0];
  });
  return { index, end };
}

const empty = new Uint8Array();

/** Decodes etcd's `mvccpb.KeyValue` message. */
function decode(message: Uint8Array): StoredKey {
  const stored: { key: Uint8Array; value: Uint8Array; lease: string } = {
    key: empty,
    value: empty,
    lease: '0',
  };
  try {
    for (const fields = new ProtobufFieldReader(message); fields.next(); ) {
      if (fields.field === 1) stored.key = fields.bytes();
      else if (fields.field === 5) stored.value = fields.bytes();
      else if (fields.field === 6) stored.lease = fields.uint64().toString(16);
    }
  } catch (error) {
    throw error instanceof MalformedDataError ? new BoltError(error.message) : error;
  }
  return stored;
}
