/** The coordinator restarts a member, and an operator stops it manually a moment later. */
import { afterEach, expect, test } from 'vitest';
import { SimChance } from './chance.js';
import { restoreRealPorts } from './coordinator-ports.js';
import { SafetyInvariants } from './invariants.js';
import { SimCluster } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';

afterEach(restoreRealPorts);

test.each([300, 600, 900, 1_200])(
  'a member stopped manually %d ms after a rolling restart is started again, not replaced',
  async (laterMs) => {
    const invariants = new SafetyInvariants();
    const cluster = await SimCluster.start({
      chance: new SimChance('by hand'),
      nodes: 3,
      version: '3.4.23',
      flavour: 'systemd',
      policy: { stoppedMs: 10_000, holdMs: 0 },
      observer: invariants.observer,
      onAction: (node, action) => invariants.onAction(node, action),
    });
    invariants.watch(cluster);
    const { clock, dataDir } = cluster;
    await clock.runUntil(clock.nowMs + 15_000);
    const faults = await SimFaults.of(cluster);
    const [node] = faults.nodesOf('follower');
    const { disk, service } = cluster.host(node!);
    const previous = { pid: service.process?.pid, id: disk.member(dataDir)?.memberId };
    await faults.inject({ kind: 'changeSettings' });
    while (service.process === undefined || service.process.pid === previous.pid)
      await clock.runUntil(clock.nowMs + 10);
    await clock.runUntil(clock.nowMs + laterMs);
    await faults.inject({ kind: 'stopByHand', on: 'follower' });
    expect(await cluster.becomesHealthy(120_000), await cluster.healthProblem()).toBe(true);
    expect(disk.member(dataDir)?.memberId).toBe(previous.id);
    expect(invariants.breaches).toEqual([]);
  },
);
