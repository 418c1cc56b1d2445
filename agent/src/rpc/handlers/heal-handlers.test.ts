import { expect, test } from 'vitest';
import type { ObservedState } from '../../heal/plan/observed-state.js';
import {
  cluster,
  journal,
  observed,
  stoppedState,
  testMemberId,
} from '../../heal/plan/testdata/observed-states.js';
import { fakeAgent, refused, restoreOperation } from '../testing/fake-agent.js';
import { FakeCluster } from '../testing/fake-cluster.js';

const request = { by: 'ann', dryRun: false };
const pause = { by: 'ann', reason: 'maintenance', until: '2999-01-01T00:00:00.000Z' };

function agentObserving(change: Partial<ObservedState> = {}) {
  return fakeAgent({ healer: { assess: async () => ({ observed: observed(change) }) } });
}

test("a replacement request is stored, even if an earlier cluster's repair never finished", async () => {
  const { host, call } = agentObserving();
  await host.heal.saveJournal(journal({ bootstrapId: restoreOperation.id }));
  expect(await call('member.replace', request)).toMatchObject({ accepted: true });
  expect((await host.heal.read()).order).toMatchObject({ by: 'ann' });
});

test.each<[string, Partial<ObservedState>, boolean]>([
  ['it is a dry run', {}, true],
  ['the quorum needs this member', { cluster: cluster([0, 1, 2], [0, 2]) }, false],
  ['healing is paused', { pause }, false],
])('a replacement request is not stored if %s', async (_, change, dryRun) => {
  const { host, call } = agentObserving(change);
  expect(await call('member.replace', { ...request, dryRun })).toMatchObject({ accepted: false });
  expect((await host.heal.read()).order).toBeUndefined();
});

test('a replacement is refused during a repair', async () => {
  const { call } = agentObserving({ journal: journal() });
  await expect(call('member.replace', request)).rejects.toThrow('already in progress');
});

test('a replacement is refused if a repair starts while the request waits for the mutex', async () => {
  const { host, call, mutex } = agentObserving();
  mutex.run = async (act) => {
    await host.heal.saveJournal(journal());
    return act();
  };
  await expect(call('member.replace', request)).rejects.toThrow('already in progress');
  expect((await host.heal.read()).order).toBeUndefined();
});

test.each(['member.remove', 'member.replace'] as const)('%s is refused during a restore', async (method) => {
  const { host, call, spec } = agentObserving();
  await host.store.saveSpec({ ...spec, hold: restoreOperation });
  await expect(call(method, { ...request, memberId: testMemberId(1) })).rejects.toThrow(restoreOperation.id);
});

test('a dry run of a removal only evaluates the guards', async () => {
  const { call } = fakeAgent({ healer: new FakeCluster().healer });
  const result = await call('member.remove', { by: 'ann', dryRun: true, memberId: testMemberId(1) });
  expect(result).toMatchObject({ removed: false, guards: [{ ok: true }] });
});

test('a pause is confirmed only after the running healing step, and resuming keeps the other state', async () => {
  const { host, call, mutex } = fakeAgent();
  await host.heal.read();
  void mutex.run(async () => {
    await new Promise(setImmediate);
    await host.heal.change((state) => ({ ...state, fencedBy: 2 }));
  });
  await call('heal.pause', pause);
  expect(await host.heal.read()).toMatchObject({ pause, fencedBy: 2 });
  await call('heal.resume', request);
  expect(await host.heal.read()).toEqual({ schema: 1, history: [], counters: {}, fencedBy: 2 });
});

test('a disk is not accepted while the WAL disk is unmounted', async () => {
  const { fake, host, call, spec } = fakeAgent();
  await host.store.saveSpec({ ...spec, etcd: { ...spec.etcd, walDir: fake.path('wal-disk') } });
  await expect(call('disk.accept', request)).rejects.toMatchObject(refused);
  expect((await host.heal.read()).fileSystem).toBeUndefined();
  await host.store.saveSpec(spec);
  await call('disk.accept', request);
  expect((await host.heal.read()).fileSystem).toMatchObject({ id: 'root' });
});

test('a replacement compares the logs first, so that its preview can state the loss', async () => {
  let log: ObservedState['log'] = { kind: 'notCompared' };
  const healer = {
    assess: async () => ({ observed: observed({ ...stoppedState(), log }) }),
    async compareLog() {
      log = { kind: 'lost', why: 'index 9', override: '', forMs: 0 };
    },
  };
  const { guards } = await fakeAgent({ healer }).call('member.replace', { ...request, dryRun: true });
  expect(guards.filter(({ ok }) => !ok)).toEqual([]);
  expect(guards.at(-1)).toMatchObject({
    guard: 'discardsWrites',
    reason: expect.stringContaining('index 9'),
  });
});
