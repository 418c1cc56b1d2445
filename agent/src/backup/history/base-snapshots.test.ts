import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { segmentName } from '@etcd-agent/etcd';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { SnapshotStore } from '../snapshots/snapshot-store.js';
import { BackupNode } from '../testing/backup-node.js';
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

/** History a has a snapshot, and history b has lost its only one. */
async function twoHistories() {
  const node = new BackupNode();
  const store = new SnapshotStore(node.files, node.host.paths.snapshotsDir);
  const { sha256 } = node.addSnapshot();
  for (const marker of [
    { history: historyOf('a'), index: 1, sha256: 'pruned' },
    { history: historyOf('a'), index: 2, sha256 },
    { history: historyOf('b'), index: 3, sha256: 'pruned' },
  ]) {
    await writeBaseMarker(store, { ...marker, revision: 1 }, node.files);
    await writeFile(join(store.logDir, marker.history, 'segment'), '');
  }
  return { node, store, prune: () => pruneBaseSnapshots(store, undefined, node.files) };
}

test('no log is pruned if the snapshots cannot be listed', async () => {
  const { node, prune } = await twoHistories();
  const before = node.listFiles();
  node.files.list = () => Promise.reject(new Error('EIO'));
  await expect(prune()).rejects.toThrow('EIO');
  expect(node.listFiles()).toEqual(before);
});

test('an interrupted pruning leaves no partial history, and the next one finishes it', async () => {
  const { node, store, prune } = await twoHistories();
  node.files.removeTree = () => Promise.reject(new Error('power cut'));
  await expect(prune()).rejects.toThrow('power cut');
  expect(await listHistories(store.logDir, linuxFiles)).toEqual([historyOf('a')]);
  node.files.removeTree = linuxFiles.removeTree;
  await prune();
  expect(node.listFiles(/\/log\//)).toEqual([
    expect.stringContaining(`${historyOf('a')}/bases/2-`),
    expect.stringContaining(`${historyOf('a')}/segment`),
  ]);
});
