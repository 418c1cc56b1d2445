import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type FreeSpaceRequirements, planDiskCleanup, type RetentionClass } from './plan-disk.js';

const GiB = 1024 ** 3;
const item = (name: string, retention: RetentionClass, size: number, ageMs = 0) => ({
  name,
  retention,
  bytes: size * GiB,
  ageMs,
});
const stored = [
  item('newest', 'protected', 8),
  item('log', 'newestLog', 4),
  item('previous', 'history', 8, 10),
  item('quarantine', 'history', 2, 20),
];
const needs = {
  etcdBytes: 8 * GiB,
  archiveBytes: 9 * GiB,
  snapshotBytes: 17 * GiB,
  isSnapshotStarting: false,
};
const removed = (free: number, change: Partial<FreeSpaceRequirements> = {}, items = stored) =>
  planDiskCleanup(free * GiB, items, { ...needs, ...change })
    .remove.map(({ name }) => name)
    .join(' ');

test('the oldest history goes first, and only as much as the next snapshot needs', () => {
  expect([17, 15, 14].map((free) => removed(free))).toEqual(['', 'quarantine', 'quarantine previous']);
});

test('the newest log gives way only to etcd, or to the snapshot that replaces it', () => {
  expect(removed(3)).toBe('quarantine previous');
  expect(removed(3, { isSnapshotStarting: true })).toBe('quarantine previous log');
  expect(removed(2, { isSnapshotStarting: true })).toBe('quarantine previous');
  expect(removed(0, { etcdBytes: 99 * GiB })).toBe('quarantine previous log');
});

test('a small database keeps its history on a disk that barely meets every need', () => {
  expect(removed(0.28, { etcdBytes: 0, archiveBytes: 0.26 * GiB, snapshotBytes: 0.27 * GiB })).toBe('');
});

test('a mistyped minFreeBytes deletes nothing', () => {
  expect(removed(8, { archiveBytes: 1e15, snapshotBytes: 1e15, isSnapshotStarting: true })).toBe('');
});

test("a running restore's file displaces no history, and an abandoned one goes first", () => {
  expect(removed(9, {}, [...stored, item('part', 'inUse', 8)])).toBe('');
  expect(removed(9, {}, [...stored, item('part', 'abandoned', 8)])).toBe('part');
  expect(removed(99, {}, [item('a', 'abandoned', 8), item('b', 'expired', 8)])).toBe('b');
});

test('no shortage deletes protected data or a file in use', async () => {
  const bytes = fc.nat(40).map((size) => size * GiB);
  const anyNeeds = fc.record({
    etcdBytes: bytes,
    archiveBytes: bytes,
    snapshotBytes: bytes,
    isSnapshotStarting: fc.boolean(),
  });
  const items = [...stored, item('part', 'inUse', 1)];
  const property = fc.property(
    fc.nat(20),
    anyNeeds,
    (free, each) => !/newest|part/.test(removed(free, each, items)),
  );
  await fc.assert(property, { seed: 1 });
  expect(removed(0, { etcdBytes: 1e15 }, items)).toBe('quarantine previous log');
});

test('a cluster that is down keeps its history, except for the space that etcd needs to start', () => {
  expect([1, 0].map((free) => removed(free, { isClusterDown: true }))).toEqual(['', 'quarantine']);
  expect(removed(0, { isClusterDown: true }, stored.slice(0, 2))).toBe('');
});

test('no history is deleted if expired files free enough space', () => {
  expect(removed(15, {}, [...stored, item('old', 'expired', 2)])).toBe('old');
});

test('a file in use counts as free space, except when a snapshot is starting', () => {
  const items = [item('upload', 'inUse', 1), item('old', 'history', 1)];
  const required = { etcdBytes: 0, archiveBytes: 0, snapshotBytes: GiB };
  expect(planDiskCleanup(0, items, { ...required, isSnapshotStarting: false }).remove).toEqual([]);
  expect(planDiskCleanup(0, items, { ...required, isSnapshotStarting: true }).remove).toEqual([items[1]]);
});
