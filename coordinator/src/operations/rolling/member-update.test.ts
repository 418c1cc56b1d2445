import { expect, it } from 'vitest';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { runningCluster, topologyOf } from '../../testing/running-cluster.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import {
  beginMemberUpdate,
  nodesWithUndeliveredUpdate,
  readRolloutCheckpoint,
  rollBackMemberUpdate,
} from './member-update.js';

const target = topologyOf(
  `${threeNodeTopology.replace('10.0.0.11', '10.0.0.21')}etcd: { snapshotCount: 777 }`,
).topology;

async function setUp() {
  const cluster = await runningCluster();
  const maintenance = await openMaintenanceContext(cluster.state.path);
  const checkpoint = await readRolloutCheckpoint(maintenance);
  const { members } = await maintenance.observe();
  return {
    cluster,
    checkpoint,
    begin: () => beginMemberUpdate(checkpoint, [members[1]!], target, cluster.connect()),
  };
}

it('the old address is recorded before the topology loses it', async () => {
  const { cluster, begin } = await setUp();
  const write = cluster.state.write.bind(cluster.state);
  cluster.state.write = (text, name) =>
    name === 'cluster.yaml' ? Promise.reject(new Error('disk full')) : write(text, name);
  await expect(begin()).rejects.toThrow('disk full');
  const { moving, members } = await cluster.record();
  expect(moving).toEqual([{ node: 'n1', clientURL: 'https://10.0.0.11:2379' }]);
  expect(members[1]!.peerURLs).toEqual(['https://10.0.0.21:2380']);
});

it('if an agent misses a rollback, its member is still probed at the attempted address', async () => {
  const { cluster, checkpoint, begin } = await setUp();
  await begin();
  cluster.node('n1').isAgentUp = false;
  await rollBackMemberUpdate(checkpoint, cluster.connect());
  expect((await cluster.record()).moving).toEqual([{ node: 'n1', clientURL: 'https://10.0.0.21:2379' }]);
});

it.each([
  ['its old address', 'https://10.0.0.11:2379', undefined],
  ['the attempted address', 'https://10.0.0.21:2379', [{ node: 'n1', clientURL: 'https://10.0.0.21:2379' }]],
])('after a rollback, a member that runs at %s is probed there', async (_, clientURL, moving) => {
  const { cluster, checkpoint, begin } = await setUp();
  await begin();
  cluster.node('n1').clientURL = clientURL;
  await rollBackMemberUpdate(checkpoint, cluster.connect());
  expect((await cluster.record()).moving).toEqual(moving);
});

it('an update counts as undelivered if the agent has other settings than the record', async () => {
  const { cluster, begin } = await setUp();
  await begin();
  expect(await nodesWithUndeliveredUpdate(await cluster.record(), cluster.connect())).toEqual([]);
  cluster.node('n1').spec = cluster.node('n0').spec;
  expect(await nodesWithUndeliveredUpdate(await cluster.record(), cluster.connect())).toEqual(['n1']);
});
