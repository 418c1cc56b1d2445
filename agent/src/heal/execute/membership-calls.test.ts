import type { Member, MemberId } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import type { EndpointObservation } from '../observe/cluster/observe-cluster.js';
import { member, testMemberId } from '../plan/testdata/observed-states.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { healthyVotersExcept, tryEachVoter, verifyWritable, votersForLock } from './membership-calls.js';

const [own, other] = ['aaaaaaaaaaaaaaaa', 'bbbbbbbbbbbbbbbb'] as MemberId[] as [MemberId, MemberId];

function clusterOf(...ids: MemberId[]) {
  const members = ids.map((id) => ({ id, role: 'voter' }) as Member);
  const endpoints = ids.map(
    (memberId) =>
      ({ admin: memberId, list: members, status: { memberId } }) as unknown as EndpointObservation,
  );
  return { members, endpoints };
}

test('an agent acquires the cluster lock through another voter, or through the local member if that is the only voter', () => {
  const two = clusterOf(own, other);
  expect(votersForLock(two.endpoints, two.members, own)).toEqual([other]);
  const one = clusterOf(own);
  expect(votersForLock(one.endpoints, one.members, own)).toEqual([own]);
});

test.each([
  ['serves no reads', { list: undefined }, member(0)],
  ['reports no status', { status: undefined }, member(0)],
  ['is not connected', { admin: undefined }, member(0)],
  ['is a learner', {}, member(0, { role: 'learner' })],
  ['is not in the member list', {}, member(5)],
])('membership changes go to the leader first, and skip a member that %s', (_, change, entry) => {
  const etcd = new FakeCluster();
  etcd.leader = testMemberId(2);
  const { endpoints } = etcd.observation({ 0: change });
  expect(healthyVotersExcept(endpoints, [entry, member(1), member(2)], undefined)).toEqual([
    endpoints[2]?.admin,
    endpoints[1]?.admin,
  ]);
});

test.each([
  ['unhealthyCluster', 4],
  ['learner', 4],
  ['deadline', 3],
] as const)(
  'an addition is retried only if it certainly failed: after %s, there are %i members',
  async (kind, count) => {
    const etcd = new FakeCluster();
    etcd.failOn('memberAdd', kind, [0]);
    const voters = [0, 1, 2].map((node) => etcd.admin(node));
    await tryEachVoter(voters, (admin) => admin.memberAdd([], 'learner')).catch(() => {});
    expect(etcd.members).toHaveLength(count);
  },
);

test('a membership change fails if there is no voter', async () => {
  await expect(tryEachVoter([], async () => {})).rejects.toThrow('no healthy voter');
});

test('the write test deletes its key, and fails if it reads another value or none', async () => {
  const etcd = new FakeCluster();
  await verifyWritable(etcd.admin(2), 'etcd2');
  expect(etcd.keys.size).toBe(0);
  for (const read of [{ kind: 'absent' }, { kind: 'found', value: 'old' }] as const)
    await expect(verifyWritable({ ...etcd.admin(2), get: async () => read }, 'etcd2')).rejects.toThrow(
      'read it back',
    );
});

test.each(['alarmed', 'permissionDenied'] as const)(
  'if a write is rejected as %s, a linearizable read must succeed instead',
  async (kind) => {
    const etcd = new FakeCluster();
    etcd.failOn('put', kind);
    await verifyWritable(etcd.admin(2), 'etcd2');
    const isolated = { ...etcd.admin(2), linearizableRead: () => Promise.reject(new Error('no leader')) };
    await expect(verifyWritable(isolated, 'etcd2')).rejects.toThrow('no leader');
  },
);
