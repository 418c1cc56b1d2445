import type { StoredSnapshot } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import type { SnapshotStore } from '../snapshots/snapshot-store.js';
import { snapshotDiskItems } from './inventory.js';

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
    pathOf: ({ name }: StoredSnapshot) => name,
  } as unknown as SnapshotStore;
  const items = await snapshotDiskItems(store, snapshots, 1, snapshots.length);
  expect(items.map(({ retention }) => retention).join(' ')).toBe(expected);
});
