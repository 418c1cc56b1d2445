import { type StoredSnapshot, snapshotPolicySchema } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import {
  expiredDefectiveSnapshots,
  expiredSnapshots,
  inCreationOrder,
  lastTakenBy,
  snapshotsAheadOf,
} from './snapshot-order.js';

const dayMs = 86_400_000;
const taken = (...days: number[]) =>
  days.map(
    (day, at) =>
      ({
        name: `c-rev${at}.snapshot.db`,
        at: new Date(day * dayMs).toISOString(),
        origin: 'scheduled',
        verified: {},
      }) as StoredSnapshot,
  );

/** Returns the dates of the snapshots that the last one expires. */
function expired(keep: number, ...days: number[]) {
  const nowMs = days.at(-1)! * dayMs;
  const ordered = inCreationOrder(taken(...days).toReversed(), () => false, nowMs);
  const policy = snapshotPolicySchema.parse({ everyMs: dayMs, keep });
  return expiredSnapshots(ordered, policy, nowMs).map(({ at }) => Date.parse(at) / dayMs);
}

test('a snapshot from the future does not displace newer ones', () => {
  expect(expired(1, 365, 2)).toEqual([365]);
  expect(expired(2, 1, 365, 3)).toEqual([1]);
});

test('maxAge expires old snapshots, but a clock that jumps a year ahead does not', () => {
  expect(expired(8, 1, 9, 18, 27, 32)).toEqual([1]);
  expect(expired(8, 1, 2, 3, 369)).toEqual([]);
});

test('snapshots with a higher revision than a new one count as older than it', () => {
  const [restored, earlier] = taken(2, 1) as [StoredSnapshot, StoredSnapshot];
  const discarded = snapshotsAheadOf([restored, earlier], restored);
  expect(inCreationOrder([restored, earlier], (at) => discarded.includes(at), 3 * dayMs)).toEqual([
    earlier,
    restored,
  ]);
});

test.each([
  ['good good wrong', []],
  ['wrong good', []],
  ['good good good', []],
  ['wrong wrong wrong good', [1]],
  ['wrong good good', [0]],
  ['good wrong wrong wrong wrong', [2, 3]],
  ['altered altered altered', []],
])('with keep: 2 and the snapshots "%s", the defective ones at %j expire', (text, expected) => {
  const kinds = text.split(' ');
  const marks = new Map<string, { wasVerified: boolean }>();
  const ordered = taken(...kinds.keys()).map((snapshot, at) => {
    if (kinds[at] === 'good') return snapshot;
    marks.set(snapshot.name, { wasVerified: kinds[at] === 'altered' });
    return { ...snapshot, verified: null };
  });
  const policy = snapshotPolicySchema.parse({ everyMs: dayMs, keep: 2 });
  const found = expiredDefectiveSnapshots(ordered, marks, policy, kinds.length * dayMs);
  expect(found.map((each) => ordered.indexOf(each))).toEqual(expected);
});

test('a new snapshot discards neither itself nor an earlier one', () => {
  const snapshots = taken(1, 2);
  expect(snapshotsAheadOf(snapshots, snapshots[1]!)).toEqual([]);
});

test('snapshots from before a restore are ordered by date, and received ones come last', () => {
  const [later, earlier, oldest] = taken(3, 2, 1) as [StoredSnapshot, StoredSnapshot, StoredSnapshot];
  const received = { ...oldest, origin: 'received' } as const;
  expect(inCreationOrder([received, later, earlier], () => true, 4 * dayMs)).toEqual([
    earlier,
    later,
    received,
  ]);
});

test.each([
  ['is deleted', 4, {}, 1],
  ['is kept at exactly that age', 3, {}, 0],
  ['is kept without a verified successor', 4, null, 0],
])('a defective snapshot that has reached maxAge %s', (_, day, verified, count) => {
  const [first, second] = taken(1, 2) as [StoredSnapshot, StoredSnapshot];
  const ordered = [
    { ...first, verified: null },
    { ...second, verified },
  ] as StoredSnapshot[];
  const marks = new Map([[first.name, { wasVerified: true }]]);
  const policy = snapshotPolicySchema.parse({ everyMs: dayMs, maxAgeMs: 2 * dayMs });
  expect(expiredDefectiveSnapshots(ordered, marks, policy, day * dayMs)).toEqual(ordered.slice(0, count));
});

test('an unverified snapshot expires no verified one', () => {
  const [good, untested] = taken(1, 2) as [StoredSnapshot, StoredSnapshot];
  const policy = snapshotPolicySchema.parse({ everyMs: dayMs, keep: 1 });
  expect(expiredSnapshots([good, { ...untested, verified: null }], policy, 2 * dayMs)).toEqual([]);
});

test('only a verified, scheduled snapshot is kept as the last one before a time', () => {
  const [good, second, third] = taken(1, 2, 3) as [StoredSnapshot, StoredSnapshot, StoredSnapshot];
  const ordered = [good, { ...second, verified: null }, { ...third, origin: 'received' }] as const;
  expect(lastTakenBy(ordered, [new Date(0).toISOString(), third.at])).toEqual([good]);
});
