import { expect, it } from 'vitest';
import { undoCommand } from './data-log.js';

it.each([
  ['its only root by revision', ['pod/x/a'], 1, '5'],
  ['every root of a range', ['pod/x/a', 'role/x/b c'], 2, "5-6 --only pod/x/a --only 'role/x/b c'"],
  ['nothing, if some roots are not named', ['pod/x/a'], 4, '5-8 --dry-run'],
])('a printed undo restores %s', (_, names, roots, options) => {
  const objects = { registry: '/registry/', lastRootRevision: 4 + roots, names, roots };
  const command = undoCommand({ undo: { kind: 'restore' }, revision: 5, objects } as never);
  expect(command?.split(' --deleted ')[1]).toBe(options);
});
