import { expect, test, vi } from 'vitest';
import { FakeEtcdChannel, fakeConnection } from '../testing/fake-etcd-channel.js';
import { connectForeignEtcd } from './foreign-client.js';

test('adding and deleting an administrator can be repeated, and affects no other user', async () => {
  const etcd = new FakeEtcdChannel();
  const client = connectForeignEtcd(fakeConnection, etcd, vi.fn());
  etcd.users.set('app', { password: 'own', roles: [] });
  await client.addAdministrator({ name: 'agent', password: () => 'first' });
  await client.addAdministrator({ name: 'agent', password: () => 'second' });
  expect(etcd.users.get('agent')).toEqual({ password: 'first', roles: ['root'] });
  await client.deleteUser('agent');
  await client.deleteUser('agent');
  expect([...etcd.users]).toEqual([['app', { password: 'own', roles: [] }]]);
});
