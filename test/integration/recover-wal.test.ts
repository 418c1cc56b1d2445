/** Quorum recovery from a survivor whose latest acknowledged writes are only in its WAL. */
import { copyFileSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { expectExit, programs, rotatingEtcd, type TestNode, waitFor } from '../support/index.js';
import { hasRelease, releasedPrograms } from '../support/releases.js';
import { quarantinesOn } from '../worlds/loopback/agent-record.js';
import { copyRunning, powerOff, wipe } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { Writer } from '../worlds/loopback/writer.js';

/** A release whose agent cannot replay the WAL. */
const previousRelease = '49b20a35';
const recover = ['recover', '--yes', '--confirm', 'test'];
const patient = { timeoutMs: 240_000 };
const testMsMax = 400_000;

test(
  'recover keeps every acknowledged write in the WAL of a survivor that is still loading',
  async () => {
    const { world, written } = await loseMajority(programs.agent);
    const { stdout } = await world.cluster.must(['recover', '--dry-run']);
    await world.cluster.must(recover, patient);
    await world.expectWritesKept(written);
    expect(stdout).toContain('replay the raft log of etcd0');
    expect(stdout).not.toContain('discarded');
  },
  testMsMax,
);

test.skipIf(!hasRelease(previousRelease))(
  'with an older agent, recover refuses while the survivor makes no progress, and the advised upgrade keeps every write',
  async () => {
    const { world, survivor, written } = await loseMajority((await releasedPrograms(previousRelease)).agent);
    expectExit(await world.cluster.coordinator(recover, patient), 6, 'so that the agent can replay the log');
    expect(quarantinesOn(survivor)).toEqual([]);
    await survivor.terminateAgent();
    survivor.agentProgram = programs.agent;
    await survivor.startAgent();
    await world.cluster.must(recover, patient);
    await world.expectWritesKept(written);
  },
  testMsMax,
);

test.skipIf(!hasRelease(previousRelease))(
  'with an older agent, recover waits until the survivor has loaded, and loses only the entries that the plan counts',
  async () => {
    const { world, survivor, written } = await loseMajority((await releasedPrograms(previousRelease)).agent);
    const { losses } = JSON.parse((await world.cluster.must(['recover', '--dry-run', '-o', 'json'])).stdout);
    const running = world.cluster.startCoordinator(recover, patient);
    await waitFor('recover to wait', () => running.stderr().includes('waiting for etcd to apply'), 120_000);
    rmSync(loadingMarker(survivor));
    expectExit(await running.ended, 0);
    const kept = written.acknowledged.length - Number(losses.unconfirmed);
    await world.expectWritesKept({ ...written, acknowledged: written.acknowledged.slice(0, kept) });
  },
  testMsMax,
);

/** Cuts the power to all hosts. Only a follower keeps its data, and its etcd does not finish loading. */
async function loseMajority(agentProgram: string) {
  const world = await HealingWorld.start({
    version: rotatingEtcd('3.5.30'),
    arrange(cluster) {
      cluster.node('etcd0').agentProgram = agentProgram;
    },
  });
  onTestFinished(() => world.close());
  const [survivor, leader, third] = world.nodes as [TestNode, TestNode, TestNode];
  await world.makeLeader(leader);
  // From here on, a write is acknowledged only once it is in the survivor's WAL.
  await powerOff(third);
  const writer = await Writer.start(world.cluster, 'wal/', [leader]);
  await writer.waitForWrites(5);
  const earlier = copyRunning(survivor);
  await writer.waitForWrites(20);
  const written = await writer.stop();
  await Promise.all([survivor, leader].map(powerOff));
  // etcd commits its database in batches. An earlier copy makes the resulting lag reproducible.
  copyFileSync(join(earlier, 'member/snap/db'), join(survivor.dataDir, 'member/snap/db'));
  for (const node of [leader, third]) await wipe(node, 'running');
  delayLoading(survivor);
  await Promise.all(world.nodes.map((node) => node.startAgent()));
  await waitFor("the survivor's etcd to start", () => survivor.etcdPid(), 60_000);
  return { world, survivor, written };
}

/** The marker is inside the data directory, so it does not delay the restored member. */
function loadingMarker({ dataDir }: TestNode): string {
  return join(dataDir, 'member', 'loading');
}

/** Blocks the member's etcd, the only one that starts without arguments, while the marker exists. */
function delayLoading(node: TestNode): void {
  const directory = join(node.dir, 'slow');
  mkdirSync(directory);
  for (const name of readdirSync(dirname(node.etcd)).filter((each) => each !== 'etcd'))
    symlinkSync(join(dirname(node.etcd), name), join(directory, name));
  const script = `#!/bin/sh
while [ $# = 0 ] && [ -e ${loadingMarker(node)} ]; do sleep 0.2; done
exec ${node.etcd} "$@"
`;
  writeFileSync(join(directory, 'etcd'), script, { mode: 0o755 });
  writeFileSync(loadingMarker(node), '');
  node.configure({ etcdBinary: join(directory, 'etcd') });
}
