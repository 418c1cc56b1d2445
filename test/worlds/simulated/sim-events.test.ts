/** Tests invariant I8: an agent logs its decision before it acts. */
import { expect, test } from 'vitest';
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { SimCluster } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';

async function world() {
  const invariants = new SafetyInvariants();
  const cluster = await SimCluster.start({
    chance: new SimChance('events'),
    nodes: 3,
    version: '3.5.30',
    flavour: 'systemd',
    policy: { watchMs: 1_000, holdMs: 0 },
    observer: invariants.observer,
    onAction: (node, action) => invariants.onAction(node, action),
  });
  invariants.watch(cluster);
  await cluster.clock.runUntil(cluster.clock.nowMs + 15_000);
  return { invariants, cluster, faults: await SimFaults.of(cluster) };
}

test('the invariant checker reports an agent action that has no logged decision (invariant I8)', async () => {
  const { invariants, cluster } = await world();
  const [node] = cluster.nodes;
  invariants.onAction(node!, { kind: 'disarm', what: 'an alarm' });
  expect(invariants.breaches.map(({ invariant }) => invariant)).toEqual(['I8']);
});

test("the invariant checker accepts an agent action with a logged decision, even if the host's disk is rolled back later", async () => {
  const { invariants, cluster, faults } = await world();
  await faults.inject({ kind: 'copyDisk', on: 'follower' });
  await faults.inject({ kind: 'wipe', on: 'follower', etcd: 'killed' });
  expect(await cluster.becomesHealthy(60_000), await cluster.healthProblem()).toBe(true);
  const { acts } = invariants;
  expect(acts).toBeGreaterThan(0);
  await faults.inject({ kind: 'rollBack', on: 'follower' });
  expect(await cluster.becomesHealthy(120_000), await cluster.healthProblem()).toBe(true);
  expect(invariants.acts).toBeGreaterThan(acts);
  expect(invariants.breaches).toEqual([]);
});
