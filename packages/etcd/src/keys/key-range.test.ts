import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { applicationKeyRanges, isInRange, type KeyRange, keyAfter, prefixRange } from './key-range.js';

const bytes = (...values: number[]) => Uint8Array.of(...values);
const key = fc.uint8Array({ minLength: 1, maxLength: 4 });
/** Half of the bytes are boundary values, which exercise the carry when computing a range end. */
const boundaryKey = fc
  .array(fc.oneof(fc.constantFrom(0, 0xfe, 0xff), fc.nat(255)), { maxLength: 4 })
  .map((each) => bytes(...each));
const startsWith = (text: Uint8Array, prefix: Uint8Array) =>
  Buffer.compare(text.subarray(0, prefix.length), prefix) === 0;

it.each<[string, Uint8Array, KeyRange]>([
  ['a text prefix', Buffer.from('/a'), { from: Buffer.from('/a'), end: Buffer.from('/b') }],
  [
    'a prefix that ends in 0xff',
    bytes(0x61, 0xff, 0xff),
    { from: bytes(0x61, 0xff, 0xff), end: bytes(0x62) },
  ],
  ['a prefix of only 0xff bytes', bytes(0xff, 0xff), { from: bytes(0xff, 0xff), end: 'toLast' }],
  ['an empty prefix', bytes(), { from: bytes(0), end: 'toLast' }],
])('computes the key range for %s', (_name, prefix, { from, end }) => {
  const range = prefixRange(prefix);
  expect([...range.from]).toEqual([...from]);
  expect(range.end === 'toLast' ? range.end : [...range.end]).toEqual(end === 'toLast' ? end : [...end]);
});

it('a key is in a prefix range if and only if it starts with the prefix', async () => {
  await fc.assert(
    fc.property(boundaryKey, key, boundaryKey, (prefix, any, tail) => {
      const below = Buffer.concat([prefix, tail]);
      for (const each of [any, below])
        if (each.length > 0) expect(isInRange(each, prefixRange(prefix))).toBe(startsWith(each, prefix));
    }),
  );
});

it('no key sorts between a key and its successor', async () => {
  await fc.assert(
    fc.property(key, key, (one, other) => {
      expect(Buffer.compare(other, one) > 0).toBe(Buffer.compare(other, keyAfter(one)) >= 0);
    }),
  );
});

it('application key ranges cover each requested key once and exclude /etcd-agent/', async () => {
  const own = Buffer.from('/etcd-agent/');
  const near = fc.constantFrom(
    '',
    '/',
    '/e',
    '/etcd-agent',
    '/etcd-agent/',
    '/etcd-agent/lock',
    '/etcd-agent0',
    '/f',
    '\u00ff',
  );
  const some = fc.oneof(
    near.map((text) => Buffer.from(text)),
    boundaryKey,
  );
  await fc.assert(
    fc.property(fc.array(some, { maxLength: 4 }), fc.oneof(some, key), (prefixes, candidate) => {
      fc.pre(candidate.length > 0);
      const ranges = prefixes.map(prefixRange);
      const found = applicationKeyRanges(ranges).filter((range) => isInRange(candidate, range)).length;
      const isRequested = prefixes.some((prefix) => startsWith(candidate, prefix));
      expect(found).toBe(isRequested && !startsWith(candidate, own) ? 1 : 0);
    }),
    { numRuns: 2_000 },
  );
});
