import { expect, it } from 'vitest';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { etcdTuningOf } from '../../../store/topology/schema/etcd-settings.js';
import { runningCluster, topologyOf } from '../../../testing/running-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { quotaChange } from './quota-change.js';

const GiB = 1024 ** 3;

it('only the members that run with another quota are restarted', async () => {
  const cluster = await runningCluster();
  cluster.node('n2').quotaBytes = GiB;
  await cluster.state.write(`${threeNodeTopology}etcd: { quotaBackendBytes: ${2 * GiB} }\n`, 'cluster.yaml');
  await cluster.editRecord({ leaving: ['n1'] });
  await cluster.run(quotaChange(cluster.context, 2 * GiB));
  expect(cluster.history).toEqual(['restart n2']);
  expect((await cluster.record()).leaving).toEqual(['n1']);
});

it.each([
  [1024, 'must be between'],
  [1e6 * GiB, 'must be between'],
  [GiB, 'cannot be reconfigured'],
])('a quota of %i bytes is refused for a database of 1 GiB', async (bytes, message) => {
  const cluster = await runningCluster();
  cluster.node('n0').fileBytes = GiB;
  await expect(cluster.run(quotaChange(cluster.context, bytes))).rejects.toThrow(message);
});

it('a failed member is bypassed only to raise the quota during NOSPACE, and only with quorum', async () => {
  const cluster = await runningCluster();
  const set = (bytes: number) => cluster.run(quotaChange(cluster.context, bytes));
  cluster.node('n2').set({ isUp: false, isAgentUp: false });
  await expect(set(4 * GiB)).rejects.toThrow('nothing was changed');
  cluster.raise('NOSPACE');
  await expect(set(GiB)).rejects.toThrow('nothing was changed');
  await set(4 * GiB);
  expect(cluster.nodes.map(({ quotaBytes }) => quotaBytes / GiB)).toEqual([4, 4, 2]);
  cluster.node('n1').isUp = false;
  await expect(set(8 * GiB)).rejects.toThrow('no member can serve');
});

it('the settings of an interrupted apply are reverted only during NOSPACE', async () => {
  const cluster = await runningCluster();
  const plan = () => cluster.run(quotaChange(cluster.context, 4 * GiB), { dryRun: true });
  const settings = { ...etcdTuningOf(topologyOf(threeNodeTopology).topology), quotaBackendBytes: GiB };
  await cluster.editRecord({ rollout: [{ node: 'n1', settings }] });
  await plan();
  await cluster.editRecord({
    rollout: [
      { node: 'n1', settings },
      { node: 'n2', settings: { ...settings, snapshotCount: 777 } },
    ],
  });
  await expect(plan()).rejects.toThrow('an interrupted apply');
  cluster.raise('NOSPACE');
  expect(await plan()).toMatchObject({ kind: 'planned' });
});

it('a member whose quota cannot be read is restarted', async () => {
  const cluster = await runningCluster();
  await cluster.state.write(`${threeNodeTopology}etcd: { quotaBackendBytes: ${2 * GiB} }\n`, 'cluster.yaml');
  const { getText } = etcdNetwork;
  etcdNetwork.getText = (url, ...rest) =>
    url.startsWith(cluster.node('n1').clientURL)
      ? Promise.reject(new Error('timeout'))
      : getText(url, ...rest);
  await cluster.run(quotaChange(cluster.context, 2 * GiB));
  expect(cluster.history).toEqual(['restart n1']);
});
