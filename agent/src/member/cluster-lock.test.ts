import { type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import { beforeEach, expect, it } from 'vitest';
import { membershipLock, withClusterLock } from './cluster-lock.js';

/** State of a fake etcd with a single lock. It counts lease grants and releases. */
let owner: string | undefined;
let leasesGranted: number;
let released: number[];
let refusal: EtcdError | undefined;
/** The number of release attempts that fail because etcd has no leader. */
let leaderless: number;
beforeEach(() => {
  owner = undefined;
  leasesGranted = 0;
  released = [];
  refusal = undefined;
  leaderless = 0;
});

const admin = {
  async lock(_key: string, by: string) {
    if (refusal !== undefined) throw refusal;
    if (owner !== undefined && owner !== by) return { kind: 'busy', owner };
    owner = by;
    const lease = ++leasesGranted;
    return {
      kind: 'held',
      release: async () => {
        if (leaderless-- > 0) throw new EtcdError('deadline', 'https://a', 'no leader');
        released.push(lease);
      },
    };
  },
} as unknown as EtcdAdmin;

/** A clock that skips the renewal interval (a third of the TTL). */
const clock = {
  sleep: (_ms: number, signal?: AbortSignal) =>
    new Promise<void>((resolve, reject) => {
      setImmediate(() => (signal?.aborted ? reject(new Error('aborted')) : resolve()));
    }),
};
const lock = (by: string, act: (isLocked: boolean) => Promise<void>) =>
  withClusterLock(membershipLock, clock, [admin], by, act);

it('renews the lock while the action runs and releases the latest lease', async () => {
  await lock('etcd0', async (isLocked) => {
    expect(isLocked).toBe(true);
    await expect.poll(() => leasesGranted, { timeout: 60_000 }).toBeGreaterThan(2);
  });
  expect(released).toEqual([leasesGranted]);
});

it('reports a lock held by another node as busy, and lets its owner reacquire it', async () => {
  owner = 'etcd1';
  expect(await lock('etcd0', () => expect.fail('it ran'))).toEqual({ kind: 'busy', owner: 'etcd1' });
  expect(await lock('etcd1', async () => {})).toEqual({ kind: 'done' });
});

it('runs the action without the lock if an etcd alarm blocks locking, but not if the lock request times out', async () => {
  refusal = new EtcdError('alarmed', 'https://a', 'no space');
  expect(await lock('etcd0', async (isLocked) => expect(isLocked).toBe(false))).toEqual({ kind: 'done' });
  refusal = new EtcdError('deadline', 'https://a', 'no answer');
  await expect(lock('etcd0', () => expect.fail('it ran'))).rejects.toMatchObject({
    name: 'EtcdError',
    kind: 'deadline',
  });
});

it('releases the lock if the action fails', async () => {
  await expect(lock('etcd0', () => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(released).toHaveLength(1);
});

it('retries the release until etcd has a leader again', async () => {
  leaderless = 2;
  await lock('etcd0', async () => {});
  expect(released).toEqual([1]);
});

it('does not run the action if no voter is healthy', async () => {
  const result = await withClusterLock(membershipLock, clock, [], 'etcd0', () => expect.fail('it ran'));
  expect(result).toEqual({ kind: 'noVoter' });
});

it.each(['succeeds', 'times out'])(
  'keeps the lease alive during a long action if the first renewal %s',
  async (outcome) => {
    let nowMs = 0;
    let expiresMs = Number.POSITIVE_INFINITY;
    let hasExpired = false;
    let requests = 0;
    const advancing = {
      async sleep(ms: number, signal?: AbortSignal) {
        await clock.sleep(ms, signal);
        nowMs += ms;
        hasExpired ||= nowMs >= expiresMs;
      },
    };
    const expiring: EtcdAdmin = {
      ...admin,
      async lock(key, by, ttlSeconds) {
        if (++requests === 2 && outcome === 'times out')
          throw new EtcdError('deadline', 'https://a', 'timeout');
        if (key === membershipLock.key && by === 'etcd0') expiresMs = nowMs + ttlSeconds * 1000;
        return admin.lock(key, by, ttlSeconds);
      },
    };
    await withClusterLock(membershipLock, advancing, [expiring], 'etcd0', async () => {
      for (let turn = 0; turn < 12; turn++) await clock.sleep(0);
    });
    expect(nowMs).toBeGreaterThan(membershipLock.ttlSeconds * 1000);
    expect(hasExpired).toBe(false);
  },
);

it('releases a lease whose renewal was in flight when the action finished', async () => {
  const slow: EtcdAdmin = {
    ...admin,
    async lock(...request) {
      for (let turn = 0; turn < 3; turn++) await clock.sleep(0);
      return admin.lock(...request);
    },
  };
  await withClusterLock(membershipLock, clock, [slow], 'etcd0', () => clock.sleep(0));
  expect(released).toEqual([2]);
});

it('releases only its own lease if another node has taken the lock', async () => {
  await lock('etcd0', async () => {
    owner = 'etcd1';
    await clock.sleep(0);
  });
  expect(released).toEqual([1]);
});

it('leaves the lease to expire after five failed releases', async () => {
  leaderless = 5;
  expect(await lock('etcd0', async () => {})).toEqual({ kind: 'done' });
  expect(released).toEqual([]);
});

it('the release attempts outlast a leader election of 4 s', async () => {
  leaderless = Number.POSITIVE_INFINITY;
  let nowMs = 0;
  const advancing = {
    async sleep(ms: number, signal?: AbortSignal) {
      await clock.sleep(ms, signal);
      nowMs += ms;
      if (nowMs >= 4_000) leaderless = 0;
    },
  };
  await withClusterLock(membershipLock, advancing, [admin], 'etcd0', async () => {});
  expect(released).toEqual([1]);
});
