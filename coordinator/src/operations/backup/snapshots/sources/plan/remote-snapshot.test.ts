import { expect, test } from 'vitest';
import { isFromOtherCluster, selectRemoteSnapshot } from './remote-snapshot.js';

const time = (day: number) => `2026-01-0${day}T00:00:00.000Z`;
const snapshot = (day: number, complete = true) => ({
  ...{ name: `day${day}`, takenAt: time(day), modifiedAt: time(day) },
  ...{ revision: day, node: 'etcd0', encryptedBytes: 1, complete },
});
const listed = [snapshot(4, false), snapshot(3), snapshot(2, false), snapshot(1)];

test('selecting the latest snapshot in the bucket, and the one before it as a fallback, skips incomplete uploads', () => {
  expect(selectRemoteSnapshot(listed, 'latest')).toEqual({
    snapshot: listed[1],
    previous: listed[3],
    skipped: [listed[0]],
  });
  expect(selectRemoteSnapshot([snapshot(4, false)], 'latest')).toBeUndefined();
});

test('a snapshot name selects only an exact match, even if that upload is incomplete', () => {
  expect(selectRemoteSnapshot(listed, 'day4')).toEqual({
    snapshot: listed[0],
    previous: listed[1],
    skipped: [],
  });
  expect(selectRemoteSnapshot(listed, 'day')).toBeUndefined();
});

test.each([
  ['prod', 'current', false],
  ['prod', 'before a restore', false],
  ['prod', undefined, false],
  ['prod', 'unknown', true],
  ['test', 'current', true],
])(
  'a snapshot with the cluster name %s and incarnation ID "%s" is treated as another cluster\'s: %s',
  (cluster, incarnationId, other) => {
    const identity = { name: 'prod', incarnationIds: ['current', 'before a restore'] };
    expect(isFromOtherCluster({ cluster, incarnationId }, identity)).toBe(other);
  },
);
