import type { StoredSnapshot } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { listSegments } from '../history/archive/layout.js';
import { SegmentStore } from '../history/archive/segment-store.js';
import { writeBaseMarker } from '../history/base-snapshots.js';
import { SnapshotStore } from '../snapshots/snapshot-store.js';
import { BackupNode } from '../testing/backup-node.js';
import { logDiskItems, snapshotDiskItems } from './inventory.js';

test.each([
  ['verified verified', 'history protected'],
  ['verified verified untested', 'history protected protected'],
  ['verified damaged', 'protected abandoned'],
  ['untested untested', 'protected protected'],
  ['damaged damaged', 'abandoned protected'],
])('if disk space is short, the snapshots "%s" count as "%s"', async (kinds, expected) => {
  const snapshots = kinds.split(' ').map(
    (kind, at) =>
      ({
        name: `${kind}${at}`,
        at: new Date(at).toISOString(),
        verified: kind === 'verified' ? {} : null,
      }) as StoredSnapshot,
  );
  const store = {
    listDefective: async () => snapshots.filter(({ name }) => name.startsWith('damaged')),
    marks: { cleanTimes: async () => [] },
    pathOf: ({ name }: StoredSnapshot) => name,
  } as unknown as SnapshotStore;
  const items = await snapshotDiskItems(store, snapshots, 1, snapshots.length);
  expect(items.map(({ retention }) => retention).join(' ')).toBe(expected);
});

test("each part of a log has its snapshot's age, and gives way last if it is the newest or its snapshot is protected", async () => {
  const node = new BackupNode();
  const store = new SnapshotStore(node.files, node.host.paths.snapshotsDir);
  const historyOf = (digit: string) => `${digit.repeat(36)}-${digit.repeat(16)}`;
  for (const history of [...'abc'].map(historyOf)) {
    const segments = await SegmentStore.open(node.host as never, store.logDir, history);
    for (const after of [0, 10])
      await segments.write({ history, after, last: after + 10, samples: [], entries: [] });
  }
  for (const history of [...'ab'].map(historyOf))
    await writeBaseMarker(
      store,
      { history, index: 10, revision: 1, sha256: node.addSnapshot().sha256 },
      node.files,
    );
  const snapshots = await snapshotDiskItems(store, await store.list(), 1_000, node.nowMs);
  const items = await logDiskItems(node.host, store, snapshots, historyOf('c'));
  expect(items.map(({ path, retention, ageMs }) => [path.at(-1), retention, ageMs])).toEqual([
    ['a', 'history', Number.MAX_VALUE],
    ['a', 'history', snapshots[0]!.ageMs + 0.5],
    ['b', 'history', Number.MAX_VALUE],
    ['b', 'newestLog', snapshots[1]!.ageMs + 0.5],
    ['c', 'newestLog', Number.MAX_VALUE],
  ]);
  await items[1]!.remove();
  expect(await listSegments(store.logDir, historyOf('a'))).toMatchObject([{ last: 10 }]);
});
