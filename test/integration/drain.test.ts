/** `etcd-agent drain` on a real cluster of five members, which could lose two. The tests run in order. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import {
  clusterForTest,
  expectBootstrapped,
  expectExit,
  rotatingEtcdVersion,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { powerOff, suspendEtcd, wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

async function drain(node: TestNode, ...args: string[]) {
  const { code, stdout } = await node.agentCommand(['drain', '-o', 'json', ...args], { timeoutMs: 120_000 });
  return { code, ...JSON.parse(stdout) };
}
const tryDrain = (node: TestNode) => drain(node, '--wait', '0');
const refused = (reason: RegExp) => ({ code: 6, result: 'refused', message: expect.stringMatching(reason) });

describe('with five members', () => {
  let world: HealingWorld;
  let a: TestNode;
  let b: TestNode;
  let c: TestNode;
  const drainedNode = async () =>
    JSON.parse((await world.cluster.coordinator(['status', '-o', 'json'])).stdout).drain?.node;

  beforeAll(async () => {
    world = await HealingWorld.start({ version: rotatingEtcdVersion('3.5.30', '3.7.5', '3.3.25'), nodes: 5 });
    [a, b, c] = world.nodes as [TestNode, TestNode, TestNode];
    return () => world.close();
  });
  afterEach(async () => {
    for (const node of world.nodes) await drain(node, '--end');
    await world.waitUntilHealthy(90_000);
  }, 120_000);

  test('of five hosts that ask at once, one is drained, and the others reserve nothing', async () => {
    const results = await Promise.all(world.nodes.map((node) => drain(node, '--wait', '15s')));
    const drained = results.filter(({ code }) => code === 0);
    expect(drained).toMatchObject([{ result: 'drained', until: expect.any(String) }]);
    for (const result of results.filter(({ code }) => code !== 0))
      expect(result).toMatchObject(
        refused(new RegExp(`${drained[0].node} is drained .*nothing is reserved$`)),
      );
    expect(await drainedNode()).toBe(drained[0].node);
  });

  test('the leader hands over, and its etcd keeps running', async () => {
    await world.makeLeader(a);
    const pid = a.etcdPid();
    const { newLeader } = await drain(a);
    expect(newLeader).not.toBe(a.name);
    expect([(await world.leader()).name, a.etcdPid()]).toEqual([newLeader, pid]);
  });

  test('a drain outlives its host and restarts of all agents, and ends when the member serves after a boot', async () => {
    expect(await drain(a)).toMatchObject({ code: 0 });
    await a.terminateAgent();
    await a.startAgent();
    await powerOff(a);
    for (const node of world.nodes.slice(1)) await node.terminateAgent();
    for (const node of world.nodes.slice(1)) await node.startAgent();
    expect(await drain(b, '--wait', '5s')).toMatchObject(refused(/etcd0 is drained/));
    rmSync(a.runDir, { recursive: true });
    await a.startAgent();
    expect(await drain(b, '--wait', '90s')).toMatchObject({ code: 0 });
    expect(await drain(a, '--end')).toMatchObject({ code: 0, result: 'notDrained' });
  });

  test('a repetition does not shorten a drain, and --end on another host names the drained one', async () => {
    await drain(a, '--for', '2h');
    expect(Date.parse((await drain(a)).until) - Date.now()).toBeGreaterThan(3_600_000);
    expect(await drain(b, '--end')).toMatchObject({
      result: 'notDrained',
      message: expect.stringContaining('etcd0'),
    });
  });

  test('a drain expires', async () => {
    expect(await drain(a, '--for', '10s')).toMatchObject({ code: 0 });
    expect(await drain(b, '--wait', '60s')).toMatchObject({ code: 0 });
  });

  test('rolling changes do not start during a drain, but a repair does', async () => {
    expect(await drain(a)).toMatchObject({ code: 0 });
    const pids = world.cluster.etcdPids();
    for (const args of [
      ['restart', '--yes'],
      ['restart', b.name, '--dry-run'],
      ['defrag', '--yes', '--force'],
      ['member', 'move-leader', a.name],
    ]) {
      const outcome = await world.cluster.coordinator(args);
      expectExit(outcome, 6);
      expect(outcome.stderr).toContain('etcd0 is drained');
    }
    expect(world.cluster.etcdPids()).toEqual(pids);
    await world.round(() => wipeDataDir(b, 'killed'), { repaired: [b], withinMs: 90_000 });
    expect(await drainedNode()).toBe(a.name);
  });

  test('a drain waits for a rolling restart', async () => {
    const pids = world.cluster.etcdPids();
    const restart = world.cluster.coordinator(['restart', '--yes'], { timeoutMs: 180_000 });
    const restarted = () => world.nodes.filter((node) => node.etcdPid() !== pids[node.name]).length;
    await waitFor('the first restart', () => restarted() > 0, 90_000, 50);
    expect(await drain(a, '--wait', '110s')).toMatchObject({ code: 0 });
    expect(restarted()).toBe(5);
    expectExit(await restart, 0);
  });

  test('a failed query is not permission', async () => {
    b.pauseAgent();
    try {
      expect(await tryDrain(a)).toMatchObject(refused(/the agent on etcd1 does not respond/));
    } finally {
      b.resumeAgent();
    }
    await suspendEtcd(c);
    expect(await tryDrain(c)).toMatchObject({ code: 6 });
    await world.waitUntilHealthy(90_000);
    await a.terminateAgent();
    expect(await tryDrain(a)).toMatchObject(refused(/the agent on this host does not respond/));
    await a.startAgent();
    expect(await drainedNode()).toBeUndefined();
  });

  test('with two hosts off, no third may go', async () => {
    await powerOff(a);
    await powerOff(b);
    expect(await drain(c, '--wait', '5s')).toMatchObject(
      refused(/because etcd[01] and etcd[01] are not serving/),
    );
    await a.startAgent();
    expect(await drain(c, '--wait', '90s')).toMatchObject({ code: 0 });
    await b.startAgent();
    // This agent has missed the claim.
    await waitFor('the copy', async () => /etcd2 is drained/.test((await tryDrain(b)).message), 60_000, 500);
  });

  test('a snapshot that was taken during a drain does not revive it', async () => {
    const file = join(world.cluster.dir, 'drained.db');
    expect(await drain(a)).toMatchObject({ code: 0 });
    await world.cluster.must(['snapshot', 'save', file]);
    expect(await drain(a, '--end')).toMatchObject({ code: 0, result: 'ended' });
    expect(await drain(b)).toMatchObject({ code: 0 });
    const restored = await world.cluster.must(['restore', file, '--confirm', 'test'], { timeoutMs: 240_000 });
    expect(restored.stderr).toContain(`${b.name} is drained`);
    expect(await drainedNode()).toBe(b.name);
  });
});

test('a host may not go while it runs an unmanaged etcd, and a single voter only with --allow-downtime', async (context) => {
  const cluster = await clusterForTest(context, { nodes: 1 });
  const node = cluster.node('etcd0');
  await cluster.prepare();
  await expectBootstrapped(cluster, await cluster.bootstrap());
  // This agent shares the machine with that etcd, and is not enrolled.
  const stranger = (await clusterForTest(context, { nodes: 1 })).node('etcd0');
  expect(await drain(stranger)).toMatchObject(
    refused(/etcd is running with PID \d+, but the agent does not manage it/),
  );
  expect(await drain(node)).toMatchObject({
    ...refused(/only one voter/),
    next: 'etcd-agent drain --allow-downtime',
  });
  expect(await drain(node, '--allow-downtime')).toMatchObject({ code: 0, result: 'drained' });
  for (const args of [
    ['--for', '30'],
    ['--for', '8d'],
    ['--wait', 'soon'],
    ['--end', '--for', '1h'],
    ['etcd0'],
  ])
    expectExit(await node.agentCommand(['drain', ...args]), 2);
});
