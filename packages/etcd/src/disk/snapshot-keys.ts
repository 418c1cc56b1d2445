/**
 * Reads the keys of a snapshot without running etcd. The database is ordered by revision, not by key, so a scan first
 * indexes the records in sorted runs, which are merged while their values are read. If the index exceeds its memory limit,
 * the highest keys are left for another scan.
 */

import type { StoredKey } from '../keys/key-client.js';
import type { KeyRange } from '../keys/key-range.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { MalformedDataError, ProtobufFieldReader } from '../protobuf.js';
import { BoltFile, type ReadAt } from './bolt.js';
import { type BoltEntry, BoltError, viewOf } from './bolt-page.js';
import { KeyIndex, type RecordPosition } from './key-index.js';

/** Enough for about 3,000,000 keys in one scan. */
const indexBytesMaxDefault = 32 * 1024 * 1024;
/** A merge keeps the next record of every run in memory, unless it is larger than this. */
const keptRecordBytesMax = 64 * 1024;
/** A deletion is stored under its 17-byte revision followed by a marker byte. */
const tombstoneBytes = 18;

/** Narrows a range to the keys that it accepts. `key` is a latin1 string, and `lease` is "0" if there is none. */
type Select = (key: string, lease: string, revision: bigint) => boolean;

interface Selection {
  readonly select?: Select;
  /** Selects the updates to ignore in favor of a key's previous value, if the file has that. */
  readonly skipsUpdate?: ((value: Uint8Array) => boolean) | undefined;
  /** An earlier revision to read instead of the snapshot's. It must not have been compacted. */
  readonly revision?: string | undefined;
}

/** The next record of a run. */
interface RunHead {
  readonly run: number;
  readonly key: string;
  readonly position: RecordPosition;
  readonly stored: StoredKey | undefined;
}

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
  for (let from = decodeLatin1(range.from); ;) {
    const index = new KeyIndex(end, indexBytesMax);
    await file.forEach(bucket, recordIndexer(index, from, range));
    yield* mergeRuns(readAt, index);
    if (index.end === undefined || index.end === end) return;
    from = index.end;
  }
}

function recordIndexer(
  index: KeyIndex,
  from: string,
  { select, skipsUpdate, revision: until }: Selection,
): (record: BoltEntry) => void {
  const lastRevision = until === undefined ? undefined : BigInt(until);
  return ({ key: storedKey, value, valueOffset }) => {
    if (storedKey.length < tombstoneBytes - 1) throw new BoltError('a record has no revision');
    const revision = viewOf(storedKey).getBigUint64(0);
    if (lastRevision !== undefined && revision > lastRevision) return;
    const stored = decode(value);
    const key = decodeLatin1(stored.key);
    if (key < from || !index.covers(key)) return;
    let effect: RecordPosition['effect'] = 'put';
    if (storedKey.length === tombstoneBytes || select?.(key, stored.lease, revision) === false) {
      if (!index.mayHave(key)) return;
      effect = 'remove';
    } else if (skipsUpdate !== undefined && index.mayHave(key) && skipsUpdate(stored.value)) {
      effect = 'fallback';
    }
    index.add(key, { offset: valueOffset, length: value.length, effect });
  };
}

async function* mergeRuns(readAt: ReadAt, index: KeyIndex): AsyncGenerator<StoredKey> {
  const runs = index.finish();
  // In descending order, so that the last one is the oldest record of the lowest key.
  const heads: RunHead[] = [];
  const advance = async (run: number) => {
    const { done, value: position } = runs[run]!.next();
    if (done) return;
    const stored = decode(await readAt(position.offset, position.length));
    const key = decodeLatin1(stored.key);
    if (!index.covers(key)) return;
    const isKept = position.length <= keptRecordBytesMax;
    insertHead(heads, { run, key, position, stored: isKept ? stored : undefined });
  };
  for (const run of runs.keys()) await advance(run);
  let latest: RunHead | undefined;
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    if (head.position.effect === 'remove') latest = undefined;
    else if (head.position.effect === 'put' || latest === undefined) latest = head;
    if (latest !== undefined && heads.at(-1)?.key !== head.key) {
      yield latest.stored ?? decode(await readAt(latest.position.offset, latest.position.length));
      latest = undefined;
    }
    await advance(head.run);
  }
}

function insertHead(heads: RunHead[], head: RunHead): void {
  let low = 0;
  let high = heads.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const { key, run } = heads[middle]!;
    if (key === head.key ? run > head.run : key > head.key) low = middle + 1;
    else high = middle;
  }
  heads.splice(low, 0, head);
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
    for (const fields = new ProtobufFieldReader(message); fields.next();) {
      if (fields.field === 1) stored.key = fields.bytes();
      else if (fields.field === 5) stored.value = fields.bytes();
      else if (fields.field === 6) stored.lease = fields.uint64().toString(16);
    }
  } catch (error) {
    throw error instanceof MalformedDataError ? new BoltError(error.message) : error;
  }
  return stored;
}
