import { expect, test } from 'vitest';
import { abandonedUploadMs, logToPrune, type RemoteSnapshot, remoteSnapshotsToPrune } from './retention.js';

const snapshot = (name: string, revision: number, more: Partial<RemoteSnapshot> = {}): RemoteSnapshot => ({
  name,
  revision,
  modifiedMs: 0,
  history: 'current',
  ...more,
});

test('pruning the bucket keeps the snapshots with the highest revisions, regardless of the times in their names', () => {
  const listed = [snapshot('2099', 1), snapshot('2026', 2), snapshot('1970', 3)];
  expect(remoteSnapshotsToPrune(listed, '1970', 2)).toEqual(['2099']);
});

test("pruning the bucket orders snapshots with equal revisions by the storage server's timestamps", () => {
  const listed = [
    snapshot('a', 5, { modifiedMs: 3 }),
    snapshot('b', 5, { modifiedMs: 1 }),
    snapshot('c', 5, { modifiedMs: 2 }),
  ];
  expect(remoteSnapshotsToPrune(listed, 'a', 1)).toEqual(['b', 'c']);
});

test('a late upload of an old snapshot deletes neither itself nor a newer one', () => {
  expect(
    remoteSnapshotsToPrune([snapshot('late', 1, { modifiedMs: 9 }), snapshot('new', 2)], 'late', 1),
  ).toEqual([]);
});

test('snapshots from before a restore and incomplete ones are neither deleted nor counted', () => {
  const listed = [
    snapshot('before', 900, { history: 'previous' }),
    snapshot('long before', 1, { history: 'previous' }),
    snapshot('incomplete', 9, { history: undefined }),
    ...[2, 3, 4].map((revision) => snapshot(`r${revision}`, revision)),
  ];
  expect(remoteSnapshotsToPrune(listed, 'r4', 2)).toEqual(['r2']);
});

test('deletes nothing unless the bucket lists the new upload as complete', () => {
  const listed = [snapshot('a', 1), snapshot('b', 2), snapshot('c', 3, { history: undefined })];
  expect(remoteSnapshotsToPrune(listed, 'c', 1)).toEqual([]);
  expect(remoteSnapshotsToPrune(listed, 'unlisted', 1)).toEqual([]);
});

const base = (name: string, logIndex: number, history = 'current') =>
  snapshot(name, 1, { logIndex, history });

test('the log is pruned up to the oldest remaining snapshot of its own history', () => {
  const listed = [base('other', 5, 'abandoned'), base('a', 10), base('c', 30), base('b', 20)];
  expect(logToPrune(listed, 'c', ['a'])).toEqual({ history: 'current', last: 20 });
});

test('the log is kept until a snapshot that it continues is pruned, and if the upload is not listed', () => {
  const listed = [snapshot('plain', 1), base('a', 10), base('b', 20)];
  expect(logToPrune(listed, 'b', ['plain'])).toBeUndefined();
  expect(logToPrune(listed, 'unlisted', ['a'])).toBeUndefined();
});

test('after archiving is disabled, the whole log is pruned with its last snapshot', () => {
  expect(logToPrune([base('a', 10), snapshot('plain', 2)], 'plain', ['a'])?.last).toBe(
    Number.POSITIVE_INFINITY,
  );
});

test('a wrong snapshot displaces no good one from the bucket, and is deleted in its turn', () => {
  const listed = [snapshot('a', 1), snapshot('wrong', 2, { defective: true }), snapshot('b', 3)];
  expect(remoteSnapshotsToPrune(listed, 'b', 2)).toEqual([]);
  expect(remoteSnapshotsToPrune(listed, 'b', 1)).toEqual(['a', 'wrong']);
});

test('a bucket with fewer snapshots than `keep` loses none', () => {
  expect(remoteSnapshotsToPrune([snapshot('a', 1), snapshot('b', 2)], 'b', 3)).toEqual([]);
});

test('an incomplete upload displaces no other incomplete one', () => {
  const listed = [1, 2].map((at) => snapshot(`r${at}`, at, { history: undefined, logIndex: at }));
  expect(remoteSnapshotsToPrune(listed, 'r2', 1)).toEqual([]);
  expect(logToPrune(listed, 'r2', ['r1'])).toBeUndefined();
});

test("two agents that upload the same revision at once do not delete each other's snapshots", () => {
  const listed = [snapshot('a', 5), snapshot('b', 5)];
  for (const order of [listed, listed.toReversed()])
    expect(['a', 'b'].flatMap((uploaded) => remoteSnapshotsToPrune(order, uploaded, 1))).toEqual(['a']);
});

test("another host's upload is not aborted on its first day", () => {
  expect(abandonedUploadMs).toBeGreaterThan(86_400_000);
});

test('the last good snapshot before a zeroed value stays in the bucket', () => {
  const names = [1, 2, 3, 4, 5].map((day) => `2026010${day}T000000Z-rev${day}-a`);
  const listed = names.map((name, at) => snapshot(name, at, { defective: at === 2 }));
  for (const time of ['2026-01-02T00:00:00.000Z', '2026-01-03T12:00:00.000Z'])
    expect(remoteSnapshotsToPrune(listed, names[4]!, 1, [time])).toEqual([names[0], names[2], names[3]]);
});
