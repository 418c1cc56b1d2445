import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { snapshotsToPrune } from './snapshots.js';

const hourMs = 3_600_000;
const now = Date.parse('2026-01-10T00:00:00Z');
const snapshot = (hoursAgo: number, verified = true) => ({
  at: new Date(now - hoursAgo * hourMs).toISOString(),
  verified: verified ? {} : null,
});
const hoursOf = (pruned: readonly { at: string }[]) =>
  pruned.map(({ at }) => (now - Date.parse(at)) / hourMs);

it.each<[string, [number, boolean?][], number[]]>([
  ['prunes the oldest snapshots above the count limit', [[1], [2], [3], [4]], [4, 3]],
  ['prunes expired snapshots even within the count limit', [[1], [90]], [90]],
  ['keeps a snapshot of exactly the maximum age', [[1], [72]], []],
  ['neither counts nor prunes a snapshot from the future', [[-5], [1], [2]], []],
  ['orders the snapshots by date', [[3], [1], [4], [2]], [4, 3]],
  ['keeps the newest verified snapshot regardless of its age', [[500]], []],
  [
    'keeps all snapshots if none is verified',
    [
      [1, false],
      [2, false],
      [900, false],
    ],
    [],
  ],
  ['keeps unverified snapshots newer than the newest verified one', [[1, false], [2], [3]], []],
  ['prunes unverified snapshots older than a verified one', [[1], [2, false], [3]], [2]],
])('snapshot retention %s', (_what, all, pruned) => {
  const list = all.map(([hours, verified]) => snapshot(hours, verified));
  expect(hoursOf(snapshotsToPrune(list, { keep: 2, maxAgeMs: 72 * hourMs }, now))).toEqual(pruned);
});

it('a snapshot is pruned only if another verified one is at least as recent', async () => {
  const any = fc.record({ hours: fc.nat(2_000), verified: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(any), fc.integer({ min: 1, max: 5 }), fc.nat(1_000), (all, keep, hours) => {
      const list = all.map((each) => snapshot(each.hours, each.verified));
      const policy = { keep, maxAgeMs: hours * hourMs };
      for (const gone of snapshotsToPrune(list, policy, now))
        expect(
          list.some(
            (each) => each !== gone && each.verified !== null && Date.parse(each.at) >= Date.parse(gone.at),
          ),
        ).toBe(true);
    }),
  );
});
