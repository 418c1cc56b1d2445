import { expect, it } from 'vitest';
import { planKeyUndo } from './plan/undo.js';
import { abandonedHistories, defaultSearchBaseSnapshot } from './search-scope.js';

/** Revision N was written at N ms. */
function range(from: number, until: number, history = 'old') {
  const moment = (revision: number) => ({ revision, at: new Date(revision).toISOString() });
  return {
    where: 'n1',
    name: `rev${from}`,
    sha256: '',
    history,
    from: moment(from),
    until: moment(until),
    afterGap: null,
  };
}
const ranges = [range(10, 40), range(20, 40), range(30, 40)];
const row = {
  operation: 'delete',
  revision: 30,
  lastRevision: 32,
  key: '/',
  keys: 5,
  leased: 1,
  user: null,
  truncated: false,
} as const;

it.each([
  ['that etcd still has', row, { compacted: 29, ranges: [] }, { keys: 4, from: undefined }],
  ['in the archive', row, { compacted: 35, ranges }, { keys: 4, from: undefined }],
  ['before a restore', row, { compacted: null, ranges }, { from: 'n1:rev20' }],
  [
    'before the oldest snapshot',
    row,
    { compacted: 30, ranges: [range(30, 40)] },
    { reason: 'outsideWindow' },
  ],
  [
    'in a gap',
    row,
    { compacted: 35, ranges: [{ ...range(10, 31), afterGap: 40 }] },
    { reason: 'outsideWindow' },
  ],
  ['of leased keys', { ...row, leased: 5 }, { compacted: 0, ranges }, { reason: 'leased' }],
])('a delete %s has an undo only if it works', (_, change, sources, undo) => {
  expect(planKeyUndo(change, sources)).toMatchObject(undo);
});

it('the default search reaches a snapshot before both the compaction and the recent period', () => {
  expect(defaultSearchBaseSnapshot(ranges, 35, 35)?.revision).toBe(30);
  expect(defaultSearchBaseSnapshot(ranges, 30, 35)?.revision).toBe(20);
  expect(defaultSearchBaseSnapshot(ranges, 35, 25)?.revision).toBe(20);
  expect(defaultSearchBaseSnapshot(ranges, 35, 15)).toBeUndefined();
});

it('abandoned histories are searched newest first, if they overlap the period', () => {
  const all = [...ranges, range(50, 60, 'newer'), range(70, 80, 'current')];
  const between = (atMs: number, revision: number) =>
    abandonedHistories(all, 'current', {
      since: { kind: 'time', atMs, typed: '' },
      until: { kind: 'revision', revision, typed: '' },
    }).map(({ history }) => history);
  expect([between(0, 99), between(41, 99), between(0, 49), between(61, 99)]).toEqual([
    ['newer', 'old'],
    ['newer'],
    ['old'],
    [],
  ]);
});
