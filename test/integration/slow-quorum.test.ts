/** A slow cluster is told apart from one that has lost its quorum. */
import { readFileSync } from 'node:fs';
import { connectEtcd } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { expectExit, kill, rotatingEtcdVersion, waitFor } from '../support/index.js';
import { eventLines, latestEventSequence } from '../worlds/loopback/agent-record.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { skipUnlessPermitted, slowDisk } from '../worlds/loopback/slowness.js';

const claimsLoss = /no quorum|quorumLost|coordinator .*recover\b|cannot accept writes/i;

/** Healing is paused, and the election timeout is long enough for a slow leader to keep its role on a busy machine. */
async function pausedWorld(): Promise<HealingWorld> {
  const world = await HealingWorld.start({
    version: rotatingEtcdVersion('3.7.5'),
    arrange: (cluster) =>
      cluster.writeTopology(
        readFileSync(cluster.topologyFile, 'utf8').replace('electionTimeout: 1000', 'electionTimeout: 8000'),
      ),
  });
  await world.cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
  return world;
}

test('a cluster whose reads time out is degraded while it commits, and has no quorum once two members hang', async (context) => {
  skipUnlessPermitted('slowDisk', context.skip);
  const world = await pausedWorld();
  context.onTestFinished(() => world.close());
  const { cluster, nodes } = world;
  const leader = await world.leader();
  const [follower, other] = await world.followers();
  const endpoint = follower!.clientURL;
  const client = await connectEtcd({ endpoint, ...(await etcdCredentials(cluster)), deadlineMs: 30_000 });
  const writer = setInterval(() => client.put('key', 'value').catch(() => {}), 500);
  context.onTestFinished(() => {
    clearInterval(writer);
    client.close();
  });
  const marks = nodes.map(latestEventSequence);
  const undo = await slowDisk(leader, 3_000);
  await world.waitForExplanation(follower!, 'reads time out, but the cluster still commits writes');

  // A read succeeds now and then, so each command is repeated until all of its reads have timed out.
  const whileSlow = (args: string[], code: number) =>
    waitFor(
      `${args.join(' ')} to report slow reads`,
      async () => {
        const outcome = await cluster.coordinator(args);
        expectExit(outcome, code);
        const output = outcome.stdout + outcome.stderr;
        expect(output).not.toMatch(claimsLoss);
        return /still commits writes|commits writes, but its reads time out/.test(output);
      },
      120_000,
    );
  await Promise.all([
    whileSlow(['status'], 3),
    whileSlow(['health'], 3),
    whileSlow(['recover', '--dry-run'], 6),
  ]);
  expect(nodes.flatMap((node, at) => eventLines(node, marks[at])).join('\n')).not.toMatch(claimsLoss);

  await undo();
  await world.waitUntilHealthy(60_000);
  for (const node of [leader, other!]) kill(node.etcdPid()!, 'SIGSTOP');
  const status = await cluster.coordinator(['status']);
  expectExit(status, 4);
  expect(status.stdout).toContain('NO QUORUM');
  await world.waitForExplanation(follower!, 'waiting (quorumLost)');
  await world.waitForExplanation(follower!, '[etcdHung]');
});
