import { systemClock } from '@etcd-agent/platform';
import { afterEach, expect, test, vi } from 'vitest';
import { etcdNetwork } from '../../cluster/members/etcd-network.js';
import { requireConsistentData } from './compare-keys.js';

afterEach(() => vi.restoreAllMocks());

/** Each letter is the data of one member with 2 GiB. The members do not offer HashKV. */
function compareLarge(letters: string): Promise<void> {
  vi.spyOn(etcdNetwork, 'connectReader').mockImplementation(({ endpoint }) => {
    const keys = [{ key: Buffer.from('key'), bytes: Buffer.from(endpoint) }];
    return {
      status: async () => ({ revision: '7' }),
      records: async () => ({ keys, count: 1 }),
      close() {},
    } as never;
  });
  const members = [...letters].map((endpoint, at) => ({
    node: `etcd${at}`,
    endpoint,
    healthy: true,
    fileBytes: 2 * 1024 ** 3,
  }));
  return requireConsistentData({ members } as never, {} as never, systemClock, Number.POSITIVE_INFINITY);
}

test('a version change of a large cluster stops if a member differs', async () => {
  await compareLarge('aaa');
  await expect(compareLarge('aba')).rejects.toThrow('members have inconsistent data');
});
