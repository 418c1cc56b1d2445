import { expect, test } from 'vitest';
import { isExitCausedByData } from './exit-cause.js';

test.each([
  ['panic: invalid page type', true],
  ['open db: permission denied', false],
  ['write db: disk quota exceeded', false],
  ['read db: stale file handle', false],
  ['read db: stale NFS file handle', false],
  ['cannot open database: no locks available', false],
  ['fatal error: runtime: out of memory', false],
])('an exit with "%s" counts against the snapshot: %s', (stderr, expected) => {
  expect(isExitCausedByData({ kind: 'exited', code: 2, stdout: '', stderr })).toBe(expected);
});

test('a killed program does not count against the snapshot', () => {
  expect(isExitCausedByData({ kind: 'signalled', signal: 'SIGKILL', stdout: '', stderr: '' })).toBe(false);
});
