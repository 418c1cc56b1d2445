import { defragBytesNeeded } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import type { ObservedState } from '../heal/plan/observed-state.js';
import { cluster, journal, observed, peer, unreachablePeer } from '../heal/plan/testdata/observed-states.js';
import { Mutex } from '../host/mutex.js';
import { guardedDefrag } from './guarded-defrag.js';
import { FakeCluster } from './testing/fake-cluster.js';

const { own, localNode, data } = observed();
const neededBytes = defragBytesNeeded({ fileBytes: 20_480, usedBytes: 8_192 });

class Member extends FakeCluster {
  readonly mutex = new Mutex();
  readonly maintenance = { isDefragmenting: false, isClaiming: false };
  readonly stops: object[] = [];
  readiness: object = { tool: 'etcdutl' };
  beforeStop = () => {};

  defragment(dryRun = false) {
    const { maintenance, mutex, clock, state: cached } = this;
    const work = async (stillFresh: () => void) => {
      this.beforeStop();
      stillFresh();
      this.stops.push({ lock: this.lock, isClaiming: maintenance.isClaiming });
      return 4_096;
    };
    const offline = {
      readiness: async () => this.readiness,
      begin: async ({ stillFresh }: { stillFresh(): void }) => ({ done: work(stillFresh) }),
    };
    const assess = async ({ refresh = false, light = false } = {}) => ({
      ...(await this.healer.assess()),
      observed: refresh && !light ? this.state : cached,
    });
    const healer = { ...this.healer, assess, maintenance, offline, credentials: {} };
    return guardedDefrag({ clock } as never, { mutex, healer } as never, { by: 'ann', dryRun });
  }
}

test('a member is stopped for defragmentation under the lock and a claim, and both are released', async () => {
  const member = new Member({ localNode: { ...localNode, freeBytes: neededBytes } });
  expect(await member.defragment()).toEqual({ kind: 'done', afterBytes: 4_096 });
  expect(member.stops).toEqual([{ lock: { owner: 'etcd2', through: 'etcd0' }, isClaiming: true }]);
  expect([member.lock, member.maintenance.isClaiming]).toEqual([undefined, false]);
});

test('a dry run does not stop the member', async () => {
  const member = new Member();
  expect(await member.defragment(true)).toEqual({ kind: 'possible' });
  expect(member.stops).toEqual([]);
});

test.each<[string, Partial<Member>, boolean]>([
  ['etcd is not responding', { state: observed({ own: { kind: 'notAsked' } }) }, true],
  [
    'the copy would not fit',
    { state: observed({ localNode: { ...localNode, freeBytes: neededBytes - 1 } }) },
    false,
  ],
  ['the host is not ready', { readiness: { blocker: 'etcdutl is missing' } }, false],
  ['another agent holds the lock', { lock: { owner: 'etcd1', through: 'etcd0' } }, true],
])('a defragmentation is declined if %s', async (_, change, isTransient) => {
  const member = Object.assign(new Member(), change);
  expect(await member.defragment()).toMatchObject({ kind: 'declined', isTransient });
  expect([member.stops, member.maintenance.isClaiming]).toEqual([[], false]);
});

test.each<[string, Partial<ObservedState>]>([
  ['another voter fails', { cluster: cluster([0, 1, 2], [0, 2]) }],
  ['the member becomes the leader', { cluster: cluster([0, 1, 2], [2, 0, 1]) }],
  ['the member becomes unhealthy', { own: { ...own, healthy: false } as typeof own }],
  ['a repair starts', { journal: journal() }],
  ['the WAL disappears', { data: { ...data, wal: { kind: 'none' } } }],
  ['another agent stops responding', { peers: [peer(0), unreachablePeer(1)] }],
])('a defragmentation is declined if %s while the lock is being acquired', async (_, change) => {
  const member = new Member();
  member.onLock = () => member.change(change);
  expect(await member.defragment()).toMatchObject({ kind: 'declined', isTransient: true });
  expect([member.stops, member.lock]).toEqual([[], undefined]);
});

test('a defragmentation is declined if the agent is suspended just before the stop', async () => {
  const member = new Member();
  member.beforeStop = () => {
    member.nowMs += 60_000;
  };
  expect(await member.defragment()).toMatchObject({ kind: 'declined', isTransient: true });
  expect(member.stops).toEqual([]);
});

test('a request is rejected if an automatic defragmentation starts while it waits for the mutex', async () => {
  const member = new Member();
  void member.mutex.run(async () => {
    await new Promise(setImmediate);
    member.maintenance.isDefragmenting = true;
  });
  await expect(member.defragment()).rejects.toMatchObject({ kind: 'busy' });
  expect(member.stops).toEqual([]);
});

test.each(['onLock', 'beforeStop'] as const)(
  'an error in %s fails the request and withdraws the claim',
  async (step) => {
    const member = new Member();
    member[step] = () => {
      throw new Error('I/O error');
    };
    await expect(member.defragment()).rejects.toThrow('I/O error');
    expect(member.maintenance.isClaiming).toBe(false);
  },
);
