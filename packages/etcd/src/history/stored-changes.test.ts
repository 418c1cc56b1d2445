import { expect, it } from 'vitest';
import { boltFile } from '../testing/bolt-writer.js';
import { scanStoredChanges, scanStoredRecords } from './stored-changes.js';

it('both scans pass each record once, across pages and reads', async () => {
  const records = Array.from({ length: 1_300 }, (_, at) => ({ revision: at + 1, hasLease: at % 3 === 0 }));
  const bucket = new Map<string, Uint8Array>();
  for (const { revision, hasLease } of records) {
    const key = Buffer.alloc(17);
    key.writeBigUInt64BE(BigInt(revision));
    bucket.set(key.toString('latin1'), Buffer.of(6 << 3, hasLease ? 7 : 0));
  }
  const buckets = new Map([['key', bucket]]).set('meta', new Map());
  const file = boltFile(buckets, { pageBytes: 1024, perPage: 5, inlineMax: 4 });
  const readAt = async (offset: number, length: number) => file.subarray(offset, offset + length);

  const ascending: unknown[] = [];
  await scanStoredRecords(readAt, 1_200, (change) => ascending.push(change));
  expect(ascending).toMatchObject(records.slice(0, 1_200));
  const descending: unknown[] = [];
  await scanStoredChanges(readAt, 1_200, async (change) => descending.push(change) > 0);
  expect(descending).toEqual(ascending.toReversed());
});
