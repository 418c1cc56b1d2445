import { EtcdError } from '@etcd-agent/etcd';
import { expect, test, vi } from 'vitest';
import { runningCluster } from '../../../testing/running-cluster.js';
import { observeLeadership } from './observe-leadership.js';

test('a member of etcd 3.3 whose alarms cannot be read twice does not count as free of corruption', async () => {
  const cluster = await runningCluster();
  const timeout = new EtcdError('deadline', '', 'timed out');
  const alarms = vi
    .fn()
    .mockRejectedValueOnce(timeout)
    .mockResolvedValueOnce([{ type: 'CORRUPT' }])
    .mockRejectedValue(timeout);
  cluster.etcd = { status: async () => ({ raftAppliedIndex: '0' }), alarms };
  const observe = () => observeLeadership([cluster.node('n0').address], {} as never);
  expect(await observe()).toMatchObject([{ kind: 'answers', isCorrupt: true }]);
  expect(await observe()).toMatchObject([{ kind: 'silent', why: 'cannot list the alarms: timed out' }]);
});
