import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { segmentName } from '@etcd-agent/etcd';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import type { SnapshotStore } from '../snapshots/snapshot-store.js';
import { listDamagedSegments, listHistories } from './archive/layout.js';
import { listRetainedBases, pruneBaseSnapshots, writeBaseMarker } from './base-snapshots.js';

const historyOf = (digit: string): string => `${digit.repeat(36)}-${digit.repeat(16)}`;

test('a log is kept while it is being archived or has any snapshot, even a defective one', async () => {
  const logDir = await mkdtemp(join(tmpdir(), 'bases-'));
  onTestFinished(() => rm(logDir, { recursive: true }));
  const stored = [
    { snapshot: { sha256: 'good', origin: 'scheduled' } },
    { snapshot: { sha256: 'received', origin: 'received' } },
    { snapshot: { sha256: 'wrong', origin: 'scheduled' }, mark: {} },
  ];
  const store = { logDir, listRestorable: async () => stored, pathOf: () => '' } as unknown as SnapshotStore;
  const markers = [
    ['a', 10, 'good'],
    ['a', 20, 'received'],
    ['b', 30, 'wrong'],
    ['c', 40, 'pruned'],
    ['d', 50, 'pruned'],
  ] as const;
  for (const [digit, index, sha256] of markers)
    await writeBaseMarker(store, { history: historyOf(digit), index, revision: index, sha256 }, linuxFiles);
  for (const last of [10, 11]) {
    const name = segmentName({ after: last - 1, last, revision: last, atMs: 0 });
    await writeFile(join(logDir, historyOf('a'), `${name}.damaged`), '');
  }

  await pruneBaseSnapshots(store, historyOf('d'));

  expect(await listHistories(logDir, linuxFiles)).toEqual(['a', 'b', 'd'].map(historyOf));
  expect(await listDamagedSegments(logDir, historyOf('a'))).toMatchObject([{ last: 11 }]);
  expect(await listRetainedBases(store)).toMatchObject([
    { index: 10, isDefective: false },
    { index: 20, isDefective: true },
    { index: 30, isDefective: true },
  ]);
});
