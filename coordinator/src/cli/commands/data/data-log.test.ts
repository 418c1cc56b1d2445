import { expect, it } from 'vitest';
import { repetitionText, undoCommand } from './data-log.js';

it.each([
  ['its only root by revision', ['pod/x/a'], 1, '5'],
  ['every root of a range', ['pod/x/a', 'role/x/b c'], 2, "5-6 --only pod/x/a --only 'role/x/b c'"],
  ['nothing, if some roots are not named', ['pod/x/a'], 4, '5-8 --dry-run'],
])('a printed undo restores %s', (_, names, roots, options) => {
  const objects = { registry: '/registry/', lastRootRevision: 4 + roots, names, roots };
  const command = undoCommand({ undo: { kind: 'restore' }, revision: 5, objects } as never);
  expect(command?.split(' --deleted ')[1]).toBe(options);
});

it('marks an undo as an older state if any of its roots was deleted again', () => {
  const rows = [['a', 'b'], ['c'], ['d', 'b', 'c']].map(
    (names, revision) => ({ revision, objects: { names } }) as never,
  );
  expect(rows.map((row) => repetitionText(row, rows))).toEqual([
    ' (an older state; b was deleted again at 2)',
    ' (an older state; it was deleted again at 2)',
    '',
  ]);
});
