import { expect, test, vi } from 'vitest';
import { FileError } from '../files/file-error.js';
import { fallBackTo } from './ignore-errors.js';

test('every error gets the fallback, and only an unexpected one is logged', () => {
  const debug = vi.fn();
  const err = new FileError('read', '/a', 'EIO', 'I/O error');
  const errors = [new FileError('read', '/a', 'ENOENT', 'no such file'), new RangeError(), err];
  expect(errors.map(fallBackTo(0, { debug }, 'cannot read', RangeError))).toEqual([0, 0, 0]);
  expect(debug.mock.calls).toEqual([[{ err }, 'cannot read']]);
});
