/** Joins that fail late, after the new member has received its data. */
import { expect, test } from 'vitest';
import { SimChance } from './chance.js';
import { Invariants } from './invariants.js';
import { SimCluster } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import type { ServiceFlavour } from './sim-services.js';

/** Starts a cluster and lets it run for a while. Returns one follower and the member ID on its disk. */
async function world(flavour: ServiceFlavour) {
  const invariants = new Invariants();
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
  const former = idOf()!;
  const joins = async () => {
    while (idOf() === former || idOf() === undefined) await clock.runUntil(clock.nowMs + 10);
  };
  await clock.runUntil(clock.nowMs + 15_000);
  return { invariants, cluster, faults, host, idOf, former, joins };
}

test('if a member fails while rejoining, the retry succeeds on a disk with space for only the old data and one new copy', async () => {
  const { invariants, cluster, faults, host, idOf, former, joins } = await world('systemd');
  host.freeBytes = () => (host.disk.members().length > 1 ? 100 : 300) * 1024 ** 2;
  await faults.make({ kind: 'corruptWal', on: 'follower' });
  await joins();
  const joined = idOf();
  await faults.make({ kind: 'corruptWal', on: 'follower' });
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
  await faults.make({ kind: 'wipe', on: 'follower', etcd: 'killed' });
  await joins();
  await faults.make({ kind: 'truncateBolt', on: 'follower' });
  expect(await cluster.becomesHealthy(60_000), await cluster.healthProblem()).toBe(true);
  expect(invariants.breaches).toEqual([]);
});
