import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { KeyClient, KeyPage } from '../../keys/key-client.js';
import { prefixRange } from '../../keys/key-range.js';
import { EtcdError } from '../admin.js';
import { walkKeys } from './walk-keys.js';

/** Realistic keys: long common prefixes, uneven density and some binary bytes. */
const segment = fc.oneof(
  fc.constantFrom('kubernetes.io', 'pods', 'ns', 'etcd'),
  fc.nat(99_999).map((number) => `object-${number}`),
  fc.string({ maxLength: 3, unit: fc.constantFrom('a', '\u0000', 'ä', '\u{10ffff}') }),
);
const someKey = fc.oneof(
  fc.array(segment, { minLength: 1, maxLength: 5 }).map((parts) => Buffer.from(`/${parts.join('/')}`)),
  fc.uint8Array({ minLength: 1, maxLength: 6 }).map((bytes) => Buffer.from(bytes)),
);

/** A fake key index that counts the entries it scans. */
function storeOf(keys: readonly Buffer[], tooLargeFrom = Number.POSITIVE_INFINITY) {
  const sorted = [...new Map(keys.map((key) => [key.toString('hex'), key])).values()].sort(Buffer.compare);
  const store = { sorted, looked: 0, calls: 0 };
  /** The number of keys that sort before `key`. */
  const position = (key: Uint8Array) => {
    let low = 0;
    let high = sorted.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (Buffer.compare(sorted[middle]!, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const page: KeyClient['page'] = async (range, limit) => {
    const from = position(range.from);
    const end = range.end === 'toLast' ? sorted.length : position(range.end);
    const count = Math.max(0, end - from);
    store.looked += count;
    store.calls += 1;
    if (Math.min(limit, count) >= tooLargeFrom) throw new EtcdError('tooLarge', '', 'too large');
    const facts = { createRevision: '1', modRevision: '1', version: '1', lease: '0' };
    const keysOf = sorted.slice(from, Math.min(end, from + limit)).map((key) => ({ key, ...facts }));
    return { keys: keysOf, count, revision: '1' };
  };
  return { store, call: <T>(run: (client: Pick<KeyClient, 'page'>) => Promise<T>) => run({ page }) };
}

async function walkAll(keys: readonly Buffer[], limit: number, tooLargeFrom?: number) {
  const { store, call } = storeOf(keys, tooLargeFrom);
  const pages: KeyPage[] = [];
  const range = prefixRange(Buffer.alloc(0));
  for await (const page of walkKeys({ range, limit: () => limit, revision: '0', call })) pages.push(page);
  return { ...store, pages, seen: pages.flatMap((page) => page.keys.map(({ key }) => key)) };
}

it('paginated key listing returns every key once and in order, for any keys and page size', async () => {
  await fc.assert(
    fc.property(
      fc.array(someKey, { maxLength: 200 }),
      fc.integer({ min: 1, max: 40 }),
      async (keys, limit) => {
        const { seen, sorted, pages } = await walkAll(keys, limit);
        expect(seen.map((key) => Buffer.from(key).toString('hex'))).toEqual(
          sorted.map((key) => key.toString('hex')),
        );
        expect(pages.every((page) => page.keys.length > 0 && page.keys.length <= limit)).toBe(true);
      },
    ),
  );
});

it('a page that is too large is requested again with fewer keys', async () => {
  const keys = Array.from({ length: 100 }, (_, at) => Buffer.from(`key-${at}`));
  const { seen, pages } = await walkAll(keys, 64, 9);
  expect(seen).toHaveLength(100);
  expect(Math.max(...pages.map((page) => page.keys.length))).toBeLessThanOrEqual(8);
});

it.each<[string, (at: number) => string]>([
  ['in a numbered sequence', (at) => `/registry/pods/object-${String(at).padStart(6, '0')}`],
  [
    'in namespaces of forty',
    (at) => `/kubernetes.io/pods/namespace-${Math.floor(at / 40)}/${(at * 7_919) % 100_003}`,
  ],
  [
    'under four prefixes, one of them dominant',
    (at) =>
      `/k8s/${at % 50 === 0 ? at % 3 : 'events'}/${((at * 7_919) % 100_003).toString(36)}-a-long-name-behind-it`,
  ],
])(
  'when paginating over keys %s, etcd scans each key only a few times, not once per page',
  async (_name, keyOf) => {
    const count = 20_000;
    const { looked, calls, seen } = await walkAll(
      Array.from({ length: count }, (_, at) => Buffer.from(keyOf(at))),
      100,
    );
    expect(seen).toHaveLength(count);
    // Without windows, each key would be scanned about 100 times.
    expect(looked / count).toBeLessThan(12);
    expect(calls).toBeLessThan(3 * (count / 100));
  },
);
