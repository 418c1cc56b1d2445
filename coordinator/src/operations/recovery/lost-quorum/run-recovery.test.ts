import { type KeptCopy, restoreReserveBytes } from '@etcd-agent/protocol';
import { beforeEach, describe, expect, it } from 'vitest';
import { readPendingSurvivors, readRecoveryGrade } from '../../../store/state/recovery-files.js';
import { install, rollBack } from '../from-snapshot/testing/restores.js';
import { type FakeCluster, interruption, onEveryNode } from '../testing/fake-cluster.js';
import type { FakeNode } from '../testing/fake-node.js';
import { originalClusterId } from '../testing/test-state.js';
import { addArchive, clusterWithoutQuorum, recovery } from './testing/lost-quorum.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await clusterWithoutQuorum();
});

const dataOf = (content: string) => ({ clusterId: originalClusterId, content });

it("starts every node on the reviewed snapshot at a higher revision, and keeps the survivor's data", async () => {
  const { execute } = await fake.plan(recovery(fake));
  fake.nodes[0].fail('snapshot.ofDatabase');
  const { operation } = await execute();
  expect(operation.kind).toBe('recover');
  expect(fake.running).toEqual(onEveryNode('etcd0 data'));
  expect(fake.quarantined).toEqual(['etcd0 data']);
  expect(fake.nodes[1].revision).toBe(1_000_000_090);
  expect(await readPendingSurvivors(fake.cluster.state, operation.id)).toMatchObject([
    { snapshot: { bytes: 10 } },
  ]);
});

it.each<[string, (survivor: FakeNode) => unknown]>([
  ['its log has grown', ({ log }) => log.committed++],
  ['its log ends in a later term', ({ log }) => log.term++],
  ['a copy was deleted', () => fake.nodes[2].snapshots.clear()],
])('saves the survivor again if %s since the plan', async (_, change) => {
  const { execute } = await fake.plan(recovery(fake));
  change(fake.nodes[0]);
  fake.nodes[0].data = dataOf('newer data');
  await execute();
  expect(fake.running).toEqual(onEveryNode('newer data'));
});

it.each([
  [
    'quorum returns at the last moment',
    { data: dataOf('etcd1 data'), isRunning: true },
    'changed after the plan',
  ],
  [
    'a disk has no space for the snapshot',
    { freeBytes: restoreReserveBytes + 9 },
    'cannot start the recovery; no data was moved',
  ],
])('moves no data if %s', async (_, change, message) => {
  const { execute } = await fake.plan(recovery(fake));
  fake.nodes[1].before['operation.look'] = () => Object.assign(fake.nodes[1], change);
  await expect(execute()).rejects.toThrow(message);
  expect(fake.quarantined).toEqual([]);
  expect((await fake.record()).clusterId).toBe(originalClusterId);
});

it("has the hosts keep the restored snapshot and the survivor's before the operation is recorded", async () => {
  const kept: unknown[] = [];
  fake.nodes[0].handlers['work.keep'] = async ({ copies }: { copies: readonly KeptCopy[] }) => {
    kept.push([(await fake.record()).underWay?.kind, ...copies.map(({ reason }) => reason)]);
    return {};
  };
  const { record } = await fake.run(recovery(fake));
  expect(kept).toEqual([
    [undefined, 'operation', 'operation'],
    ['restore', 'survivor', 'operation'],
  ]);
  expect(await fake.record()).toEqual(record);
});

it("has the host keep a survivor's snapshot under each cluster that a later restore and its undo create", async () => {
  const { operation } = await fake.run(recovery(fake));
  const keptFor: string[] = [];
  fake.nodes[0].handlers['work.keep'] = async (list: { operation: string; copies: readonly KeptCopy[] }) => {
    keptFor.push(list.copies.some(({ reason }) => reason === 'survivor') ? list.operation : 'released');
    return {};
  };
  const restored = (await install(fake)).record.bootstrapId;
  await rollBack(fake);
  expect(keptFor).toEqual([operation.id, restored, restored, operation.id]);
});

describe('a salvage', () => {
  beforeEach(() => {
    fake.nodes[0].isRunning = false;
    addArchive(fake.nodes[1], 120);
  });

  it('is repeated if a copy was deleted, and is recorded as the source', async () => {
    const { execute } = await fake.plan(recovery(fake));
    fake.nodes[2].snapshots.clear();
    const { operation } = await execute();
    expect(fake.running).toEqual(onEveryNode('salvage to 120'));
    expect(fake.nodes[0].snapshotContents).toContain('etcd0 data and log');
    expect(await readRecoveryGrade(fake.cluster.state, operation.id)).toMatchObject({ source: 'salvage' });
  });

  it('is refused if a log grows during the prompt', async () => {
    const change = recovery(fake);
    await fake.plan(change);
    fake.nodes[0].log.committed = 130;
    await expect(fake.plan(change)).rejects.toThrow('changed after the plan');
  });
});

describe('the snapshot of another survivor', () => {
  const neededBytes = 2 * (restoreReserveBytes + 'etcd0 data'.length);
  beforeEach(() => {
    fake.nodes[1].data = dataOf('etcd1 data');
    fake.nodes[1].damage = { kind: 'startsFail', reason: 'a hole in the WAL' };
  });

  it.each<[string, (node: FakeNode) => unknown, string]>([
    ['is saved if it fits', (node) => Object.assign(node, { freeBytes: neededBytes }), 'snapshot'],
    [
      'is skipped if the restore needs the space',
      (node) => Object.assign(node, { freeBytes: neededBytes - 1 }),
      'problem',
    ],
    ['is skipped if it fails', (node) => node.fail('snapshot.ofWal'), 'problem'],
  ])('%s', async (_, arrange, field) => {
    arrange(fake.nodes[1]);
    const { operation } = await fake.run(recovery(fake));
    expect(await readPendingSurvivors(fake.cluster.state, operation.id)).toMatchObject([
      { node: 'etcd0' },
      { node: 'etcd1', [field]: expect.anything() },
    ]);
  });

  it('stops the recovery if it is interrupted', async () => {
    // The first listing checks the reviewed copy, and the second one the disk space.
    fake.nodes[1].before['snapshot.available'] = () => fake.nodes[1].fail('snapshot.available', interruption);
    await expect(fake.run(recovery(fake))).rejects.toBe(interruption);
    expect(fake.quarantined).toEqual([]);
  });
});

it('moves no data if the snapshot fails both before and after the confirmation', async () => {
  fake.nodes[0].fail('snapshot.ofDatabase');
  await expect(fake.run(recovery(fake))).rejects.toThrow('snapshot.ofDatabase failed');
  expect(fake.quarantined).toEqual([]);
});

it('waits for the lost quorum once, and once more after a prompt', async () => {
  fake.addPatroni();
  const change = recovery(fake);
  await fake.plan(change);
  expect(fake.timeouts).toBe(1);
  await fake.run(change);
  expect(fake.timeouts).toBe(2);
});

it('moves no data if etcd on an excluded host restores the quorum at the last moment', async () => {
  fake.nodes[2].powerOff();
  const { execute } = await fake.plan(recovery(fake, { giveUp: ['etcd2'] }));
  Object.assign(fake.nodes[2], { data: dataOf('etcd2 data'), isRunning: true });
  await expect(execute()).rejects.toThrow('changed after the plan');
  expect(fake.quarantined).toEqual([]);
});
