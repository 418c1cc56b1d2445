import { existsSync } from 'node:fs';
import { EtcdError } from '@etcd-agent/etcd';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { fakeGate } from '../../member/testing/fake-gate.js';
import { MaintenanceState } from '../observe/maintenance-state.js';
import * as offlineRules from '../plan/maintenance/offline-defrag.js';
import type { MaintenanceFacts } from '../plan/maintenance-facts.js';
import { observed, peer, testMemberId, unreachablePeer } from '../plan/testdata/observed-states.js';
import { StepFixture } from '../testing/step-fixture.js';
import { transferLeadershipForDefrag } from './execute-maintenance.js';
import type { OfflineDefrag } from './offline-defrag.js';
import type { HealStepContext } from './step-context.js';

it.each([
  ['deadline', { failed: true, setbacks: 1 }],
  ['notLeader', undefined],
] as const)(
  'a failed leadership transfer delays the next defragmentation attempt only if it timed out (error: %s)',
  async (kind, expected) => {
    const error = new EtcdError(kind, 'https://127.0.0.1:2379', 'failed');
    const facts = {
      members: [{ node: 'etcd2', revision: '9', fileBytes: 1 }],
    } as unknown as MaintenanceFacts;
    const act = {
      observed: observed({ maintenance: facts }),
      observation: { endpoints: [{ node: 'etcd2', admin: { moveLeader: () => Promise.reject(error) } }] },
      host: { clock: { monotonicMs: () => 0 } },
      maintenance: new MaintenanceState({} as AgentHost),
      stillFresh: () => {},
    } as unknown as HealStepContext;
    await expect(transferLeadershipForDefrag(act, testMemberId(0))).rejects.toBe(error);
    expect(act.maintenance.lastDefrag).toEqual(expected && expect.objectContaining(expected));
  },
);

const largeBytes = 1024 ** 3;

/** A node whose steps finish in the foreground. */
function nodeWith(fileBytes = 50_000, nearBytes = largeBytes): StepFixture {
  const node = new StepFixture();
  const members = [0, 1, 2].map((at) => ({
    id: testMemberId(at),
    node: `etcd${at}`,
    version: '3.5.30',
    revision: '9',
    fileBytes,
  }));
  const facts = { members, nearBytes, lastDefrag: { setbacks: 1 }, lastPeerDefrags: {} };
  node.facts = { maintenance: facts as unknown as MaintenanceFacts };
  node.blockingSleepMs = 0;
  node.host.database.beforeOnline = async () => {};
  node.host.database.afterOnline = async () => {};
  return node;
}

function withUnattendedPeer(node: StepFixture): StepFixture {
  node.etcd.alarms = [{ type: 'NOSPACE', memberId: testMemberId(1) }];
  node.facts = { ...node.facts, peers: [unreachablePeer(0), unreachablePeer(1)] };
  return node;
}

function offlineFor(node: StepFixture, readiness: object = { tool: 'etcdutl' }) {
  const begin = async () => {
    node.service = 'inactive';
    return { done: Promise.resolve(1) };
  };
  return { offline: { readiness: async () => readiness, begin } as unknown as OfflineDefrag };
}

describe.each([
  [{ kind: 'compact', revision: '5' }, { compactedAt: '5' }],
  [{ kind: 'defragment' }, { defragmented: [2] }],
  [{ kind: 'defragment', peer: 'etcd1' }, { defragmented: [1] }],
  [{ kind: 'handOver', peer: 'etcd0', to: testMemberId(1) }, { leader: testMemberId(1) }],
] as const)('step %j', (step, result) => {
  it('runs only with a fresh observation and no repair in progress', async () => {
    const node = withUnattendedPeer(nodeWith());
    await node.beginRepair();
    await expect(node.run(step)).rejects.toThrow('not ready');
    await node.host.heal.closeJournal();
    node.isStale = true;
    await node.run(step).catch(() => {});
    expect(node.etcd).not.toMatchObject(result);
    node.isStale = false;
    await node.run(step);
    expect(node.etcd).toMatchObject(result);
    expect(node.maintenance.running).toBeUndefined();
  });
});

