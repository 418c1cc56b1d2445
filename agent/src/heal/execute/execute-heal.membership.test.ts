/** Tests the healing steps that change the cluster or finish a repair. */

import { existsSync, mkdirSync } from 'node:fs';
import type { Alarm } from '@etcd-agent/etcd';
import { beforeEach, describe, expect, it } from 'vitest';
import { member, testMemberId } from '../plan/testdata/observed-states.js';
import { StepFixture } from '../testing/step-fixture.js';

const oldId = testMemberId(2);
const newId = testMemberId(7);
let node: StepFixture;
beforeEach(async () => {
  node = new StepFixture();
  await node.beginRepair();
});
const journal = () => node.host.heal.journal();
const requestReplacement = () =>
  node.host.heal.change((state) => ({
    ...state,
    order: { by: 'ann', at: node.host.clock.now().toISOString() },
  }));

describe.each([
  { kind: 'removeMember', id: oldId },
  { kind: 'addMember', role: 'learner' },
  { kind: 'promote', id: newId },
] as const)('$kind leaves the member list unchanged', (step) => {
  it('if the journal cannot be written', async () => {
    const { members } = node.etcd;
    node.failOn(node.paths.repair);
    await expect(node.run(step)).rejects.toThrow('injected');
    expect(node.etcd.members).toBe(members);
  });

  it('if the observation becomes stale while the first voter refuses', async () => {
    const { members } = node.etcd;
    node.etcd.failOn(
      ({ removeMember: 'memberRemove', addMember: 'memberAdd', promote: 'memberPromote' } as const)[
        step.kind
      ],
      'unhealthyCluster',
      [0],
    );
    const refuse = node.etcd.beforeRequest;
    node.etcd.beforeRequest = (...request) => {
      node.isStale = true;
      refuse(...request);
    };
    await expect(node.run(step)).rejects.toThrow('stale');
    expect(node.etcd.members).toBe(members);
  });
});

it.each(['removeMember', 'takeBack', 'removeOrphan'] as const)(
  '%s removes the named member through another voter',
  async (kind) => {
    node.etcd.failOn('memberRemove', 'deadline', [0]);
    await node.run({ kind, id: testMemberId(0) });
    expect(node.etcd.members).toEqual([member(1), member(2)]);
  },
);

it('a member is not removed after the repair was abandoned', async () => {
  await node.run({ kind: 'abandonRepair' });
  await expect(node.run({ kind: 'removeMember', id: oldId })).rejects.toThrow('no repair');
  expect(node.etcd.members).toHaveLength(3);
});

it('a new repair records the member and directory to replace, and consumes the request', async () => {
  await requestReplacement();
  await node.run({ kind: 'beginRepair', oldId: testMemberId(5) });
  const { bootstrapId, clusterId } = node.spec.cluster;
  expect(await journal()).toMatchObject({
    bootstrapId,
    clusterId,
    oldId: testMemberId(5),
    condemned: { path: node.dataDir, dev: 1, ino: 2 },
    joining: false,
    attempts: 0,
  });
  expect((await node.host.heal.read()).order).toBeUndefined();
});

it('a leader that is being repaired transfers its leadership', async () => {
  node.etcd.leader = oldId;
  await node.run({ kind: 'moveLeader', to: testMemberId(1) });
  expect(node.etcd.leader).toBe(testMemberId(1));
});

it.each([
  { kind: 'addMember', role: 'learner' },
  { kind: 'adoptEntry', id: newId },
] as const)('$kind records a member that has not started yet', async (step) => {
  await node.beginRepair({ joining: true });
  await node.run(step);
  expect(await journal()).toMatchObject({ stage: 'added', newId, joining: false });
});

it('an added learner becomes a voter only through a promotion, which needs no journal', async () => {
  await node.run({ kind: 'addMember', role: 'learner' });
  await node.run({ kind: 'writeRow', id: newId });
  expect(node.etcd.members[3]).toMatchObject({ role: 'learner', peerURLs: member(2).peerURLs });
  await node.host.heal.closeJournal();
  await node.run({ kind: 'promote', id: newId });
  expect(node.etcd.members[3]?.role).toBe('voter');
});

