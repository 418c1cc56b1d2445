import { expect, test } from 'vitest';
import {
  type FakeDisk,
  memberIdOf,
  reachableNode,
  recoveryInputs,
  unreachableNode,
} from '../testing/reports.js';
import { describeDataLoss } from './data-loss.js';
import type { ObservedNode } from './inputs.js';
import { planQuorumRecovery, type QuorumRecoveryPlan } from './plan-recover.js';
import { needsSurvey } from './plan-source.js';
import { gradeRecovery } from './recovery-grade.js';
import { requireRecoveryPlanUnchanged, requireRecoveryReport } from './refuse-recovery.js';
import { logCatchUpMethod, rankSurvivors, readableWalEnds } from './survivors.js';

const stopped = { etcd: 'stopped' } as const;
const foreign = { clusterId: 'ffffffffffffffff' };
const unreadable = { end: { kind: 'unreadable' } };
const rank = (...nodes: ObservedNode[]) => rankSurvivors(recoveryInputs(nodes));
const planOf = (...nodes: ObservedNode[]) => planQuorumRecovery(recoveryInputs(nodes)) as QuorumRecoveryPlan;

/** One of five voters. Each field of `changes` is merged into that part of its report. */
function node(at: number, disk: FakeDisk | 'wiped', changes: Record<string, object> = {}): ObservedNode {
  const found = reachableNode(at, 5, disk);
  if (found.kind !== 'reported') expect.unreachable();
  for (const [part, change] of Object.entries(changes))
    Object.assign(Reflect.get(found.report, part), change);
  return found;
}

function memberList(...roles: string[]): { members: object[] } {
  return { members: roles.map((role, at) => ({ id: memberIdOf(at), role })) };
}

test.each([
  ["another cluster's etcd", node(1, {}, { etcd: foreign })],
  ["another cluster's WAL", node(1, stopped, { data: foreign })],
  ['an unreadable WAL', node(1, stopped, { data: unreadable })],
  ['an unreadable database', node(1, stopped, { data: { database: { kind: 'notRead' } } })],
  ["a removed member's longer log", node(7, { committed: 90, more: 50 })],
])('a node with %s is no survivor', (_, other) => {
  expect(rank(node(0, {}), other)).toMatchObject([{ node: 'etcd0' }]);
});

test("only this cluster's readable WALs show how far its log reached", () => {
  const nodes = [node(0, {}, { data: foreign }), node(1, {}, { data: unreadable }), unreachableNode(2)];
  expect(readableWalEnds(recoveryInputs(nodes))).toEqual([]);
});

test('a running member keeps the entries that it has applied, even if its WAL lacks them', () => {
  for (const data of [{}, { kind: 'none' }])
    expect(rank(node(0, {}, { data, etcd: { appliedIndex: '120' } }))).toMatchObject([{ keptIndex: '120' }]);
});

test("a fully committed log of a later term beats a deposed leader's longer one", () => {
  expect(rank(node(0, { committed: 90, more: 30 }), node(1, { term: 3 }))[0]?.node).toBe('etcd1');
});

test.each([
  ['has applied its whole log', 'none', node(0, {})],
  ['has uncommitted entries', 'replay', node(0, { more: 1 }, { etcd: memberList('voter', 'learner') })],
  ['is a learner', 'none', node(1, { more: 1 }, { etcd: memberList('voter', 'learner') })],
  ['stopped before it saved its database', 'replay', node(0, stopped)],
  ['stopped as a learner', 'ownEtcd', node(0, { ...stopped, isLearner: true })],
])('if a survivor %s, its catch-up method is %s', (_, method, survivor) => {
  expect(rank(survivor).map(logCatchUpMethod)).toEqual([method]);
});