it.each([
  ['compacted', false],
  ['deadline', true],
] as const)('a compaction that returns %s counts as failed: %s', async (kind, failed) => {
  const node = nodeWith();
  node.etcd.failOn('compact', kind);
  await node.run({ kind: 'compact', revision: '5' });
  expect(node.maintenance.lastCompaction).toMatchObject({ revision: '5', failed });
});

it('an online defragmentation is visible to the peers and to the next agent process while it runs', async () => {
  const node = nodeWith();
  const visible = () => [node.maintenance.published(), existsSync(node.paths.defragmenting)];
  let during: unknown;
  node.etcd.beforeRequest = () => {
    during ??= visible();
  };
  await node.run({ kind: 'defragment' });
  expect(during).toEqual(['defragmenting', true]);
  expect(visible()).toEqual([undefined, false]);
  expect(node.maintenance.lastDefrag).toMatchObject({ failed: false, setbacks: 0 });
});

it.each([
  ['beforeOnline', []],
  ['afterOnline', [2]],
] as const)('an online defragmentation fails and backs off if %s fails', async (method, defragmented) => {
  const node = nodeWith();
  node.host.database[method] = () => Promise.reject(new Error('I/O error'));
  await node.run({ kind: 'defragment' });
  expect(node.etcd.defragmented).toEqual(defragmented);
  expect(node.maintenance.lastDefrag).toMatchObject({ failed: true, setbacks: 2 });
  expect(existsSync(node.paths.defragmenting)).toBe(false);
});

it('a defragmentation that leaves the file near the quota backs off', async () => {
  const node = nodeWith(50_000, 20_480);
  await node.run({ kind: 'defragment' });
  expect(node.maintenance.lastDefrag).toMatchObject({ failed: false, setbacks: 2 });
});

it('a member with a large database is stopped for its defragmentation', async () => {
  const node = nodeWith(largeBytes);
  await node.run({ kind: 'defragment' }, offlineFor(node));
  expect([node.service, node.etcd.defragmented]).toEqual(['inactive', []]);
});

it.each([
  ['its database is small', 50_000, {}, undefined],
  [
    'another member is about to stop',
    largeBytes,
    { peers: [peer(0), peer(1, { intent: 'repairing' })] },
    undefined,
  ],
  ['it might not start again', largeBytes, {}, { blocker: 'pending changes' }],
])('a member is defragmented online if %s', async (_, fileBytes, facts, readiness) => {
  const node = nodeWith(fileBytes);
  node.facts = { ...node.facts, ...facts };
  await node.run({ kind: 'defragment' }, offlineFor(node, readiness));
  expect([node.service, node.etcd.defragmented]).toEqual(['active', [2]]);
});

it('the local leader hands over its leadership before its defragmentation', async () => {
  const node = nodeWith();
  node.etcd.leader = testMemberId(2);
  await node.run({ kind: 'handOver', to: testMemberId(1) });
  expect(node.etcd.leader).toBe(testMemberId(1));
});

it("defragmenting a peer's large database never stops the local member", async () => {
  const node = withUnattendedPeer(nodeWith(largeBytes));
  const quorum = vi.spyOn(offlineRules, 'quorumBlocker').mockReturnValue(undefined);
  onTestFinished(() => quorum.mockRestore());
  await node.run({ kind: 'defragment', peer: 'etcd1' }, offlineFor(node));
  expect([node.service, node.etcd.defragmented]).toEqual(['active', [1]]);
});

it("a peer's damaged database is not defragmented either", async () => {
  const node = withUnattendedPeer(nodeWith());
  await node.run({ kind: 'defragment', peer: 'etcd1' }, { gate: fakeGate(() => 'damaged') });
  expect(node.etcd.defragmented).toEqual([]);
});

it('a slow check postpones the defragmentation, and its permit is used once, soon, and for that member', async () => {
  const node = withUnattendedPeer(nodeWith());
  const gate = fakeGate(() => {
    node.nowMs += 2_000;
    return undefined;
  });
  const defragment = (target = {}) => node.run({ kind: 'defragment', ...target }, { gate });
  await defragment({ peer: 'etcd1' });
  await defragment();
  node.nowMs += 5 * 60_000;
  await defragment();
  expect([node.etcd.defragmented, node.maintenance.lastDefrag]).toEqual([[], undefined]);
  await defragment();
  await defragment();
  expect(node.etcd.defragmented).toEqual([2]);
});
