import { expect, test } from 'vitest';
import { chooseWorkDisk, type WorkDisk } from './choose-work-disk.js';

// The work needs 10 and may need 15. Each disk has a reserve of 20.
test.each([
  ['a local backup disk comes first', { state: 99, data: 99, backupDisk: 35 }, 'backupDisk'],
  ['the state disk precedes the data disk and a share', { share: 99, data: 99, state: 35 }, 'state'],
  ['the data disk precedes a share', { share: 99, data: 35, state: 34 }, 'data'],
  ['small disks leave the work on the share', { share: 10, data: 29, state: 29 }, 'share'],
  ['a full backup disk is passed over', { backupDisk: 9, state: 35 }, 'state'],
  ['if space is short, the largest disk is used', { share: 11, state: 30, data: 34 }, 'data'],
  ["etcd's reserve is never used", { share: 9, state: 29, data: 29 }, undefined],
])('%s', (_, free, expected) => {
  expect(chooseWorkDisk(disksOf(free), { bytes: 10, extraBytes: 5 })?.kind).toBe(expected);
});

test('a routine test leaves a share, but never a local backup disk', () => {
  const request = { bytes: 10, isRoutine: true };
  expect(chooseWorkDisk(disksOf({ share: 99, state: 99 }), request)?.kind).toBe('state');
  expect(chooseWorkDisk(disksOf({ backupDisk: 1, state: 99 }), request)?.kind).toBe('backupDisk');
});

function disksOf(free: object) {
  return Object.entries(free).map(
    ([kind, freeBytes]) => ({ kind, directory: kind, freeBytes, reserveBytes: 20 }) as WorkDisk,
  );
}
