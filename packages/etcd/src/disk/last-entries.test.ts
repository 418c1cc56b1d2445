import { expect, test } from 'vitest';
import { LastEntries } from './last-entries.js';

/** Entries 1 to 5 of term 2, of which 3 is empty and the last committed one. */
function logOf(chunk = Uint8Array.of(7)) {
  const log = new LastEntries();
  for (const index of [1, 2, 3, 4, 5])
    log.append({ index, term: 2, type: 0, data: chunk.subarray(index === 3 ? 1 : 0) });
  log.noteCommit(3);
  log.detachFrom(chunk);
  return log;
}
const indexes = ({ entries }: LastEntries) => entries.map(({ index }) => index);

test('the last committed write and all later entries survive the reuse of the buffer', () => {
  const chunk = Uint8Array.of(7);
  const log = logOf(chunk);
  chunk.fill(0);
  expect(log.entries.map(({ index, data }) => [index, ...data])).toEqual([[2, 7], [3], [4, 7], [5, 7]]);
});

test("a new leader's entry replaces the uncommitted ones", () => {
  const log = logOf();
  log.append({ index: 4, term: 3, type: 0, data: new Uint8Array() });
  expect(indexes(log)).toEqual([2, 3, 4]);
});

test('a commit index beyond the log does not commit its last entries', () => {
  const log = logOf();
  log.noteCommit(9);
  expect(indexes(log)).toEqual([]);
});

test.each([
  [1, 2, [2, 3, 4, 5]],
  [3, 2, [2, 3, 4, 5]],
  [4, 3, []],
  [9, 3, []],
])('a snapshot at index %i of term %i leaves %j', (index, term, expected) => {
  const log = logOf();
  log.noteSnapshot(index, term);
  expect(indexes(log)).toEqual(expected);
});
