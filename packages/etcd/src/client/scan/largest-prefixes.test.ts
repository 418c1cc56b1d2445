import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { compareKeys, isInRange, type KeyRange } from '../../keys/key-range.js';
import { EtcdError } from '../admin.js';
import { largestPrefixes, prefixResponseBytesMax } from './largest-prefixes.js';

type Entry = readonly [key: string | Uint8Array, valueBytes: number];

const values = Buffer.alloc(2 * 1024 ** 2, 'secret');
const metadata = { createRevision: '1', modRevision: '1', version: '1', lease: '0' };

function storeOf(entries: readonly Entry[], failsAtRequest = Number.POSITIVE_INFINITY) {
  const all = entries
    .map(([key, bytes]) => ({ key: Buffer.from(key), value: values.subarray(0, bytes), ...metadata }))
    .sort((a, b) => compareKeys(a.key, b.key));
  const within = (range: KeyRange) => all.filter(({ key }) => isInRange(key, range));
  const store = {
    requests: 0,
    sentBytes: 0,
    count: async (range: KeyRange) => ({ count: within(range).length, revision: '1' }),
    pageWithValues: async (range: KeyRange, limit: number) => {
      store.requests += 1;
      if (store.requests >= failsAtRequest) throw new EtcdError('unreachable', '', 'connection dropped');
      const found = within(range);
      const keys = found.slice(0, limit);
      const bytes = keys.reduce((sum, { value }) => sum + value.length, 0);
      if (bytes > prefixResponseBytesMax) throw new EtcdError('tooLarge', '', 'too large');
      store.sentBytes += bytes;
      return { keys, count: found.length, revision: '1' };
    },
  };
  return store;
}

const many = (prefix: string, count: number, bytes: number): Entry[] =>
  Array.from({ length: count }, (_, at) => [`${prefix}${String(at).padStart(5, '0')}`, bytes]);
const scan = (entries: readonly Entry[]) => largestPrefixes(storeOf(entries), () => false);

it('ranks prefixes by size rather than by key count, and omits values and internal keys', async () => {
  const report = await scan([
    ...many('/registry/pods/ns/', 300, 10),
    ...many('/app/', 2, 50_000),
    ...many('session:', 4, 1_000),
    ...many('key', 3, 2),
    ['/etcd-agent/lock', 1_000_000],
  ]);
  expect(report).toEqual({
    complete: true,
    prefixes: [
      { prefix: '/app/', keys: 2, bytes: 100_020, estimated: false },
      { prefix: '/registry/pods/', keys: 300, bytes: 9_900, estimated: false },
      { prefix: 'session:', keys: 4, bytes: 4_052, estimated: false },
      { prefix: 'key', keys: 3, bytes: 30, estimated: false },
    ],
  });
});

it('reads only a sample of a large prefix and still finds the prefixes after it', async () => {
  const store = storeOf([
    ...many('/a/', 5_000, 10),
    ...many('/b/', 4_000, 1_500_000),
    ...many('/z/', 9, 20_000),
  ]);
  const { prefixes, complete } = await largestPrefixes(store, () => false);
  expect(complete).toBe(true);
  expect(prefixes).toEqual([
    { prefix: '/b/', keys: 4_000, bytes: 4_000 * 1_500_008, estimated: true },
    { prefix: '/z/', keys: 9, bytes: 9 * 20_008, estimated: false },
    { prefix: '/a/', keys: 5_000, bytes: 5_000 * 18, estimated: true },
  ]);
  expect(store.sentBytes).toBeLessThan(32 * 1024 ** 2);
});

it('keeps the largest prefixes when there are too many to track', async () => {
  const small = Array.from({ length: 4_500 }, (_, at): Entry => [`/m/${at}/key`, 1]);
  const { prefixes } = await scan([['/a/key', 900], ...small, ['/z/key', 800]]);
  expect(prefixes.map(({ prefix }) => prefix).slice(0, 2)).toEqual(['/a/', '/z/']);
  expect(prefixes).toHaveLength(5);
});

it('returns a partial report if the scan is stopped or a request fails', async () => {
  const entries = many('/a/', 1_000, 10);
  const stopped = storeOf(entries);
  const partial = { complete: false, prefixes: [{ prefix: '/a/' }] };
  expect(await largestPrefixes(stopped, () => stopped.requests >= 2)).toMatchObject(partial);
  expect(stopped.requests).toBe(2);
  expect(await largestPrefixes(storeOf(entries, 3), () => false)).toMatchObject(partial);
});

it('reports any key as short, printable text that is not a command-line option', async () => {
  const keys = fc.oneof(
    fc.uint8Array({ minLength: 1, maxLength: 300, size: 'max' }),
    fc.constantFrom('--yes/a', '\u001b[2J/a', 'a\n\u202e/b'),
  );
  await fc.assert(
    fc.property(keys, async (key) => {
      const { prefixes } = await scan([[key, 1]]);
      expect(prefixes[0]!.prefix).toMatch(/^(?!-)\P{C}{1,192}$/u);
    }),
  );
});
