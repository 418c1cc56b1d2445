import { expect, test } from 'vitest';
import { SimChance } from './chance.js';
import { SimCluster } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';

test("a simulated cluster is unhealthy while a member's keys differ, even without an alarm", async () => {
  const cluster = await SimCluster.start({
    chance: new SimChance('keys'),
    nodes: 3,
    version: '3.3.25',
    flavour: 'process',
    observer: {},
    onAction: () => {},
  });
  const { clock, dataDir } = cluster;
  const faults = await SimFaults.of(cluster);
  const { disk } = cluster.host(faults.nodesOf('follower')[0]!);
  const previous = disk.member(dataDir);
  await faults.inject({ kind: 'powerCut', on: 'all', forMs: 5_000 });
  await faults.inject({ kind: 'diverge', on: 'follower' });
  // Without an etcd restart, the agents take an hour to detect the divergence.
  expect(faults.longestMs - clock.nowMs).toBe(3_600_000);
  await clock.runUntil(clock.nowMs + 20_000);
  expect(await cluster.healthProblem()).toBe('the keys of the members differ');
  expect(await cluster.becomesHealthy(600_000), await cluster.healthProblem()).toBe(true);
  expect(disk.member(dataDir)).not.toBe(previous);
});
