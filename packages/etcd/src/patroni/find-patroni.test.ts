import { expect, test, vi } from 'vitest';
import { EtcdError } from '../client/admin.js';
import { LeasedKeyReader } from '../review/leased-key-reader.js';
import { leasedKeysMax } from '../review/scan-snapshot.js';
import { findPatroniClusters } from './find-patroni.js';

test('the search stops at the limit of leases, reads no other key, and says that it is incomplete', async () => {
  let leases = 0;
  const read = vi.fn();
  async function* listLeases() {
    for (;;) yield { id: String(leases++), keys: [Buffer.from(`/locks/${leases}`)] };
  }
  const search = await findPatroniClusters(new LeasedKeyReader({ listLeases, read, close() {} }));
  expect(search).toMatchObject({ clusters: [], problem: expect.stringContaining('more than 10000 leases') });
  expect(leases).toBe(leasedKeysMax + 1);
  expect(read).not.toHaveBeenCalled();
});

test('a denied request is not an absence of Patroni', async () => {
  const listLeases = () => {
    throw new EtcdError('permissionDenied', 'https://etcd', 'permission denied');
  };
  const search = await findPatroniClusters(new LeasedKeyReader({ listLeases, read: vi.fn(), close() {} }));
  expect(search.problem).toContain('permission denied');
});
