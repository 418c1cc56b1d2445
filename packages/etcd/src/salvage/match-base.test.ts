import { expect, test } from 'vitest';
import { BoltFile } from '../disk/bolt.js';
import { encodeMessage } from '../protobuf.js';
import { boltFile } from '../testing/bolt-writer.js';
import { matchBase } from './match-base.js';
import { contradictingWitness, newestRecords } from './stored-records.js';

/** Each word is one revision or entry: `key=value` is a put, `key` a deletion, `~` a lease revocation, and `!` an alarm. */
function database(writes: string) {
  const records = writes.split(' ').map((write, at) => {
    const [name, value] = write.split('=');
    const revision = BigInt(at + 2);
    const key = Buffer.alloc(17);
    key.write('_', key.writeBigUInt64BE(revision));
    if (value === undefined) return [`${key.toString('latin1')}t`, encodeMessage(name)] as const;
    return [key.toString('latin1'), encodeMessage(name, revision, revision, 1n, value)] as const;
  });
  const file = boltFile(new Map([['key', new Map(records)]]), { pageBytes: 4096, perPage: 3, inlineMax: 0 });
  return async (offset: number, length: number) => file.subarray(offset, offset + length);
}

const log = (writes: string) =>
  writes.split(' ').map((write, at) => {
    const fields = [...Array(99).fill(undefined), ''];
    fields[{ '!': 9, '~': 8 }[write] ?? (write.includes('=') ? 3 : 4)] = encodeMessage(...write.split('='));
    return { index: at + 1, data: encodeMessage(...fields) };
  });

test.each([
  ['wrote all of its records', 'a=1 b=1 c=1 a d=1', 'matches'],
  ['begins shortly before it', 'a d=1', 'matches'],
  ['also has failed writes', 'a=1 x=1 b=1 c=1 a y=1 d=1 z=1', 'matches'],
  ['let a key expire that it had deleted earlier', 'x=1 y=1 z=1 a a=1 b=1 c=1 ~ d=1', 'matches'],
  ['repeats all of its writes', 'a=1 b=1 c=1 a d=1 a=1 b=1 c=1 a d=1', 'unknown'],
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
