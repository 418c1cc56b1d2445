import { systemClock } from '@etcd-agent/platform';
import { afterEach, expect, test, vi } from 'vitest';
import { etcdNetwork } from '../../cluster/members/etcd-network.js';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { runningCluster } from '../../testing/running-cluster.js';
import { requireConsistentData, requireEqualRevisions } from './compare-keys.js';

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

test('the two remaining members are compared while the first is down', async () => {
  const cluster = await runningCluster();
  cluster.node('n0').isUp = false;
  const { observe, credentials } = await openMaintenanceContext(cluster.state.path);
  const state = await observe();
  await requireEqualRevisions(state, credentials);
  cluster.node('n2').set({ hash: 2, revision: '99' });
  await expect(requireEqualRevisions(state, credentials)).rejects.toThrow('inconsistent data');
  await expect(requireConsistentData(state, credentials, systemClock, 1024 ** 2)).rejects.toThrow(
    'inconsistent data',
  );
});
