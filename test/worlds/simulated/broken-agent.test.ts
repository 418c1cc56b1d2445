/** Hosts boot with an agent that does not start, or that stops working. */
import { afterEach, expect, test } from 'vitest';
import type { Fault } from '../../scenarios/scenario.js';
import { SimChance } from './chance.js';
import { restoreRealPorts } from './coordinator-ports.js';
import { SafetyInvariants } from './invariants.js';
import { SimCluster } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';

afterEach(restoreRealPorts);

async function start(seed: string) {
  const invariants = new SafetyInvariants();
  const cluster = await SimCluster.start({
    chance: new SimChance(seed),
    nodes: 3,
    version: '3.5.16',
    flavour: 'systemd',
    policy: { holdMs: 0 },
    observer: invariants.observer,
    onAction: (node, action) => invariants.onAction(node, action),
  });
  invariants.watch(cluster);
  const run = (ms: number) => cluster.clock.runUntil(cluster.clock.nowMs + ms);
  await run(15_000);
  const faults = await SimFaults.of(cluster);
  const follower = cluster.host(faults.nodesOf('follower')[0]!);
  const bootWithoutAgent = (nodes: readonly string[]) => {
    for (const host of nodes.map((node) => cluster.host(node))) {
      host.isAgentBroken = true;
      host.powerCut(5_000);
    }
  };
  const fixAgents = () => {
    for (const host of cluster.nodes.map((node) => cluster.host(node))) {
      host.isAgentBroken = false;
      host.startAgent();
    }
  };
  const events = () =>
    follower
      .agent!.reconciler!.healer.events.read(0, 1_000)
      .events.filter(({ rule }) => rule === 'unverifiedStart')
      .map(({ kind }) => kind);
  return { invariants, cluster, run, faults, follower, bootWithoutAgent, fixAgents, events };
}

test('after a power cut with all agents broken, etcd starts two minutes after the boot, and a later agent compares the member', async () => {
  const { invariants, cluster, run, bootWithoutAgent, fixAgents, events } = await start('all broken');
  const running = () => cluster.etcd.running().length;
  bootWithoutAgent(cluster.nodes);
  await run(120_000);
  expect(running()).toBe(0);
  await run(20_000);
  expect(await cluster.leader()).toBeDefined();
  expect(running()).toBe(3);
  fixAgents();
  await run(60_000);
  expect(events()).toEqual(['started', 'done']);
  expect(await cluster.becomesHealthy(60_000), await cluster.healthProblem()).toBe(true);
  expect(invariants.breaches).toEqual([]);
});

test('a later agent replaces a member that started unverified on different data', async () => {
  const { cluster, run, faults, follower, bootWithoutAgent, fixAgents, events } = await start('different');
  const previousId = follower.disk.member(cluster.dataDir)!.memberId;
  bootWithoutAgent([follower.node]);
  await run(200_000);
  await faults.inject({ kind: 'diverge', on: 'follower', silently: true });
  await run(120_000);
  fixAgents();
  await run(180_000);
  expect(events()).toEqual(['started', 'failed']);
  expect(follower.disk.member(cluster.dataDir)!.memberId).not.toBe(previousId);
});

test('a working agent that reaches no peer waits, and etcd starts even if that agent dies', async () => {
  const { cluster, run, follower } = await start('isolated');
  for (const node of cluster.nodes) cluster.host(node).powerCut(node === follower.node ? 5_000 : 3_600_000);
  await run(60_000);
  expect(follower.service.process).toBeUndefined();
  follower.killAgent(3_600_000);
  await run(70_000);
  expect(follower.service.process).toBeDefined();
});

test('a disk that an agent found to be rolled back is not started after a boot without the agent', async () => {
  const { cluster, run, faults, follower, bootWithoutAgent } = await start('rolled back');
  await faults.inject({ kind: 'pause', on: 'all', forMs: 3_600_000 });
  await run(5_000);
  await faults.inject({ kind: 'copyDisk', on: 'follower' });
  const writer = cluster.client(follower.node);
  await cluster.settle(writer.put('later', 'write'), 5_000);
  await run(30_000);
  await faults.inject({ kind: 'rollBack', on: 'follower' });
  await run(60_000);
  expect(cluster.waitingRules(follower.node)).toContain('rejoinRolledBack');
  bootWithoutAgent([follower.node]);
  await run(600_000);
  expect(follower.service.process).toBeUndefined();
});

test('a fixed agent stops a reverted member that started unverified, before a lagging member can form a quorum with it', async () => {
  const { cluster, run, faults, follower, events } = await start('reverted');
  const leader = cluster.host(faults.nodesOf('leader')[0]!);
  const lagging = cluster.host(faults.nodesOf('secondFollower')[0]!);
  await faults.inject({ kind: 'copyDisk', on: 'follower' });
  await cluster.settle(cluster.client(leader.node).put('witnessed', 'write'), 5_000);
  await run(30_000);
  lagging.powerCut(250_000);
  await cluster.settle(cluster.client(leader.node).put('missed', 'write'), 5_000);
  leader.powerCut(500_000);
  follower.isAgentBroken = true;
  await faults.inject({ kind: 'rollBack', on: 'follower' });
  await run(200_000);
  expect(follower.service.process).toBeDefined();
  follower.isAgentBroken = false;
  follower.startAgent();
  await run(200_000);
  expect(follower.service.process).toBeUndefined();
  expect(await cluster.becomesHealthy(400_000), await cluster.healthProblem()).toBe(true);
  expect(events()).toEqual(['started', 'failed']);
});

const operations: Record<string, Fault> = {
  'a repair': { kind: 'replaceMember', on: 'follower' },
  'a restore': { kind: 'restore' },
  'the fencing of the node': { kind: 'restore', without: ['follower'] },
  'the removal of the node': { kind: 'replaceNode', on: 'follower' },
};

test.each(Object.keys(operations))(
  'a host that loses power and its agent just after recording %s does not start etcd',
  async (name) => {
    const { invariants, run, faults, follower, bootWithoutAgent } = await start(name);
    await faults.inject(operations[name]!);
    for (let ms = 0; ms < 60_000 && follower.storedVeto() === undefined; ms++) await run(1);
    expect(follower.storedVeto()).toBeDefined();
    bootWithoutAgent([follower.node]);
    await run(140_000);
    expect(follower.service.process).toBeUndefined();
    expect(invariants.breaches).toEqual([]);
  },
);
