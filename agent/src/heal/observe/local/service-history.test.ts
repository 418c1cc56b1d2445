import type { ServiceExit } from '@etcd-agent/platform';
import { expect, it } from 'vitest';
import { FakeNode } from '../../../member/testing/fake-node.js';
import { activeConditions } from '../../plan/conditions.js';
import { planHeal } from '../../plan/plan-heal.js';
import { etcdCrashesRule } from '../../plan/repair/local-member-rules.js';
import { observed, testMemberId } from '../../plan/testdata/observed-states.js';
import { deriveLocalEtcd } from '../derive-state.js';
import { recentCrashMs, ServiceHistory } from './service-history.js';

it("a new process or member inherits neither its predecessor's uptime nor its responses", async () => {
  const { host, spec } = new FakeNode();
  const history = new ServiceHistory(host);
  history.noteResponse(observed().own, await history.observe({ kind: 'active', pid: 1 }, spec, 0));
  expect(await history.observe({ kind: 'active', pid: 1 }, spec, 500)).toMatchObject({
    upMs: 500,
    hasServed: true,
    hasResponded: true,
  });
  const next = await history.observe({ kind: 'active', pid: 2 }, { ...spec, memberId: testMemberId(7) }, 600);
  expect(next).toMatchObject({ upMs: 0, hasServed: false, hasResponded: false });
  history.noteResponse({ kind: 'silent', why: '' }, next);
  expect(history.servingPid).toBe(1);
});

it('a start counts as failed until etcd responds after a minute of uptime', async () => {
  const { host, spec } = new FakeNode();
  const history = new ServiceHistory(host);
  history.noteStart();
  const counts: number[] = [];
  for (const atMs of [0, 60_000, 60_001, 60_002]) {
    const service = await history.observe({ kind: 'active', pid: 1 }, spec, atMs);
    history.noteResponse(observed().own, service);
    counts.push(service.failedStarts);
  }
  expect(counts).toEqual([1, 1, 1, 0]);
});

it('successful restarts in quick succession do not lengthen the backoff', async () => {
  const { host, spec } = new FakeNode();
  const history = new ServiceHistory(host);
  for (const pid of [1, 2, 3]) {
    history.noteStart();
    history.noteResponse(observed().own, await history.observe({ kind: 'active', pid }, spec, 0));
  }
  expect((await history.observe({ kind: 'active', pid: 3 }, spec, 0)).failedStarts).toBe(1);
});

it('a stop that has to kill etcd does not count as a second crash', async () => {
  const { host, spec } = new FakeNode();
  const history = new ServiceHistory(host);
  await history.observe({ kind: 'active', pid: 1 }, spec, 0);
  await history.observe({ kind: 'active', pid: 2, exitsInARow: 1 }, spec, 1);
  await history.observe({ kind: 'deactivating', pid: 2 }, spec, 2);
  await history.observe({ kind: 'activating', exitsInARow: 1 }, spec, 3);
  expect(history.exitsAndCrashes().crashes.recent).toBe(1);
});

it("the agent's restart of a hung etcd is not a crash, but the next exit is", async () => {
  const { host, spec } = new FakeNode();
  const history = new ServiceHistory(host);
  await history.observe({ kind: 'active', pid: 1 }, spec, 0);
  history.noteRestart();
  await history.observe({ kind: 'active', pid: 2, exitsInARow: 1 }, spec, 1);
  expect(history.exitsAndCrashes().crashes.recent).toBe(0);
  await history.observe({ kind: 'active', pid: 3, exitsInARow: 2 }, spec, 2);
  expect(history.exitsAndCrashes().crashes.recent).toBe(1);
});

it('a start is shared only from the request until that process is active', async () => {
  const { host, spec } = new FakeNode('systemd');
  const history = new ServiceHistory(host);
  const shared: unknown[] = [];
  for (const state of [
    { kind: 'conditionFailed', why: '', isRequested: true },
    { kind: 'activating', pid: 1 },
    { kind: 'active', pid: 1 },
    { kind: 'conditionFailed', why: '' },
    { kind: 'activating', pid: 2 },
  ] as const)
    shared.push((await history.observe(state, spec, 0)).isStartShared);
  expect(shared).toEqual([undefined, true, undefined, undefined, undefined]);
});

it.each([
  ['kube', true],
  ['etcd', false],
  ['', false],
])("the evidence of a crash names etcd's user %j: %s", async (etcdUser, isNamed) => {
  const { host, spec } = new FakeNode();
  const history = new ServiceHistory({ ...host, config: { ...host.config, etcdUser } });
  const service = await history.observe({ kind: 'activating' }, spec, 0);
  const crashes = { ...observed().crashes, inARow: 9 };
  const outcome = etcdCrashesRule(observed({ service, crashes, own: { kind: 'silent', why: '' } }));
  expect(JSON.stringify(outcome)).toContain('etcd exited 9 times');
  expect(JSON.stringify(outcome).includes(`"etcdUser":"${etcdUser}"`)).toBe(isNamed);
});

it('an OOM kill is current until etcd serves or exits otherwise, and is reported for ten minutes', async () => {
  const node = new FakeNode();
  const { host, spec } = node;
  const exits: ServiceExit[] = [];
  const history = new ServiceHistory({ ...host, services: { ...host.services, exits: async () => exits } });
  const exit = (kind: ServiceExit['kind']) => {
    node.nowMs += 1_000;
    exits.push({ atMs: host.clock.now().getTime(), kind, status: '' });
    return history.observe({ kind: 'activating' }, spec, node.nowMs);
  };
  const expectFlags = (was: true | undefined, is: true | undefined) => {
    const { wasOutOfMemory, isOutOfMemory } = history.exitsAndCrashes().crashes;
    expect([wasOutOfMemory, isOutOfMemory]).toEqual([was, is]);
  };
  await exit('signalled');
  expectFlags(undefined, undefined);
  await exit('outOfMemory');
  expectFlags(true, true);
  await exit('exited');
  expectFlags(true, undefined);
  history.noteResponse(observed().own, await exit('outOfMemory'));
  expectFlags(true, undefined);
  await exit('outOfMemory');
  expectFlags(true, true);
  node.nowMs += recentCrashMs;
  expectFlags(undefined, undefined);
});

it("the unit's start checks are reported as such if they are slow, and never as a hung etcd", async () => {
  const { host, spec } = new FakeNode();
  const history = new ServiceHistory(host);
  const planAt = async (atMs: number) => {
    const service = await history.observe({ kind: 'activating' }, spec, atMs);
    const own = deriveLocalEtcd(spec, { light: false, endpoints: [], peers: [] }, service);
    const state = observed({ service, own });
    const durations = Object.fromEntries(activeConditions(state).map((name) => [name, atMs]));
    return planHeal({ ...state, durations });
  };
  expect(await planAt(0)).toMatchObject({ decision: undefined, waiting: [] });
  expect(await planAt(1_000)).toMatchObject({ decision: undefined, waiting: [] });
  const reason = 'etcd has not started yet: its unit has been checking the database and the WAL for 64 s';
  expect(await planAt(64_000)).toMatchObject({
    decision: undefined,
    waiting: [{ rule: 'startEtcd', reason, evidence: { check: 'unit' } }],
  });
});
