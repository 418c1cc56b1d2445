import { join } from 'node:path';
import { snapshotReserveBytes } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { RoutineWork } from '../../heal/observe/checks/routine-work.js';
import { Loop } from '../../host/loop.js';
import { BackupNode, testedContent } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import { SnapshotSchedule } from './schedule.js';
import { SnapshotHistory } from './snapshot-history.js';
import { Snapshots } from './snapshots.js';
import { TestInterruptedError } from './take-scheduled-snapshot.js';

const hourMs = 3_600_000;
const lockKey = '/etcd-agent/lock/snapshot';

/** The node keeps one snapshot, and the next is overdue. */
async function setUp() {
  const node = new BackupNode({
    snapshots: { everyMs: hourMs, minFreeBytes: 0, keep: 1, maxAgeMs: 100 * hourMs },
  });
  node.changeSpec({ cluster: { ...node.spec.cluster, previous: undefined } });
  node.addSnapshot({ name: 'old.snapshot.db' });
  const world = {
    node,
    locks: new Map<string, string>(),
    own: { kind: 'answers', healthy: true, isLearner: false, dbSizeBytes: 1 },
    peers: [] as object[],
    storedGeneration: node.spec.generation,
    isOutvoted: false,
    isMaintenanceBlocked: false,
    uploads: [] as unknown[],
    snapshots: new Snapshots(node.host),
    routine: new RoutineWork(node.host.clock),
    onTestReplay: (): unknown => undefined,
    onLock: (): unknown => undefined,
  };
  const store = await world.snapshots.store();
  world.snapshots.takeScheduled = async ({ signal }) => {
    signal?.throwIfAborted();
    expect(world.isMaintenanceBlocked).toBe(true);
    const taken = node.addSnapshot({ name: 'new.snapshot.db' });
    return world.isOutvoted ? store.markDefective(taken, { kind: 'wrong', reason: 'outvoted' }) : taken;
  };
  const admin = {
    async lock(key: string, owner: string) {
      if (world.locks.has(key)) return { kind: 'busy', owner: world.locks.get(key) };
      world.locks.set(key, owner);
      world.onLock();
      return { kind: 'held', release: async () => world.locks.delete(key) };
    },
  };
  const assess = () => ({
    spec: node.spec,
    observation: { peers: [...world.peers], endpoints: [{ node: 'etcd1' }, { node: 'etcd0', admin }] },
    observed: {
      own: { ...world.own },
      cluster: {},
      localNode: node.spec,
      journal: node.journal,
      peers: [...world.peers],
    },
  });
  const duringSnapshot = async (act: () => Promise<void>) => {
    world.isMaintenanceBlocked = true;
    await act();
    world.isMaintenanceBlocked = false;
  };
  const nothing = async () => undefined;
  const budget = { reclaimableBytes: 0, enforce: nothing };
  const schedule = new SnapshotSchedule(
    node.host,
    {
      spec: () => ({ ...node.spec, generation: world.storedGeneration }),
      assess,
      lastAssessment: assess,
      events: { record: nothing },
      routine: world.routine,
      maintenance: { duringSnapshot },
    } as never,
    world.snapshots,
    {
      enqueue: async ({ name }) => void world.uploads.push(name),
      progress: async () => ({ newest: null }) as never,
    },
    new SnapshotHistory(node.host),
    {
      needsBase: () => false,
      beforeSnapshot: async () => 0,
      addBase: nothing,
      afterSnapshot: async () => void world.onTestReplay(),
    },
    budget,
    { pending: () => undefined, refresh: nothing, onSnapshot() {} },
  );
  node.nowMs += 2 * hourMs;
  node.host.clock.sleep = (_, signal) =>
    new Promise((resolve) =>
      signal?.aborted ? resolve() : signal?.addEventListener('abort', () => resolve()),
    );
  /** Runs one iteration, and returns the names of the stored snapshots. */
  const poll = async () => {
    // A closed loop cannot be started again.
    Object.assign(schedule, { loop: new Loop() });
    schedule.start();
    await schedule.close();
    return (await store.list()).map(({ name }) => name.split('.')[0]);
  };
  return Object.assign(world, { schedule, budget, poll });
}
type World = Awaited<ReturnType<typeof setUp>>;

function addPeer({ node, peers }: World, view: object): void {
  peers.push({ kind: 'up', node: 'etcd1', view: { bootstrapId: node.spec.cluster.bootstrapId, ...view } });
}

test("a due snapshot replaces the old one despite a silent peer or another incarnation's snapshot", async () => {
  const world = await setUp();
  world.peers.push({ kind: 'silent' });
  addPeer(world, { bootstrapId: 'earlier', snapshotAgeMs: 1 });
  expect(await world.poll()).toEqual(['new']);
  expect([world.uploads, world.locks.size]).toEqual([['new.snapshot.db'], 0]);
});

