/**
 * Two of three members fail at once. No agent acts, each reports why, and the cluster heals when one member returns.
 */
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { rotatingEtcdVersion, sleep, type TestNode, waitFor } from '../support/index.js';
import { problemsOf } from '../support/problems.js';
import { eventLines, latestEventSequence } from '../worlds/loopback/agent-record.js';
import {
  copyDisk,
  deleteDataFiles,
  powerOff,
  rollBackDataDir,
  shortenWalRecord,
  suspendEtcd,
  wipeDataDir,
} from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

let world: HealingWorld;
let copyOfThird: string;

/** Longer than every policy delay that could trigger an action. */
const quietMs = 6_000;

beforeAll(async () => {
  world = await HealingWorld.start({ version: rotatingEtcdVersion('3.4.23') });
  // The rollback test uses this copy. By then the peers have observed this member for long enough.
  const third = world.nodes[2]!;
  await powerOff(third);
  copyOfThird = copyDisk(third);
  await third.startAgent();
  await world.waitUntilHealthy(30_000);
  return () => world.close();
});

// This test runs first, because a change of the voters just before the absence would cause a wait.
test('a returning member does not wait for the next host if the other two served without it', async () => {
  const [first, second, witness] = world.nodes as [TestNode, TestNode, TestNode];
  await world.round(async (writer) => {
    const logLength = witness.agentLog().length;
    await powerOff(first);
    await waitFor('the barrier', () => witness.agentLog().includes(`"absent":"${first.name}"`, logLength));
    await powerOff(second);
    const mark = latestEventSequence(first);
    await first.startAgent();
    await waitFor('quorum', async () => (await world.list([witness])) !== undefined, 90_000);
    expect(eventLines(first, mark).join('\n')).toContain(`${witness.name} confirms that a majority has all`);
    await writer.waitForWrites(2);
    await second.startAgent();
  });
});

test('with two of three members wiped, no agent acts; restoring the data of one heals both', async () => {
  const [first, second, third] = world.nodes as [TestNode, TestNode, TestNode];
  const stash = join(first.dir, 'stash');
  const ids = await Promise.all([first, second].map((node) => world.memberId(node)));
  const marks = world.nodes.map(latestEventSequence);
  await world.round(
    async () => {
      renameSync(join(first.dataDir, 'member'), stash);
      await Promise.all([first.killEtcd(), wipeDataDir(second, 'killed')]);
      await Promise.all([
        ...[first, second].map((node) => world.waitForExplanation(node, 'quorum: ')),
        world.waitForExplanation(third, 'linearizable reads are failing:'),
      ]);
      await sleep(quietMs);
      world.nodes.forEach((node, at) => {
        expect(eventLines(node, marks[at]).filter((line) => !line.startsWith('waiting'))).toEqual([]);
      });
      for (const [node, at] of [
        [first, 0],
        [second, 1],
      ] as const)
        expect(eventLines(node, marks[at]).join('\n')).toMatch(/waiting rejoinDataGone .*quorum: /);
      const status = await world.cluster.coordinator(['status', '-o', 'json']);
      expect(status.code, status.stdout + status.stderr).toBe(4);
      expect(problemsOf(status)[0]).toMatchObject({
        id: 'dataMissing',
        nodes: [first.name, second.name],
        action: { command: expect.stringMatching(/ recover$/) },
      });
      renameSync(stash, join(first.dataDir, 'member'));
    },
    { repaired: [second] },
  );
  expect(await world.memberId(first)).toBe(ids[0]);
  world.expectRepaired(second, 'rejoinDataGone', ids[1]!);
});

test('a running member with deleted files keeps voting, and is replaced once a stopped peer returns', async () => {
  const [first, second] = world.nodes as [TestNode, TestNode, TestNode];
  const oldId = await world.memberId(first);
  const pid = first.etcdPid();
  await world.round(
    async (writer) => {
      await powerOff(second);
      // Peers detect the failure by their own timeouts. Ignore the events from before that.
      await world.waitForExplanation(first, `both unreachable on ${second.name}`);
      const mark = latestEventSequence(first);
      deleteDataFiles(first);
      await sleep(quietMs);
      // These writes need its vote.
      await writer.waitForWrites(5);
      expect(eventLines(first, mark).filter((line) => !line.startsWith('waiting'))).toEqual([]);
      expect(first.etcdPid()).toBe(pid);
      await second.startAgent();
    },
    { repaired: [first] },
  );
  world.expectRepaired(first, 'rejoinDataGone', oldId);
});

test('after a total power loss, a host with a rolled-back disk rejoins instead of starting etcd', async () => {
  const third = world.nodes[2]!;
  const oldId = await world.memberId(third);
  const mark = latestEventSequence(third);
  await world.round(
    async () => {
      await Promise.all(world.nodes.map(powerOff));
      rollBackDataDir(third, copyOfThird);
      await Promise.all(world.nodes.map((node) => node.startAgent()));
    },
    { repaired: [third] },
  );
  world.expectRepaired(third, 'rejoinRolledBack', oldId);
  expect(eventLines(third, mark).filter((line) => line.includes(' startEtcd: '))).toEqual([]);
});

test('a member with a corrupt WAL is not started while the only other copy of recent writes is offline', async () => {
  const [broken, good, stale] = world.nodes as [TestNode, TestNode, TestNode];
  const oldId = await world.memberId(broken);
  const mark = latestEventSequence(broken);
  await world.round(
    async (writer) => {
      stale.pauseAgent();
      await suspendEtcd(stale);
      // From here on, only the other two members form a quorum.
      await sleep(4_000);
      await writer.waitForWrites(2);
      await suspendEtcd(broken);
      shortenWalRecord(broken.dataDir);
      await powerOff(good);
      await broken.killEtcd();
      process.kill(stale.etcdPid()!, 'SIGCONT');
      stale.resumeAgent();
      await sleep(quietMs);
      expect(await world.list([broken, stale]), 'a quorum without the last writes').toBeUndefined();
      await world.waitForExplanation(broken, '[dataDamaged]');
      await good.startAgent();
    },
    // The returning host does not wait, because both peers respond.
    { repaired: [broken] },
  );
  world.expectRepaired(broken, 'rejoinCorrupt', oldId);
  expect(eventLines(broken, mark).filter((line) => line.includes(' startEtcd: '))).toEqual([]);
});

// This test runs last, because it leaves an agent with a shortened timer.
test('after two of three hosts lose power, the first to return waits for the other before it starts etcd', {
  tags: 'extended',
}, async () => {
  const [first, second, third] = world.nodes as [TestNode, TestNode, TestNode];
  const ids = await Promise.all(world.nodes.map((node) => world.memberId(node)));
  const mark = latestEventSequence(third);
  await world.round(async () => {
    await Promise.all([powerOff(first), powerOff(second)]);
    await world.waitForExplanation(third, 'can only start etcd');
    await sleep(quietMs);
    expect(eventLines(third, mark).filter((line) => !line.startsWith('waiting'))).toEqual([]);
    const beforeStart = latestEventSequence(first);
    const startedAt = performance.now();
    await first.startAgent({ ETCD_AGENT_TEST_TIMERS: 'someUnaskedMsMax=15000' });
    await waitFor('quorum', async () => (await world.list([third])) !== undefined, 90_000);
    expect(performance.now() - startedAt).toBeGreaterThan(14_000);
    expect(eventLines(first, beforeStart).join('\n')).toContain(`still waiting for ${second.name}, which`);
    await second.startAgent();
  });
  expect(await Promise.all(world.nodes.map((node) => world.memberId(node)))).toEqual(ids);
});
