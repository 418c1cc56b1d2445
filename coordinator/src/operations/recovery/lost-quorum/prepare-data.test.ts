import { assert, beforeEach, expect, it } from 'vitest';
import { damagedDatabase, type FakeCluster } from '../testing/fake-cluster.js';
import { observeDisks, type RecoveryContext } from './observe.js';
import { planQuorumRecovery } from './plan/plan-recover.js';
import { prepareSurvivor } from './prepare-data.js';
import { clusterWithoutQuorum, recoveryContext } from './testing/lost-quorum.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await clusterWithoutQuorum();
  fake.addPatroni();
});

/** Returns the snapshots that each node has afterward. */
async function prepare(options: Partial<RecoveryContext['options']> = {}): Promise<string[][]> {
  const context = await recoveryContext(fake, options);
  const plan = planQuorumRecovery(await observeDisks(context));
  assert(plan.kind === 'recover');
  await prepareSurvivor(context, plan);
  return fake.nodes.map(({ snapshotContents }) => snapshotContents);
}

it('keeps the original snapshot and sends the edited one to every node', async () => {
  const edited = 'edited etcd0 data';
  expect(await prepare()).toEqual([['etcd0 data', edited], [edited], [edited]]);
});

it('a dry run sends no snapshot to the other nodes', async () => {
  expect(await prepare({ dryRun: true })).toEqual([['etcd0 data', 'edited etcd0 data'], [], []]);
});

it('does not distribute a damaged database', async () => {
  fake.nodes[0].amend('snapshot.check', damagedDatabase);
  await expect(prepare()).rejects.toThrow('a zeroed page');
  expect(fake.nodes[1].snapshotContents).toEqual([]);
});