test.each<[string, (world: World) => unknown]>([
  ['a peer takes one', (world) => addPeer(world, { snapshotAgeMs: 1 })],
  ['a peer starts to defragment', (world) => addPeer(world, { maintenance: 'defragmenting' })],
  ['the member becomes unhealthy', ({ own }) => Object.assign(own, { healthy: false })],
  ['the member becomes a learner', ({ own }) => Object.assign(own, { isLearner: true })],
  ['a repair starts', ({ node }) => Object.assign(node, { journal: {} })],
  ['a restore is being prepared', ({ routine }) => routine.postpone(1_000)],
  ['a restore starts', ({ node }) => node.changeSpec({ hold: {} })],
])('no snapshot is taken if %s while the lock is being acquired', async (_, change) => {
  const world = await setUp();
  world.onLock = () => change(world);
  expect([await world.poll(), world.locks.size]).toEqual([['old'], 0]);
});

test.each<[string, (world: World) => unknown]>([
  ['a peer has the lock', ({ locks }) => locks.set(lockKey, 'etcd1')],
  ['a transfer is running', ({ snapshots }) => snapshots.recordTransfer(1, 2)],
  ['the assessment predates the spec', (world) => Object.assign(world, { storedGeneration: 2 })],
  [
    'the disk budget does not free the expected space',
    ({ node, budget }) => {
      budget.reclaimableBytes = node.freeBytes;
      node.freeBytes = snapshotReserveBytes(1, 0) - 1;
    },
  ],
])('no snapshot is taken if %s', async (_, change) => {
  const world = await setUp();
  change(world);
  expect(await world.poll()).toEqual(['old']);
});

test('a wrong snapshot is not uploaded, and does not displace a good one', async () => {
  const world = await setUp();
  world.isOutvoted = true;
  await expect(world.schedule.takeNow()).rejects.toThrow('outvoted');
  expect([await world.poll(), world.uploads]).toEqual([['old', 'new'], []]);
});

test('a requested snapshot is refused on an unhealthy member', async () => {
  const { own, schedule } = await setUp();
  own.healthy = false;
  await expect(schedule.takeNow()).rejects.toMatchObject({ kind: 'refused' });
});

test('the first snapshot after a restore ignores the restored lock, and keeps the earlier snapshots', async () => {
  const { node, locks, schedule, poll } = await setUp();
  const { cluster } = node.spec;
  createFile(
    join(node.host.paths.stateDir, 'snapshot-history.json'),
    JSON.stringify({ id: `${cluster.bootstrapId}/`, discarded: [] }),
  );
  locks.set(lockKey, 'etcd1');
  schedule.onSpec(node.spec);
  node.changeSpec({ cluster: { ...cluster, bootstrapId: 'restored', previous: [cluster] } });
  schedule.onSpec(node.spec);
  expect(await poll()).toEqual(['old', 'new']);
});

test('an interrupted test is not a failure, and is repeated once the postponement has expired', async () => {
  const { node, snapshots, routine, schedule, uploads, poll } = await setUp();
  snapshots.takeScheduled = async () => {
    routine.postpone(30_000);
    throw new TestInterruptedError(node.addSnapshot({ name: 'new.snapshot.db', verified: null }));
  };
  snapshots.testScheduled = async (snapshot) =>
    (await snapshots.store()).markVerified(snapshot, testedContent, snapshot.at);
  await poll();
  expect([await poll(), uploads, (await schedule.view())?.last]).toEqual([['old', 'new'], [], null]);
  node.nowMs += 30_000;
  expect([await poll(), uploads]).toEqual([['new'], ['new.snapshot.db']]);
});

test.each([
  ['is repeated', false, 2],
  ['is not repeated after a restore', true, 1],
])('an interrupted test replay %s', async (_, isRestored, expected) => {
  const world = await setUp();
  const { node, routine, poll } = world;
  let replays = 0;
  world.onTestReplay = () => {
    replays += 1;
    routine.postpone(1_000);
  };
  await poll();
  routine.postpone(0);
  world.own.healthy = false;
  if (isRestored) node.changeSpec({ cluster: { ...node.spec.cluster, bootstrapId: 'restored' } });
  await poll();
  expect(replays).toBe(expected);
});

test("a postponement does not interrupt an operator's snapshot", async () => {
  const { routine, schedule, uploads } = await setUp();
  routine.postpone(1_000);
  await schedule.takeNow();
  expect(uploads).toEqual(['new.snapshot.db']);
});

test('a snapshot during which the directory changes is neither a failure nor a backup', async () => {
  const world = await setUp();
  const { node } = world;
  world.snapshots.takeScheduled = async () => {
    node.changeSpec({ snapshots: { ...node.spec.snapshots, dir: node.host.paths.snapshotsDir } });
    return node.addSnapshot({ name: 'new.snapshot.db' });
  };
  expect(await world.poll()).toEqual(['old', 'new']);
  expect([world.uploads, (await world.schedule.view())?.last]).toEqual([[], null]);
});

test('a lower keep prunes at once, without a new snapshot', async () => {
  const { node, own, poll } = await setUp();
  own.healthy = false;
  node.addSnapshot({ name: 'second.snapshot.db' });
  const policy = node.spec.snapshots!;
  node.changeSpec({ snapshots: { ...policy, keep: 2 } });
  expect(await poll()).toEqual(['old', 'second']);
  node.changeSpec({ snapshots: policy });
  expect(await poll()).toEqual(['second']);
});
