import { expect, it } from 'vitest';
import { planHeal } from '../plan-heal.js';
import { observed } from '../testdata/observed-states.js';
import { dataDirFacts, localNode } from '../testdata/plan-assertions.js';
import { crashCause } from './crash-causes.js';

const mib = 1024 ** 2;
const reasons = (change: Parameters<typeof observed>[0]) =>
  planHeal(observed(change))
    .waiting.filter(({ rule }) => rule === 'lowDiskSpace')
    .map(({ reason }) => reason);

it('a data disk with less than 256 MiB free is reported, even if etcd is healthy', () => {
  expect(reasons({ localNode: localNode({ freeBytes: 256 * mib }) })).toEqual([]);
  expect(reasons({ localNode: localNode({ freeBytes: 255 * mib }) })).toEqual([
    'the data disk has 255 MiB free, but etcd needs at least 256 MiB',
  ]);
});

it('a WAL disk with less than 160 MiB free is reported, unless it is not mounted', () => {
  const walDisk = (freeBytes: number, unmounted?: string) => ({
    data: dataDirFacts({ walDisk: { freeBytes, unmounted } }),
  });
  expect(reasons(walDisk(160 * mib))).toEqual([]);
  expect(reasons(walDisk(159 * mib))).toEqual([expect.stringContaining('the WAL disk has 159 MiB free')]);
  expect(reasons(walDisk(0, '/wal'))).toEqual([]);
});

it('a disk that cannot be inspected is not reported as full', () => {
  expect(
    reasons({ localNode: localNode({ freeBytes: 0 }), data: dataDirFacts({ kind: 'unknown' }) }),
  ).toEqual([]);
});

it('a disk with free bytes but fewer than 64 free inodes is reported for its inodes', () => {
  expect(reasons({ localNode: localNode({ freeInodes: 64 }) })).toEqual([]);
  expect(reasons({ localNode: localNode({ freeInodes: 63 }) })).toEqual([
    'the data disk has 63 free inodes, but etcd needs at least 64',
  ]);
  const walDisk = { freeBytes: 999 * mib, freeInodes: 0, unmounted: undefined };
  expect(reasons({ data: dataDirFacts({ walDisk }) }).join()).toContain('the WAL disk has 0 free inodes');
  expect(reasons({ localNode: localNode({ freeBytes: mib, freeInodes: 0 }) }).join()).toContain('MiB free');
});

it('an exit with ENOSPC is blamed on the inodes only if they have run out', () => {
  const exits = { corruptInARow: 0, code: 'noSpace', text: '' } as const;
  expect(crashCause(observed({ exits, localNode: localNode({ freeInodes: 0 }) }))).toBe('noInodes');
  expect(crashCause(observed({ exits }))).toBe('diskFull');
});
