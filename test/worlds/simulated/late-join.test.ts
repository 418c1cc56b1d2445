/** Joins that fail after the new member has been added. */
import { expect, test } from 'vitest';
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { SimCluster } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import type { ServiceManagerKind } from './sim-services.js';

/** Starts a cluster and lets it run for a while. Returns one follower and the member ID on its disk. */
async function world(flavour: ServiceManagerKind) {
  const invariants = new SafetyInvariants();
  const cluster = await SimCluster.start({
    chance: new SimChance('late join'),
    nodes: 3,
    version: '3.5.30',
    flavour,
    policy: { watchMs: 1_000, holdMs: 0 },
    observer: invariants.observer,
    onAction: (node, action) => invariants.onAction(node, action),
  });
  invariants.watch(cluster);
  const { clock, dataDir } = cluster;
  const faults = await SimFaults.of(cluster);
  const [node] = faults.nodesOf('follower');
  const host = cluster.host(node!);
  const idOf = () => host.disk.member(dataDir)?.memberId;
  const previous = idOf()!;
  const joins = async () => {
    while (idOf() === previous || idOf() === undefined) await clock.runUntil(clock.nowMs + 10);
  };
  await clock.runUntil(clock.nowMs + 15_000);
  return { invariants, cluster, faults, host, idOf, former: previous, joins };
}

test('if a member fails while rejoining, the retry succeeds on a disk with space for only the old data and one new copy', async () => {
  const { invariants, cluster, faults, host, idOf, former, joins } = await world('systemd');
  host.freeBytes = () => (host.disk.members().length > 1 ? 100 : 300) * 1024 ** 2;
  await faults.inject({ kind: 'corruptWal', on: 'follower' });
  await joins();
  const joined = idOf();
  await faults.inject({ kind: 'corruptWal', on: 'follower' });
  expect(await cluster.becomesHealthy(600_000), await cluster.healthProblem()).toBe(true);
  expect([former, joined]).not.toContain(idOf());
  // The data of the failed join is deleted. The data from before the repair is kept.
  expect(host.disk.members().map(({ disk }) => disk.memberId)).toEqual(
    expect.arrayContaining([former, idOf()]),
  );
  expect(host.disk.members()).toHaveLength(2);
  expect(invariants.breaches).toEqual([]);
});

test('a member whose database is damaged while it rejoins is repaired again, not restarted on that data after the agent stops it', async () => {
  const { invariants, cluster, faults, joins } = await world('process');
  await faults.inject({ kind: 'wipe', on: 'follower', etcd: 'killed' });
  await joins();
  await faults.inject({ kind: 'truncateBolt', on: 'follower' });
  expect(await cluster.becomesHealthy(60_000), await cluster.healthProblem()).toBe(true);
  expect(invariants.breaches).toEqual([]);
});

test('if a second repair removes its member just before the first new member starts, both members rejoin promptly', async () => {
  const invariants = new SafetyInvariants();
  const wiped = ['etcd0', 'etcd1'];
  let joining: string | undefined;
  let hasStarted = false;
  const cluster: SimCluster = await SimCluster.start({
    chance: new SimChance('outdated member list'),
    nodes: 5,
    version: '3.5.30',
    flavour: 'process',
    policy: { watchMs: 1_000, holdMs: 0 },
    observer: invariants.observer,
    onAction: (node, action) => {
      invariants.onAction(node, action);
      // Delay the second repair until the first has written its member list to etcd.conf, then delay that start.
      if (action.kind === 'memberRemove' && joining === undefined) {
        joining = node;
        cluster.host(wiped.find((other) => other !== node)!).stopAgent(2_000);
      }
      const isFirstStartPermit = action.kind === 'file' && action.change.path.endsWith('may-start-empty');
      if (isFirstStartPermit && node === joining && !hasStarted) {
        hasStarted = true;
        cluster.host(node).stopAgent(10_000);
      }
    },
  });
  invariants.watch(cluster);
  await cluster.clock.runUntil(cluster.clock.nowMs + 15_000);
  const faults = await SimFaults.of(cluster);
  await faults.inject({ kind: 'wipe', on: 'etcd0', etcd: 'killed' });
  await faults.inject({ kind: 'wipe', on: 'etcd1', etcd: 'killed' });
  expect(await cluster.becomesHealthy(40_000), await cluster.healthProblem()).toBe(true);
  expect(cluster.log.text()).toContain('the member list in etcd.conf no longer matches');
  expect(invariants.breaches).toEqual([]);
});
