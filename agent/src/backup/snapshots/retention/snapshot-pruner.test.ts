import { snapshotPolicySchema } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { BackupNode } from '../../testing/backup-node.js';
import { Snapshots } from '../snapshots.js';
import { SnapshotPruner } from './snapshot-pruner.js';

/** Stores snapshots of these kinds, oldest first. A `clean` one is the last before a value was zeroed. */
async function setUp(kinds: string) {
  const node = new BackupNode();
  const snapshots = new Snapshots(node.host);
  const store = await snapshots.store();
  const names: string[] = [];
  for (const kind of kinds.split(' ')) {
    const snapshot = node.addSnapshot();
    names.push(snapshot.name);
    if (kind === 'wrong') await store.markDefective(snapshot, { kind, reason: 'a key differs' });
    if (kind === 'clean') vi.spyOn(snapshots.marks, 'cleanTimes').mockResolvedValue([snapshot.at]);
  }
  const record = vi.fn();
  const pruner = new SnapshotPruner(node.host.clock, snapshots, { record } as never);
  const policy = snapshotPolicySchema.parse({ everyMs: 60_000, keep: 2 });
  return {
    node,
    names,
    record,
    prune: async (scope: 'all' | 'defective') => pruner.prune(await store.list(), policy, scope),
    remaining: async () => (await store.list()).map(({ name }) => names.indexOf(name)),
  };
}

test.each([
  ['good good good', 'all', [1, 2]],
  ['good wrong good', 'all', [0, 1, 2]],
  ['good wrong wrong', 'all', [0, 1, 2]],
  ['good wrong good good', 'all', [2, 3]],
  ['good wrong good good', 'defective', [0, 2, 3]],
  ['good clean good good good', 'all', [1, 3, 4]],
] as const)(
  'with keep: 2 and the snapshots "%s", pruning %s leaves those at %j',
  async (kinds, scope, kept) => {
    const { prune, remaining, record, names } = await setUp(kinds);
    await prune(scope);
    expect(await remaining()).toEqual(kept);
    expect(record).toHaveBeenCalledTimes(kept.length < names.length ? 1 : 0);
  },
);

test('a snapshot is reported as pruned only after it is deleted', async () => {
  const { node, prune, record, names } = await setUp('good good good');
  vi.spyOn(node.files, 'remove').mockRejectedValueOnce(new Error('EROFS'));
  await expect(prune('all')).rejects.toThrow('EROFS');
  await prune('all');
  expect(record.mock.calls).toEqual([['done', 'snapshot', `pruned old snapshots: ${names[0]}`]]);
});
