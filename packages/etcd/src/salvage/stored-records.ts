/** Reads the records of a database that a salvage compares with the log and with other databases. */

import { createHash } from 'node:crypto';
import { type BoltBucket, BoltFile, type ReadAt } from '../disk/bolt.js';
import { type BoltEntry, BoltError } from '../disk/bolt-page.js';
import { readStoreState } from '../integrity/lost-records.js';
import { isRevisionKey, revisionOf } from '../integrity/record-check.js';
import { encodeMessage, ProtobufMessage } from '../protobuf.js';
import { identifiesRecord, type RecordFingerprint, type SalvagePlan } from './sources.js';

export interface StoredRecord {
  readonly fingerprint: RecordFingerprint;
  readonly key: Uint8Array;
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined;
}

const revisionKeyBytes = 17;
/** Limits the search for puts behind a mass deletion. */
const deletionsMax = 1_000;

/** Returns the last record of each of the newest revisions, newest first, until `puts` of them are not deletions. */
export async function newestRecords(file: BoltFile, puts: number): Promise<StoredRecord[]> {
  const records: StoredRecord[] = [];
  let remaining = puts;
  await file.forEachBeyond(await keyBucket(file), undefined, -1, (entry) => {
    // A restore raises the revision by adding an empty record.
    if (entry.value.length === 0 || revisionOf(entry.key) === records.at(-1)?.fingerprint.revision)
      return true;
    const record = decodeStoredRecord(entry);
    records.push(record);
    if (record.value !== undefined) remaining -= 1;
    return remaining > 0 && records.length < puts + deletionsMax;
  });
  return records;
}

/** Throws BoltError or MalformedDataError if etcd cannot have written the entry. */
export function decodeStoredRecord({ key, value }: Pick<BoltEntry, 'key' | 'value'>): StoredRecord {
  const fields = new ProtobufMessage(value);
  const revision = revisionOf(key);
  const isPut = key.length === revisionKeyBytes;
  if (!isRevisionKey(key) || (isPut && fields.number(3) !== revision))
    throw new BoltError(`the record of revision ${revision} is invalid`);
  const identity = encodeMessage(fields.bytes(1), fields.uint64(2), fields.uint64(4));
  const digest = createHash('sha256').update(identity).digest('hex').slice(0, 16);
  return {
    fingerprint: { revision, sub: revisionOf(key.subarray(9)), digest },
    key: fields.bytes(1),
    value: isPut ? fields.bytes(5) : undefined,
  };
}

/** Returns a witness that contradicts the result, unless another one confirms the result at least as far. */
export async function contradictingWitness(
  readAt: ReadAt,
  revision: number,
  witnesses: SalvagePlan['witnesses'],
): Promise<SalvagePlan['witnesses'][number] | undefined> {
  const file = await BoltFile.open(readAt);
  const { compacted } = await readStoreState(file);
  const contradicting: SalvagePlan['witnesses'][number][] = [];
  let confirmed = 0;
  for (const witness of witnesses.filter((each) => identifiesRecord(each) && each.revision <= revision)) {
    const key = Buffer.alloc(revisionKeyBytes, '_');
    key.writeBigUInt64BE(BigInt(witness.revision), 0);
    key.writeBigUInt64BE(BigInt(witness.sub), 9);
    const value = await file.get(await keyBucket(file), key.toString('latin1'));
    if (value !== undefined && decodeStoredRecord({ key, value }).fingerprint.digest === witness.digest)
      confirmed = Math.max(confirmed, witness.revision);
    else if (value !== undefined || witness.revision > compacted) contradicting.push(witness);
  }
  return contradicting.find((each) => each.revision > confirmed);
}

export async function keyBucket(file: BoltFile): Promise<BoltBucket> {
  const bucket = await file.bucket('key');
  if (bucket === undefined) throw new BoltError('the key bucket is missing');
  return bucket;
}
