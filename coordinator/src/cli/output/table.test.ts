import { expect, test } from 'vitest';
import { renderTable } from './table.js';

test('columns are aligned, and an empty cell is a dash', () => {
  expect(renderTable(['NAME', 'ROLE', 'N'], [['etcd10', '', '1']])).toBe('NAME    ROLE  N\netcd10  -     1');
});

test('a combining mark takes no column', () => {
  expect(renderTable(['KEY', 'N'], [['e\u0301', '1']])).toBe('KEY  N\ne\u0301    1');
});

test('a wide character takes two columns', () => {
  expect(renderTable(['KEY', 'N'], [['键键', '1']])).toBe('KEY   N\n键键  1');
});
