import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { prefixRange } from '../keys/key-range.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { HistoryFile } from '../testing/history-file.js';
import { snapshotKeys } from './snapshot-keys.js';

const allKeys = prefixRange(new Uint8Array());
const keyOf = (minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom('\x00', 'a', '\xff'), minLength, maxLength });

async function read(...query: Parameters<typeof snapshotKeys>): Promise<string[][]> {
  const found: string[][] = [];
  for await (const { key, value } of snapshotKeys(...query))
    found.push([decodeLatin1(key), decodeLatin1(value)]);
  return found;
}

it('reading a snapshot file yields the latest value of every undeleted key in key order, whatever the memory limit', () =>
  fc.assert(
    fc.property(
      fc.array(fc.record({ key: keyOf(1, 3), kind: fc.constantFrom('put', 'delete', 'leased', 'skipped') }), {
        maxLength: 80,
        size: 'max',
      }),
      keyOf(0, 1),
      fc.nat(120),
      fc.constantFrom(1, 200, 2_000, 6_000, 1e6),
      async (history, prefix, revision, indexBytesMax) => {
        const live = new Map<string, string>();
        for (const [at, { key, kind }] of history.slice(0, revision).entries()) {
          if (kind === 'delete' || kind === 'leased') live.delete(key);
          else if (kind === 'put' || !live.has(key)) live.set(key, `${kind} ${at}`);
        }
        const writes = history.map(({ key, kind }, at) => ({
          key,
          value: kind === 'delete' ? undefined : `${kind} ${at}`,
          isLeased: kind === 'leased',
        }));
        const range = {
          ...prefixRange(Buffer.from(prefix, 'latin1')),
          revision: String(revision),
          select: (_key: string, lease: string) => lease === '0',
          skipsUpdate: (value: Uint8Array) => decodeLatin1(value).startsWith('skipped'),
        };
        const found = await read(new HistoryFile(writes, 5).readAt, range, indexBytesMax);
        const expected = [...live.keys()].filter((key) => key.startsWith(prefix)).sort();
        expect(found).toEqual(expected.map((key) => [key, live.get(key)]));
      },
    ),
    { numRuns: 300 },
  ));

const shuffled = Array.from({ length: 10_000 }, (_, at) => ({
  key: `/app/${(at * 7_919) % 10_007}`,
  value: at === 77 ? 'x'.repeat(100_000) : String(at),
  isLeased: at % 10 === 0,
}));

it.each([
  [14, 1],
  [10, 2],
])('with %d bytes of memory per key, the file is scanned %d times', async (bytesPerKey, scans) => {
  // The highest key comes first, so that every scan passes it to `select` before it drops any key.
  const file = new HistoryFile([{ key: 'last', value: '' }, ...shuffled]);
  let visits = 0;
  const select = (key: string) => {
    if (key === 'last') visits += 1;
    return key !== 'last';
  };
  const found = await read(file.readAt, { ...allKeys, select }, bytesPerKey * shuffled.length);
  expect(found).toEqual(shuffled.map(({ key, value }) => [key, value]).sort());
  expect(visits).toBe(scans);
});

it('a scan reads many pages at once, and then only the selected values', async () => {
  const file = new HistoryFile(shuffled, 20);
  const found = await read(file.readAt, { ...allKeys, select: (_key, lease) => lease !== '0' }, 100_000);
  expect(found).toHaveLength(1_000);
  expect(file.reads).toBeLessThan(1_100);
});
