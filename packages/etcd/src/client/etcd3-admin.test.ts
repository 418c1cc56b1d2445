import { assert, expect, test } from 'vitest';
import { memberId } from '../ids.js';
import { FakeEtcdChannel, fakeConnection } from '../testing/fake-etcd-channel.js';
import { connectEtcd } from './etcd3-admin.js';

const noLeader = '14 UNAVAILABLE: etcdserver: no leader';

async function setUp() {
  const etcd = new FakeEtcdChannel();
  const admin = await connectEtcd(fakeConnection, () => etcd);
  const acquire = async (owner: string) => {
    const outcome = await admin.lock('lock', owner, 30);
    assert(outcome.kind === 'held');
    return { release: outcome.release, lease: [...etcd.leases.keys()].at(-1)! };
  };
  return { etcd, admin, acquire };
}

test('a lock excludes other owners until it is released', async () => {
  const { etcd, admin, acquire } = await setUp();
  const { release } = await acquire('a');
  expect(await admin.lock('lock', 'b', 60)).toEqual({ kind: 'busy', owner: 'a' });
  expect(etcd.values()).toEqual({ lock: 'a' });
  expect([...etcd.leases.values()]).toEqual([30]);
  await release();
  expect(etcd.values()).toEqual({});
});

test('a renewed lock outlasts its first lease, and expires with the second', async () => {
  const { etcd, acquire } = await setUp();
  const first = await acquire('a');
  const second = await acquire('a');
  etcd.expire(first.lease);
  expect(etcd.values()).toEqual({ lock: 'a' });
  etcd.expire(second.lease);
  expect(etcd.values()).toEqual({});
});

test('releasing an expired lock does not affect its next owner', async () => {
  const { etcd, acquire } = await setUp();
  const first = await acquire('a');
  etcd.expire(first.lease);
  await acquire('b');
  await first.release();
  expect(etcd.values()).toEqual({ lock: 'b' });
});

test.each([
  ['no lease', 0n],
  ['a lease that does not exist', 98n],
  ['a lease of a day', 99n],
])('exactly one contender takes over a lock with %s', async (_, lease) => {
  const { etcd, admin } = await setUp();
  etcd.leases.set(99n, 86_400);
  etcd.put('lock', 'stale', lease);
  const outcomes = await Promise.all(['a', 'b'].map((owner) => admin.lock('lock', owner, 30)));
  const held = outcomes.filter((outcome) => outcome.kind === 'held');
  expect(held).toHaveLength(1);
  await held[0]!.release();
  expect(etcd.values()).toEqual({});
  expect([...etcd.leases.keys()]).toEqual([99n]);
});

test("a lock with a longer lease than the caller's is respected", async () => {
  const { admin } = await setUp();
  await admin.lock('lock', 'a', 30 * 60);
  expect(await admin.lock('lock', 'b', 30)).toEqual({ kind: 'busy', owner: 'a' });
});

test('if leases cannot be read, only a lock without one is taken over', async () => {
  const { etcd, admin, acquire } = await setUp();
  etcd.failures.set('LeaseTimeToLive', '7 PERMISSION_DENIED: etcdserver: permission denied');
  etcd.put('lock', 'stale');
  await acquire('a');
  expect(await admin.lock('lock', 'b', 30)).toEqual({ kind: 'busy', owner: 'a' });
});

test('a release that etcd rejects is reported', async () => {
  const { etcd, acquire } = await setUp();
  const { release } = await acquire('a');
  etcd.failures.set('LeaseRevoke', noLeader);
  await expect(release()).rejects.toThrow('no leader');
});

test.each(['3.3.27', 'unknown'])(
  'etcd %s gets no learner, which it could add as a voter',
  async (version) => {
    const { etcd, admin } = await setUp();
    etcd.version = version;
    await expect(admin.memberAdd(['a'], 'learner')).rejects.toThrow('does not support learners');
    await admin.memberAdd(['b'], 'voter');
    expect([...etcd.members.values()]).toEqual([{ peerURLs: ['b'], isLearner: false }]);
  },
);

test('a learner is added if the status request succeeds or is denied, but not if it fails', async () => {
  const { etcd, admin } = await setUp();
  await admin.memberAdd(['a'], 'learner');
  etcd.failures.set('Status', '7 PERMISSION_DENIED: etcdserver: permission denied');
  await admin.memberAdd(['b'], 'learner');
  etcd.failures.set('Status', noLeader);
  await expect(admin.memberAdd(['c'], 'learner')).rejects.toThrow('no leader');
  expect([...etcd.members.values()].map(({ isLearner }) => isLearner)).toEqual([true, true]);
});

test('a membership change affects only the member with exactly that 64-bit ID', async () => {
  const { etcd, admin } = await setUp();
  const other = { peerURLs: ['old'], isLearner: true };
  etcd.members.set(0xf000000000000000n, { ...other }).set(0xf000000000000001n, { ...other });
  const id = memberId('f000000000000001');
  await admin.memberUpdate(id, ['new']);
  await admin.memberPromote(id);
  expect([...etcd.members.values()]).toEqual([other, { peerURLs: ['new'], isLearner: false }]);
  await admin.memberRemove(id);
  expect([...etcd.members.values()]).toEqual([other]);
});

test('deleting a key keeps the keys that it is a prefix of', async () => {
  const { etcd, admin } = await setUp();
  for (const key of ['a', 'ab']) await admin.put(key, '');
  expect(await admin.delete('a')).toEqual({ deleted: 1 });
  expect(etcd.values()).toEqual({ ab: '' });
});
