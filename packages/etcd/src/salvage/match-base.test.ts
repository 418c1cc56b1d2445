import { expect, test } from 'vitest';
import { BoltFile } from '../disk/bolt.js';
import { encodeMessage } from '../protobuf.js';
import { boltFile } from '../testing/bolt-writer.js';
import { matchBase, possibleWrites } from './match-base.js';
import { contradictingWitness, newestRecords } from './stored-records.js';

/** Each word is one revision or entry: `key=value` is a put, `key` a deletion, `~` a lease revocation, and `!` an alarm. */
function database(writes: string, compacted = 0) {
  const records = writes.split(' ').map((write, at) => {
    const [name, value] = write.split('=');
    const revision = BigInt(at + 2);
    const key = Buffer.alloc(17);
    key.write('_', key.writeBigUInt64BE(revision));
    if (value === undefined) return [`${key.toString('latin1')}t`, encodeMessage(name)] as const;
    return [key.toString('latin1'), encodeMessage(name, revision, revision, 1n, value)] as const;
  });
  const compaction = Buffer.alloc(17);
  compaction.write('_', compaction.writeBigUInt64BE(BigInt(compacted)));
  const meta = new Map<string, Uint8Array>([
    ['scheduledCompactRev', compaction],
    ['finishedCompactRev', compaction],
  ]);
  const file = boltFile(
    new Map([
      ['key', new Map(records)],
      ['meta', meta],
    ]),
    { pageBytes: 4096, perPage: 3, inlineMax: 0 },
  );
  return async (offset: number, length: number) => file.subarray(offset, offset + length);
}

/** In addition, `from-to` is a range deletion, and `one|other` a transaction with a put in each branch. */
const log = (writes: string) =>
  writes.split(' ').map((write, at) => {
    const fields = [...Array(99).fill(undefined), ''];
    const branches = write.split('|').map((each) => encodeMessage(...each.split(/[=-]/)));
    if (branches.length > 1)
      fields[5] = encodeMessage(undefined, ...branches.map((put) => encodeMessage(undefined, put)));
    else fields[{ '!': 9, '~': 8 }[write] ?? (write.includes('=') ? 3 : 4)] = branches[0];
    return { index: at + 1, data: encodeMessage(...fields) };
  });

test.each([
  ['wrote all of its records', 'a=1 b=1 c=1 a d=1', 'matches'],
  ['begins shortly before it', 'a d=1', 'matches'],
  ['also has failed writes', 'a=1 x=1 b=1 c=1 a y=1 d=1 z=1', 'matches'],
  ['let a key expire that it had deleted earlier', 'x=1 y=1 z=1 a a=1 b=1 c=1 ~ d=1', 'matches'],
  ['repeats all of its writes', 'a=1 b=1 c=1 a d=1 a=1 b=1 c=1 a d=1', 'unknown'],
  ['only let a lease expire', '~', 'unknown'],
  ['only deleted its newest key', 'd', 'unknown'],
  ['wrote other values', 'a=2 b=2 c=2 d=2', 'differs'],
  ['shares only a repeated value', 'a=2 b=2 c=2 d=1', 'differs'],
  ['has only the attempts to get a lock', 'lock=1 lock=1 lock=1 lock=1', 'unknown'],
])('a base is compared with a log that %s', async (_, entries, verdict) => {
  expect((await matchBase(database('a=1 b=1 c=1 a d=1'), log(entries))).verdict).toBe(verdict);
});

test.each([
  ['later writes left no record', 'a=1 a=2', 'a=1 a=2 a=3 b=1', 2],
  ['the newest record is a deletion', 'a=1 a', 'a=1 a=2 a b=1', 3],
  ['a lost write repeats the newest record', 'x=1 a=1 b=1', 'x=1 a=1 b=1 a=1 b=1', 3],
  ['a later deletion has another key', 'a=1 a', 'a=1 a b', 2],
  ['a range began with the deleted key', 'b=1 b', 'b=1 b-c x=1', 2],
  ['a range without an end deleted the key', 'b=1 b', 'b=1 a-\0 x=1', 2],
  ['later ranges exclude the deleted key', 'b=1 b', 'b=1 a-c a-b c-d', 2],
  ['a transaction wrote the newest record', 'x=1 a=1', 'x=1 a=1|b=1 c=1', 2],
  ['either of two different requests wrote it', 'x=1 a=1', 'x=1 a=1|b=1 a=1 c=1', 3],
  ['the previous record is older than the log', 'x=1 a=1', 'a=1 b=1 a=1', undefined],
  ['a lost write repeats the previous record', 'x=1 a=1', 'x=1 a=1 x=1', 2],
  ['only the previous record is in the log', 'x=1 a=1', 'x=1 b=1', undefined],
  ['the same value was written twice', 'a=1 a=1', 'a=1 a=1', undefined],
  ['a later put kept the value', 'a=1 a=1', 'a=1 a=', undefined],
  ['an alarm may have rejected them', 'a=1', 'a=1 b=1 !', undefined],
  ['the newest record is older than the log', 'a=1', 'b=1', undefined],
])('entries are repeated only if that is harmless: %s', async (_, records, entries, index) => {
  expect((await matchBase(database(records), log(entries))).repeatAfter).toBe(index);
});

test('another database rejects a result, unless a third confirms it at least as far', async () => {
  async function rejectedBy(...others: string[]) {
    const witnesses = others.map(async (owner) => {
      const [newest] = await newestRecords(await BoltFile.open(database(owner)), 1);
      return { ...newest!.fingerprint, owner, name: 'db' };
    });
    return (await contradictingWitness(database('a=1 b=1 c=1'), 4, await Promise.all(witnesses)))?.owner;
  }
  expect(await rejectedBy('a=1 b=flipped', 'a=1 b=1 c=1 d=1')).toBeUndefined();
  expect(await rejectedBy('a=1 x=1', 'a=1')).toBe('a=1 x=1');
  expect(await rejectedBy('a=1 x=1', 'a=1 b=1')).toBeUndefined();
});

test.each([
  ['a repeated value', 'a=1 a=1', 'a=1 a=1', 0],
  ['as many matches as misses', 'a=1 b=1 c=1 d=1 e=1 f=1', 'a=2 b=2 c=2 d=1 e=1 f=1', 0],
  ['compacted records', 'a=1 b=1 c=1', 'x=1 y=1 z=1', 2],
  ['deletions in the base', 'a b c', 'x=1 y=1 z=1', 0],
  ['deletions in the log', 'a=1 b=1 c=1', 'x y z', 0],
])('a base is neither confirmed nor rejected by %s', async (_, records, entries, compacted) => {
  expect((await matchBase(database(records, compacted), log(entries))).verdict).toBe('unknown');
});

test('entries are not repeated if a compaction may have removed their records', async () => {
  const entries = log('a=1 b=1 b');
  expect((await matchBase(database('a=1', 2), entries)).repeatAfter).toBe(1);
  expect((await matchBase(database('a=1', 4), entries)).repeatAfter).toBeUndefined();
});

test('an entry that cannot be decoded does not stop the comparison', () => {
  expect(possibleWrites({ index: 1, data: Uint8Array.of(0xff) })).toEqual([]);
  expect(possibleWrites({ index: 1, data: new Uint8Array() })).toEqual([]);
});
