import { expect, test } from 'vitest';
import { FakeEtcdChannel, fakeConnection } from '../testing/fake-etcd-channel.js';
import { parseEtcdVersion } from '../versions/versions.js';
import { EtcdAuthClient } from './auth-client.js';
import { openRpc } from './rpc.js';

function setUp(oldest: string) {
  const etcd = new FakeEtcdChannel();
  const rpc = openRpc(fakeConnection, () => etcd);
  return { etcd, client: new EtcdAuthClient(rpc, parseEtcdVersion(oldest)!) };
}

test.each([
  ['3.3.27', expect.stringMatching(/^[0-9a-f]{40}$/)],
  ['3.5.30', null],
])('on etcd %s, root is created once, and has no guessable password', async (version, password) => {
  const { etcd, client } = setUp(version);
  etcd.users.set('admin', { password: 'secret', roles: ['root'] });
  await client.addRoot();
  await client.addRoot();
  expect(etcd.users.get('root')).toEqual({ password, roles: ['root'] });
  expect([...etcd.roles]).toEqual(['root']);
});

test('an existing root user keeps its password, and gets the missing role', async () => {
  const { etcd, client } = setUp('3.5.30');
  etcd.users.set('root', { password: 'secret', roles: [] });
  await client.addRoot();
  expect(etcd.users.get('root')).toEqual({ password: 'secret', roles: ['root'] });
});

test.each([
  ['3.4.37', 'AuthStatus'],
  ['3.5.4', 'AuthStatus'],
  ['3.5.30', 'Authenticate'],
])('on etcd %s, the state of authentication is read without %s', async (version, method) => {
  const { etcd, client } = setUp(version);
  etcd.failures.set(method, 'unexpected request');
  await client.enable();
  expect(await client.isOn()).toBe(true);
  await client.disable();
  expect(await client.isOn()).toBe(false);
});

test('without a quorum, the state of authentication is not guessed', async () => {
  const { etcd, client } = setUp('3.4.37');
  etcd.failures.set('Authenticate', '14 UNAVAILABLE: etcdserver: no leader');
  await expect(client.isOn()).rejects.toThrow('no leader');
});