it("rewriting a voter's record keeps its peer URLs", async () => {
  const before = node.etcd.members[1];
  await node.run({ kind: 'writeRow', id: testMemberId(1) });
  expect(node.etcd.members[1]).not.toBe(before);
  expect(node.etcd.members[1]).toEqual(before);
});

it.each(['takeBack', 'forgetEntry'] as const)(
  '%s counts the attempt and marks its data as used',
  async (kind) => {
    await node.beginRepair({ newId, attempts: 1 });
    await node.run({ kind, id: newId });
    expect(await journal()).toMatchObject({ stage: 'adding', joining: true, attempts: 2 });
    expect(await journal()).not.toHaveProperty('newId');
  },
);

it('a new member stays in the journal if its removal fails', async () => {
  await node.beginRepair({ newId });
  node.etcd.failOn('memberRemove', 'deadline');
  await expect(node.run({ kind: 'takeBack', id: newId })).rejects.toThrow('injected');
  expect(await journal()).toMatchObject({ newId });
});

it('only the planned alarms are disarmed, and a test write must succeed afterward', async () => {
  const full: Alarm = { type: 'NOSPACE', memberId: oldId };
  const corrupt: Alarm = { type: 'CORRUPT', memberId: oldId };
  node.etcd.alarms = [full, corrupt];
  node.etcd.failOn('put', 'deadline');
  const step = { kind: 'disarm', alarms: [full] } as const;
  await expect(
    node.run(step, { decision: { rule: 'disarmNoSpace', why: '', evidence: {}, step } }),
  ).rejects.toThrow('injected');
  expect(node.etcd.alarms).toEqual([corrupt]);
  expect(node.maintenance.lastDisarmMs).toBe(0);
});

it('an adopted member ID is stored, and its data directory counts as started', async () => {
  node.writeData();
  await node.run({ kind: 'adoptMember', id: newId });
  expect((await node.host.heal.read()).member?.memberId).toBe(newId);
  expect((await node.host.store.dataDirRecord())?.stage).toBe('begun');
});

describe('finishing a repair', () => {
  const finish = { kind: 'finishRepair', id: newId } as const;

  it('stores the new ID, records each repair once and drops a pending request', async () => {
    await requestReplacement();
    for (const id of [testMemberId(6), newId, newId]) {
      await node.beginRepair();
      await node.run({ ...finish, id });
    }
    const { member: stored, history, order } = await node.host.heal.read();
    expect(stored).toEqual({ bootstrapId: node.spec.cluster.bootstrapId, memberId: newId });
    expect(history).toMatchObject([
      { newMemberId: testMemberId(6) },
      { newMemberId: newId, oldMemberId: oldId },
    ]);
    expect(order).toBeUndefined();
    expect(await journal()).toBeUndefined();
  });

  it.each([
    ['the new member rejects a write', () => node.etcd.failOn('put', 'deadline', [2])],
    ['the new ID cannot be stored', () => node.failOn(node.paths.healing)],
  ])('keeps the journal if %s', async (_, arrange) => {
    arrange();
    await expect(node.run(finish)).rejects.toThrow('injected');
    expect(await journal()).toBeDefined();
    expect((await node.host.heal.read()).history).toEqual([]);
  });
});

it('an expired quarantine is deleted once a later repair has finished', async () => {
  const paths = [`${node.root}/first`, `${node.root}/second`];
  for (const [at, path] of paths.entries()) {
    mkdirSync(`${path}/member`, { recursive: true });
    node.nowMs += node.spec.healing.quarantineMs + 1;
    await node.beginRepair({ quarantines: [path] });
    await node.run({ kind: 'finishRepair', id: testMemberId(6 + at) });
  }
  expect(paths.map(existsSync)).toEqual([false, true]);
});
