import { expect, test } from 'vitest';
import { omittedWrites } from './omitted-writes.js';
import type { ArchiveRange } from './recovery-windows.js';

function range(from: number, until: number, afterGap: number | null = null): ArchiveRange {
  const base = { where: 'etcd0', history: 'history', name: `rev${from}`, sha256: '' };
  return { ...base, from: { revision: from, at: 'start' }, until: { revision: until, at: 'stop' }, afterGap };
}

test('the omitted writes are counted from the restored snapshot, and replayed from the one that reaches furthest', () => {
  expect(omittedWrites(10, [range(10, 15, 40), range(30, 40)])).toEqual({
    revisions: 30,
    at: 'stop',
    snapshot: 'etcd0:rev30',
    until: 'end',
  });
});

test('the suggested point is before a gap, because the end would be refused', () => {
  expect(omittedWrites(10, [range(10, 15, 40)])).toMatchObject({ revisions: 5, until: '15' });
});

test('a snapshot at the end of the log omits nothing', () => {
  expect(omittedWrites(10, [range(10, 10)])).toBeUndefined();
});
