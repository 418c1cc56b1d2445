import { expect, test } from 'vitest';
import { backupAdvantage, type CountedResult, deservesComparison, isBetter, replacing } from './results.js';

/** The damaged database has revision 100. */
function counted(
  kind: string,
  revision: number,
  keys: number,
  result = {},
  warnings: string[] = [],
): CountedResult {
  const lost = kind === 'repaired' ? [{ unit: 'revisions', first: 5, last: 9 }] : [];
  const plan = { base: { kind, name: kind, warnings }, lost, lastIndex: 200, witnesses: [{ revision: 100 }] };
  return { plan, keys, result: { revision, isConfirmed: true, isDisputed: false, ...result } } as never;
}

const disputed = counted('snapshot', 101, 50, { isDisputed: true });
const unconfirmed = counted('snapshot', 100, 50, { isConfirmed: false }, ['unconfirmed']);

test.each([
  ['a repair replaces an empty result', counted('empty', 1, 0), counted('repaired', 100, 45), true],
  ['one revision is not worth most keys', counted('snapshot', 99, 50), counted('repaired', 100, 5), false],
  ['a database with more writes replaces a snapshot', disputed, counted('database', 102, 50), true],
  ['a database with as many writes does not', disputed, counted('database', 101, 16), false],
  ['a sound database replaces an unconfirmed base', unconfirmed, counted('database', 100, 50), true],
  [
    'a repair replaces a base with a raised revision',
    counted('snapshot', 1e9, 50, { isConfirmed: false }),
    counted('repaired', 100, 49),
    true,
  ],
  ['a deletion is no loss', counted('empty', 99, 50), counted('database', 100, 5, {}, ['doubt']), true],
  ['a repair with revived keys does not', unconfirmed, counted('repaired', 100, 55), false],
])('%s', (_, best, later, replaces) => {
  expect(deservesComparison(best)).toBe(true);
  expect(isBetter(later, best)).toBe(replaces);
});

test.each([
  [counted('repaired', 100, 5), 'hasMoreKeys'],
  [counted('repaired', 100, 840), undefined],
  [counted('database', 100, 5), undefined],
  [counted('repaired', 79, 900), 'isNewer'],
  [counted('database', 79, 900, { isAtTarget: true }), undefined],
])(
  'a backup is recommended only if it is newer, or if damage has cost many keys (%#)',
  (result, advantage) => {
    expect(backupAdvantage(result, { path: 'backup', revision: 80, keys: 849 })).toBe(advantage);
  },
);

test('a result that replaces that of a confirmed snapshot has a warning', () => {
  const database = counted('database', 102, 50);
  expect(replacing(disputed, database).plan.base.warnings).toEqual([
    'snapshot and the log lead to other data',
  ]);
  expect(replacing(unconfirmed, database)).toBe(database);
  expect(replacing(counted('empty', 1, 0), database)).toBe(database);
});
