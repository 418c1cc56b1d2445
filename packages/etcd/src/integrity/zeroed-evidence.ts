/** Looks up values with a zeroed block in other copies of the database and in the log. */

import { BoltFile, type ReadAt } from '../disk/bolt.js';
import type { RequestedWrite } from '../disk/raft-request.js';
import { decodeLatin1, formatKey } from '../keys/key-text.js';
import { ProtobufMessage } from '../protobuf.js';
import { type ZeroedRecord, zeroedValueDigest } from './zeroed-blocks.js';

const keyTextMax = 200;

export type RecordMatch = 'same' | 'different' | 'absent';

/** Finds each record even if a defragmentation has moved it. Throws if the file is damaged. */
export async function matchRecords(readAt: ReadAt, records: readonly ZeroedRecord[]): Promise<RecordMatch[]> {
  const file = await BoltFile.open(readAt);
  const bucket = await file.bucket('key');
  const matches: RecordMatch[] = [];
  for (const { storedKey, key, digest } of records) {
    const stored = bucket && (await file.get(bucket, Buffer.from(storedKey, 'hex').toString('latin1')));
    const fields = stored && new ProtobufMessage(stored);
    if (fields === undefined || decodeLatin1(fields.bytes(1)) !== key) matches.push('absent');
    else matches.push(zeroedValueDigest(fields.bytes(5)) === digest ? 'same' : 'different');
  }
  return matches;
}

/** Returns a function that selects the records whose value a write has requested. */
export function writeMatcher(records: readonly ZeroedRecord[]): (write: RequestedWrite) => ZeroedRecord[] {
  const keys = new Set(records.map(({ key }) => key));
  return (write) => {
    if (write.kind !== 'puts') return [];
    const key = decodeLatin1(write.key);
    if (!keys.has(key)) return [];
    const digest = zeroedValueDigest(write.operand);
    return records.filter((record) => record.key === key && record.digest === digest);
  };
}

export function zeroedRecordId({ storedKey, digest }: ZeroedRecord): string {
  return `${storedKey} ${digest}`;
}

/** Keeps the first records that fit in a message or a state file. The default allows for about 1,000. */
export function limitZeroed<T extends ZeroedRecord>(
  records: readonly T[],
  bytesMax: number = 192 * 1024,
): T[] {
  let bytes = 0;
  return records.filter((record) => {
    bytes += Buffer.byteLength(JSON.stringify(record));
    return bytes <= bytesMax;
  });
}

export function formatZeroedKey({ key }: Pick<ZeroedRecord, 'key'>): string {
  const text = formatKey(Buffer.from(key, 'latin1'));
  return text.length > keyTextMax ? `${text.slice(0, keyTextMax)}...` : text;
}

/** Returns one warning, or none if there are no records. */
export function zeroedWarnings([first, ...others]: readonly Pick<
  ZeroedRecord,
  'key' | 'revision'
>[]): string[] {
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return [`the value of ${formatZeroedKey(first)} at revision ${first.revision} has a block of zeros${more}`];
}
