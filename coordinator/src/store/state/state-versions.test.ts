import { expect, test } from 'vitest';
import { extendVersions, isNewerCopy } from './state-versions.js';

const history = (...digests: string[]) => digests.reduce(extendVersions, []);

test('only a changed digest increments the counter, also if an earlier state recurs', () => {
  expect(history('a', 'a', 'b', 'a').map(({ counter }) => counter)).toEqual([1, 2, 3]);
});

test('a copy is newer unless the state directory descends from it', () => {
  const original = history('a', 'b', 'c');
  const imported = history('a', 'x', 'y', 'z');
  expect(original.map((copy) => isNewerCopy(copy, original))).toEqual([false, false, false]);
  expect(original.map((copy) => isNewerCopy(copy, history('a')))).toEqual([false, true, true]);
  expect(original.map((copy) => isNewerCopy(copy, imported))).toEqual([false, true, true]);
});

test('a copy from before the last 100 versions is older', () => {
  const versions = history(...Array.from({ length: 150 }, (_, at) => String(at)));
  expect(versions).toHaveLength(100);
  expect(isNewerCopy({ counter: 50, digest: '49' }, versions)).toBe(false);
  expect(isNewerCopy({ counter: 51, digest: 'other' }, versions)).toBe(true);
});
