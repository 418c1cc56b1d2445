import { expect, test } from 'vitest';
import { alignKeys } from './differing-keys.js';

async function* member(keys: string) {
  for (const key of keys) yield { key: Buffer.from(key), value: Buffer.of(), lease: '0', modRevision: '2' };
}

test('a key that some members lack does not shift the comparison of later keys', async () => {
  const rows: string[] = [];
  for await (const { copies } of alignKeys(['abc', 'bcd', 'ac'].map(member)))
    rows.push(copies.map((copy) => copy?.key ?? '-').join(''));
  expect(rows).toEqual(['a-a', 'bb-', 'ccc', '-d-']);
});
