/** The ways out after an operator has run `etcdutl snapshot restore` on the hosts. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { moveDataAsideCommand } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { defaultEtcdVersion, expectExit, programPaths } from '../support/index.js';
import { previousRelease, releasedPrograms } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import { restoreByHand } from '../worlds/loopback/restore-by-hand.js';
import { latestKeys, RestoreWorld, snapshotKeys } from '../worlds/loopback/restore-world.js';

/** If the previous release is available, etcd2 runs its agent. */
const hasRelease = needs(`release ${previousRelease}`);

async function start(): Promise<RestoreWorld> {
  const { agent } = hasRelease ? await releasedPrograms(previousRelease) : programPaths;
  const world = await RestoreWorld.start(defaultEtcdVersion, {
    arrange(cluster) {
      cluster.node('etcd2').agentProgram = agent;
    },
  });
  onTestFinished(() => world.healing.close());
  await world.healing.waitUntilHealthy(60_000);
  return world;
}

/** Asserts that the usual options are not enough, and returns the arguments that the refusal asks for. */
async function confirmedRestore(world: RestoreWorld): Promise<string[]> {
  const refused = await world.restore();
  expectExit(refused, 6);
  const clusterId = /--move-aside (\w+)/.exec(refused.stderr)![1]!;
  expect(refused.stderr).toMatch(new RegExp(`etcd0 has data of cluster ${clusterId} at revision \\d+`));
  return ['restore', world.file, '--yes', '--confirm', 'test', '--move-aside', clusterId];
}

test('after a manual restore with a new token, a confirmed restore keeps that data, also across a power cut', async () => {
  const world = await start();
  const { cluster, nodes } = world;
  await restoreByHand(cluster, world.file, 'new-token');
  await world.interruptAt(await confirmedRestore(world), 'Prepare the restored data');
  await cluster.killEverything();
  await cluster.startAgents();
  const resumed = await cluster.must(['restore', '--resume']);
  expect(resumed.stderr).not.toContain('restore undo');
  await world.settled();
  expect(await world.keys()).toBe(snapshotKeys);
  expectExit(await world.undo(), 6);
  for (const { dataDir } of nodes)
    expect(existsSync(`${dataDir}.quarantine-${cluster.record()!.bootstrapId}/member/snap/db`)).toBe(true);
});

test("after a manual restore with the cluster's token, a confirmed restore and its undo both work", async () => {
  const world = await start();
  const { cluster, nodes } = world;
  await restoreByHand(cluster, world.file, nodes[0]!.confValue('ETCD_INITIAL_CLUSTER_TOKEN')!);
  await cluster.must(await confirmedRestore(world));
  await world.put('changed', 'later');
  expectExit(await world.undo(), 0);
  await world.settled();
  expect(await world.keys()).toBe(snapshotKeys);
});

test('after a manual restore on one node, both the suggested mv and an undone restore keep every write', async () => {
  const world = await start();
  const { cluster } = world;
  const node = cluster.node('etcd0');
  await restoreByHand(cluster, world.file, 'new-token', [node]);
  execFileSync('sh', ['-c', moveDataAsideCommand(node.dataDir)]);
  await world.settled();
  await restoreByHand(cluster, world.file, 'new-token', [node]);
  await cluster.must(await confirmedRestore(world));
  expect(await world.keys()).toBe(snapshotKeys);
  expectExit(await world.undo(), 0);
  await world.settled();
  expect(await world.keys()).toBe(latestKeys);
});
