import { EtcdError } from '@etcd-agent/etcd';
import { hashCheckDbBytesMax } from '@etcd-agent/protocol';
import { expect, it, vi } from 'vitest';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import { OriginalClusterAccess } from './original-cluster-access.js';
import { adoptionWorld } from './testing/adoption.js';

it('compares the hashes of a two-member cluster', async () => {
  const { connection, record, members } = await adoptionWorld();
  const access = new OriginalClusterAccess(connection, record.adoption!.endpoints.slice(1));
  await access.requireEqualHashes();
  members[2].hash = 2;
  await expect(access.requireEqualHashes()).rejects.toThrow('same data');
});

it('counts a member that cannot serve reads as unhealthy, and takes the member list from another', async () => {
  const { access, members } = await adoptionWorld();
  vi.spyOn(members[0].keys, 'page').mockRejectedValue(new EtcdError('noLeader', '', ''));
  members[2].status.leader = members[2].status.memberId;
  expect(await access.observe()).toMatchObject({
    members: [{ healthy: false }, { healthy: true, isLeader: false }, { isLeader: true }],
    listed: { length: 3 },
  });
});

it('waits for a member that is starting', async () => {
  const { access, members } = await adoptionWorld();
  vi.spyOn(members[1].keys, 'page').mockRejectedValueOnce(new EtcdError('noLeader', '', ''));
  expect((await access.waitUntilHealthy('n1', 5_000)).healthy).toBe(true);
});

it('repeats a comparison after a failed read, and never accepts the hash of a member without a leader', async () => {
  const { access, members } = await adoptionWorld();
  const error = new EtcdError('noLeader', '', '');
  const read = vi.spyOn(members[2].keys, 'page').mockRejectedValueOnce(error);
  await access.requireEqualHashes();
  read.mockRejectedValue(error);
  await expect(access.requireEqualHashes()).rejects.toThrow('same data');
});

it('compares the keys instead of the hashes if the database is too large to hash', async () => {
  const { access, members } = await adoptionWorld();
  members[2].hash = 2;
  members[0].status.dbSizeBytes = hashCheckDbBytesMax;
  await expect(access.requireEqualHashes()).rejects.toThrow('same data');
  members[0].status.dbSizeBytes += 1;
  await access.requireEqualHashes();
  members[2].keys = new FakeKeyspace({ a: '2' });
  await expect(access.requireEqualHashes()).rejects.toMatchObject({
    parts: { where: ['the keys on n0, n1 differ from those on n2'] },
  });
});