test("neither a learner nor another member's position causes a needless recovery", () => {
  const etcd = memberList('voter', 'voter', 'voter', 'learner');
  expect(planOf(node(0, { remembers: { 2: 500 } }, { etcd }), node(1, {}, { etcd })).kind).toBe('start');
  const data = {
    database: { ...etcd, kind: 'read', revision: '1', consistentIndex: '1', membersFrom: 'log' },
  };
  expect(planOf(node(0, stopped, { data }), node(1, stopped, { data })).kind).toBe('start');
  expect(planOf(node(0, {}, { etcd }), node(3, {}, { etcd })).kind).toBe('recover');
});

test('the member with the highest commit index defines the quorum, even if it cannot start', () => {
  const shrunk = node(2, { committed: 110 }, { etcd: memberList('voter', 'voter', 'voter') });
  const failing = { ...shrunk, damage: { kind: 'startsFail', reason: '' } } as const;
  expect(planOf(node(0, {}), node(1, {}), failing).kind).toBe('start');
});

test.each<[string, ObservedNode[]]>([
  ['the survivor is stopped', [node(0, stopped)]],
  ['an agent saw later entries', [node(0, { remembers: { 1: 101 } })]],
  ['another node has unusable data', [node(0, {}), node(1, stopped, { data: unreadable })]],
  ['another node has quarantined data', [node(0, {}), node(1, 'wiped', { quarantines: [{}] })]],
  [
    'another member cannot start',
    [node(0, {}), { ...node(1, stopped), damage: { kind: 'startsFail', reason: '' } } as ObservedNode],
  ],
])('the hosts are surveyed for more data if %s', (_, nodes) => {
  expect(needsSurvey(recoveryInputs(nodes), false)).toBe(true);
});

test('the plan states the greatest known loss, and takes no recovery point from a previous member', () => {
  const disk = { more: 3, isLearner: true, servedIndex: 90, remembers: { 1: 110, 2: 130 } };
  const plan = planOf(node(0, disk, { served: { memberId: memberIdOf(9) } }));
  const losses = describeDataLoss(plan.chosen);
  expect(losses.join(' ')).toMatch(/point is unknown.*At least 30 entries.*3 entries .* discarded/);
  expect(gradeRecovery(plan).caveats).toEqual(losses);
});

test('a survivor that etcd rejects is incomplete', () => {
  const failing = { ...node(0, stopped), damage: { kind: 'startsFail', reason: '' } } as const;
  expect(gradeRecovery(planOf(node(0, stopped))).grade).toBe('noDamageFound');
  expect(gradeRecovery(planOf(failing))).toMatchObject({
    grade: 'incomplete',
    caveats: [expect.any(String), expect.stringContaining('after 100 are lost')],
  });
});

test('a recovery that omits keys of the v2 API is incomplete, and says where they are', () => {
  const plan = planOf(node(0, stopped));
  const caveats = expect.arrayContaining([expect.stringContaining('keys of the v2 API stay only')]);
  expect(gradeRecovery(plan, { hasV2Keys: true })).toMatchObject({
    grade: 'incomplete',
    isDegraded: true,
    caveats,
  });
  expect(gradeRecovery(plan, { hasV2Keys: null })).toMatchObject({ isDegraded: false, caveats });
});

test('a cluster that has a quorum is not recovered', () => {
  expect(() => requireRecoveryReport('prod', planOf(node(0, { healthy: true })))).toThrow(
    'still has a quorum',
  );
});

test("a confirmed plan follows its survivor's log, but is refused if another gets ahead or the quorum returns", () => {
  const nodes = [node(0, {}), node(1, stopped)];
  const confirm = (first: FakeDisk, second: FakeDisk, from?: string) =>
    requireRecoveryPlanUnchanged(
      planOf(...nodes),
      recoveryInputs(nodes),
      recoveryInputs([node(0, first), node(1, second)], { from }),
    );
  expect(confirm({ more: 1 }, {})).toMatchObject({ chosen: { survivor: { keptIndex: '101' } } });
  expect(confirm({}, { more: 1 }, 'etcd0')).toMatchObject({ chosen: { survivor: { node: 'etcd0' } } });
  expect(() => confirm({}, { more: 1 })).toThrow('changed');
  expect(() => confirm({ healthy: true }, {})).toThrow('changed');
});
