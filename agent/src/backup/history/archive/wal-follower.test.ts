import { join } from 'node:path';
import { historyIdOf } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { BackupNode, foreignIds, ownIds } from '../../testing/backup-node.js';
import { writeWal } from '../../testing/data-files.js';
import type { ArchiveRound } from './round.js';
import { SegmentStore } from './segment-store.js';
import { WalFollower } from './wal-follower.js';

function setUp(node = new BackupNode()) {
  const history = historyIdOf(node.spec.cluster);
  /** Runs one round of a new worker on a WAL with one entry for each letter. */
  return async (letters: string, changes: Partial<ArchiveRound> = {}) => {
    writeWal(node.dataDir, ownIds, [...letters]);
    const store = await SegmentStore.open(node.host as never, join(node.directory, 'log'), history);
    const follower = new WalFollower(node.host as never, store, store.current.at(-1)?.last ?? 0, []);
    const round = {
      history,
      clusterId: ownIds.clusterId,
      walDir: join(node.dataDir, 'member/wal'),
      samples: [],
      applied: { index: 0, term: 1 },
      flush: true,
      floorBytes: 0,
      ...changes,
    } as ArchiveRound;
    const error = await follower.follow(round).catch(({ message }: Error) => message);
    return { last: store.current.at(-1)?.last, forkIndex: follower.forkIndex, error };
  };
}

test('an uncommitted entry is archived only once the member has applied it in the same term', async () => {
  const follow = setUp();
  expect(await follow('abc')).toEqual({ last: 2 });
  expect(await follow('abc', { applied: { index: 3, term: 2 } })).toEqual({ last: 2 });
  expect(await follow('abc', { applied: { index: 3, term: 1 } })).toEqual({ last: 3 });
});

test.each(['aXc', 'aXcde'])(
  'the WAL %s has forked from the archive ab, and does not extend it',
  async (wal) => {
    const follow = setUp();
    await follow('abc');
    expect(await follow(wal)).toMatchObject({ last: 2, forkIndex: 2 });
  },
);

test.each([
  ["from another cluster's WAL", { clusterId: foreignIds.clusterId }, 'no WAL of this cluster'],
  ["into etcd's disk reserve", { floorBytes: 1024 ** 5 }, 'minFreeBytes'],
])('nothing is archived %s', async (_, changes, message) => {
  expect(await setUp()('abc', changes)).toEqual({ error: expect.stringContaining(message) });
});

test('no segment is written if the disk fills up while the WAL is read', async () => {
  const node = new BackupNode();
  const { readRange } = node.files;
  node.files.readRange = (...args) => {
    node.freeBytes = 999;
    return readRange(...args);
  };
  expect(await setUp(node)('abc', { floorBytes: 1_000 })).toEqual({
    error: expect.stringContaining('minFreeBytes'),
  });
});
