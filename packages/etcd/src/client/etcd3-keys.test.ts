import { afterEach, expect, test, vi } from 'vitest';
import { FakeEtcdChannel, fakeConnection } from '../testing/fake-etcd-channel.js';
import * as etcd3Client from './etcd3-client.js';
import { connectKeyClient } from './etcd3-keys.js';

afterEach(() => void vi.restoreAllMocks());

async function setUp() {
  const etcd = new FakeEtcdChannel();
  vi.spyOn(etcd3Client, 'etcd3Transport').mockResolvedValue(() => etcd);
  return { etcd, client: await connectKeyClient({ ...fakeConnection, responseBytesMax: 1_000 }) };
}

const restored = (key: string, modRevision: string) => ({
  key: Buffer.from(key),
  value: Buffer.from('restored'),
  modRevision,
});

test('keys that are unchanged or still absent are written', async () => {
  const { etcd, client } = await setUp();
  etcd.put('a', 'first');
  expect(await client.putIfUnchanged([restored('a', etcd.put('a', 'old')), restored('b', '0')])).toEqual([]);
  expect(etcd.values()).toEqual({ a: 'restored', b: 'restored' });
});

test.each(['a', 'b'])('if a client has written key %s since it was read, nothing is written', async (key) => {
  const { etcd, client } = await setUp();
  const puts = [restored('a', etcd.put('a', 'old')), restored('b', '0')];
  const conflicts = puts.filter((put) => String(put.key) === key);
  etcd.put(key, 'newer');
  expect(await client.putIfUnchanged(puts)).toEqual(conflicts);
  expect(await client.putIfUnchanged(conflicts)).toEqual(conflicts);
  expect(etcd.values()).toEqual({ a: 'old', [key]: 'newer' });
});

test.each([
  ['3 INVALID_ARGUMENT: etcdserver: too many operations in txn request', 'tooLarge'],
  ['7 PERMISSION_DENIED: etcdserver: permission denied', 'permissionDenied'],
])('a transaction that fails with "%s" is reported as %s', async (message, kind) => {
  const { etcd, client } = await setUp();
  etcd.failures.set('Txn', message);
  await expect(client.putIfUnchanged([restored('a', '0')])).rejects.toMatchObject({ kind });
});

test('a deletion stays within its range', async () => {
  const { etcd, client } = await setUp();
  for (const key of 'abcdz') etcd.put(key, '');
  await client.deleteRange({ from: Buffer.from('b'), end: Buffer.from('d') });
  expect(Object.keys(etcd.values())).toEqual(['a', 'd', 'z']);
  await client.deleteRange({ from: Buffer.from('d'), end: 'toLast' });
  expect(Object.keys(etcd.values())).toEqual(['a']);
});
