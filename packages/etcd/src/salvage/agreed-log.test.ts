import { expect, test } from 'vitest';
import { agreedRuns, findFork, type NamedRun } from './agreed-log.js';

/** Each digit is the term of one entry, and a dot is a missing entry. The entries before the bar are committed. */
function wal(text: string, checksums: NamedRun['checksums'] = []): NamedRun {
  const entries = [...text.replace('|', '')];
  const terms = entries.flatMap((term, at) =>
    term === '.' || term === entries[at + 1] ? [] : [{ index: at + 1, term: Number(term) }],
  );
  const range = { after: entries.lastIndexOf('.') + 1, last: entries.length, committed: text.indexOf('|') };
  return { kind: 'wal', owner: text, name: 'wal', ...range, terms, checksums };
}

function archive(last: number, crc: number): NamedRun {
  return { ...wal('|', [{ index: last, crc }]), kind: 'archive', last, committed: last };
}

const lastIndexes = (...args: Parameters<typeof agreedRuns>) => agreedRuns(...args).map(({ last }) => last);

test.each([
  ['a later term wins against a longer log', ['11|2222', '11|3'], [2, 3]],
  ['the longer log wins within a term', ['11|22', '11|222'], [4, 5]],
  ['the losing log keeps the entries that the winner shares', ['1|2222', '1|223'], [3, 4]],
  ['an entry proves earlier ones through several logs', ['|11', '.|122', '...|23'], [2, 4, 5]],
  ['a commit proves nothing about the uncommitted terms after it', ['1|13', '1|4'], [1, 2]],
  ['a log with only replaced entries is dropped', ['..|11', '11|2'], [3]],
])('among uncommitted entries, %s', (_, logs, expected) => {
  const runs = logs.map((text) => wal(text));
  expect(lastIndexes(runs, [], true)).toEqual(expected);
  expect(lastIndexes(runs.toReversed(), [], true)).toEqual(expected.toReversed());
});

test('if only committed entries are requested, another log or a database must prove the commit', () => {
  expect(lastIndexes([wal('1|1122')], [], false)).toEqual([1]);
  expect(lastIndexes([wal('1|1122'), wal('11|1')], [], false)).toEqual([2, 2]);
  expect(lastIndexes([wal('1|1122')], [{ index: 4, term: 2 }], false)).toEqual([4]);
  expect(lastIndexes([wal('1|1122')], [{ index: 4, term: 0 }], false)).toEqual([1]);
});

test('an uncommitted end is dropped only if a database has applied a later term', () => {
  expect(lastIndexes([wal('12|22')], [{ index: 3, term: 3 }], true)).toEqual([2]);
  expect(lastIndexes([wal('12|22')], [{ index: 3, term: 2 }], true)).toEqual([4]);
});

test("an uncommitted end counts only if it has every archive's last entry", () => {
  const log = wal('11|11', [{ index: 3, crc: 7 }]);
  expect(lastIndexes([log, archive(3, 7)], [], true)).toEqual([4, 3]);
  expect(lastIndexes([log, archive(3, 7)], [], false)).toEqual([3, 3]);
  expect(lastIndexes([log, archive(3, 8), archive(1, 1)], [], true)).toEqual([2, 3, 1]);
});

test('logs have forked only if they have committed different terms at the same index', () => {
  expect(findFork([wal('112|'), wal('1133|')])).toMatchObject({ index: 3 });
  expect(findFork([wal('11|2'), wal('1133|')])).toBeUndefined();
  expect(findFork([wal('11|'), wal('...3|'), archive(4, 1)])).toBeUndefined();
});

test('an uncommitted later term in a log that an archive has overtaken does not discard the end of another log', () => {
  expect(lastIndexes([wal('1|3'), wal('122|2'), archive(3, 1)], [], true)).toEqual([1, 4, 3]);
});
