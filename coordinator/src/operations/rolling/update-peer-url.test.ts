import { EtcdError } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { type RunningCluster, runningCluster } from '../../testing/running-cluster.js';
import { updateMemberPeerURL } from './update-peer-url.js';

async function move(cluster: RunningCluster) {
  const { observe, credentials } = await openMaintenanceContext(cluster.state.path);
  await updateMemberPeerURL(
    await observe(),
    { ...cluster.node('n1').address, peerURL: 'https://new:2380' },
    credentials,
  );
}

it.each([
  ['voter', 'https://new:2380'],
  ['learner', 'https://10.0.0.11:2380'],
] as const)('after an update, a %s has the peer URL %s', async (role, peerURL) => {
  const cluster = await runningCluster();
  const node = cluster.node('n1');
  node.entry = { ...node.entry, role };
  await move(cluster);
  expect(node.entry.peerURLs).toEqual([peerURL]);
});

it('an update that etcd does not confirm fails', async () => {
  const cluster = await runningCluster();
  cluster.etcd = { memberUpdate: () => Promise.reject(new EtcdError('deadline', 'n1', 'timeout')) };
  await expect(move(cluster)).rejects.toThrow('cannot update the peer URL');
});
