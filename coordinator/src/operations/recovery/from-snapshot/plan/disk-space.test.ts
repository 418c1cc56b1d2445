import { expect, test } from 'vitest';
import { describeForecasts, diskSpaceRefusals, type SnapshotSpace } from './disk-space.js';

const mebibyte = 1024 ** 2;
const snapshot = { bytes: 150 * mebibyte, content: undefined };

function askedFor(free: number, change: Partial<SnapshotSpace> = {}, otherDisk = 0): string | undefined {
  const work = { otherDiskBytes: otherDisk * mebibyte, memberCopyBytes: 700 * mebibyte, databaseBytes: 0 };
  const node = { name: 'n0', dataDir: '/data', freeBytes: free * mebibyte, work };
  const [refusal] = diskSpaceRefusals([node], { ...snapshot, ...change });
  return refusal && /at least ([\d.]+) MiB/.exec(refusal.next)![1];
}

test.each<[string, number, Partial<SnapshotSpace>, number, string | undefined]>([
  ['the copy and the restored data', 430, {}, 0, '94.0'],
  ['nothing if both fit', 492, {}, 0, undefined],
  ['no space for a copy that has arrived', 342, { content: {} }, 0, undefined],
  ['no space for a copy on another disk', 342, {}, 500, undefined],
  ['no space for a copy on the host that has the snapshot', 342, { holder: 'n0' }, 0, undefined],
  ['an edited copy too, if it must ask that host anyway', 341, { holder: 'n0' }, 0, '183'],
  ['the replay of a survivor', 600, { builder: { node: 'n0', replaysLog: true } }, 0, '132'],
  ["the survivor's snapshot and its edit", 400, { builder: { node: 'n0', replaysLog: false } }, 0, '274'],
])('a restore asks for %s', (_, free, change, otherDisk, expected) => {
  expect(askedFor(free, change, otherDisk)).toBe(expected);
});

test('a refusal also names a node that has barely enough, which a few more writes would make refuse next', () => {
  const nodes = [430, 500, 600].map((free, at) => ({
    name: `n${at}`,
    dataDir: '/data',
    freeBytes: free * mebibyte,
  }));
  const withCopy = { ...snapshot, bytes: 2 * snapshot.bytes };
  expect(diskSpaceRefusals(nodes.slice(1), withCopy)).toEqual([]);
  expect(diskSpaceRefusals(nodes, withCopy).map(({ next }) => next.split(';')[0])).toEqual([
    'free up disk space on n0: at least 94.0 MiB',
    'free up disk space on n1: at least 24.0 MiB',
  ]);
});

test('the plan says what remains, warns if that is too little for etcd or for snapshots, and names the displaced backups', () => {
  const displaced = [
    { kind: 'snapshot', path: '/snapshots/old.snapshot.db' },
    { kind: 'log', path: '/snapshots/log/1' },
  ];
  const { remaining, warnings } = describeForecasts(
    [
      { node: 'n0', remainingBytes: 200 * mebibyte, snapshotMissingBytes: 0, displaced },
      { node: 'n1', remainingBytes: 900 * mebibyte, snapshotMissingBytes: 68 * mebibyte, displaced: [] },
    ],
    snapshot.bytes,
  );
  expect(remaining).toBe('free disk space afterward: 200 MiB on n0, 900 MiB on n1');
  expect(warnings).toEqual([
    expect.stringContaining('only 200 MiB on n0 will remain free, but etcd needs 406 MiB'),
    expect.stringContaining('snapshots will then lack disk space; add 100 MiB on n1,'),
    expect.stringMatching(/n0 will then delete: old.snapshot.db, archived log$/),
  ]);
});
