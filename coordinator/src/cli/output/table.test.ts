import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { renderTable } from './table.js';

test('a table has the same layout with and without non-ASCII characters', async () => {
  const cell = fc.stringMatching(/^[ -~]{0,12}$/);
  await fc.assert(
    fc.property(fc.array(fc.tuple(cell, cell, cell), { maxLength: 5 }), (rows) => {
      expect(renderTable(['A', 'NAME', 'É'], rows).replace('É', 'E')).toBe(
        renderTable(['A', 'NAME', 'E'], rows),
      );
    }),
  );
});

test('a wide character takes two columns', () => {
  expect(renderTable(['KEY', 'N'], [['键键', '1']])).toBe('KEY   N\n键键  1');
});
