/**
 * I26: If a majority has sound data and a working network, the cluster serves soon after those hosts have booted. The
 * checks may be slow, and the agents may be interrupted or unable to reach each other. Two seeds in three run rounds of
 * reboots instead; see run-reboots.ts.
 */
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { majority } from './majority.js';
import { latestTerm, type PlantedBug, withFalseObservation, withFalseWitnesses } from './planted-bugs.js';
import { runRebootSeed } from './run-reboots.js';
import { type SimulationResult, verifyAcknowledgedWrites } from './run-seed.js';
import { randomFaultSchedule } from './schedule.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import type { SimHost } from './sim-host.js';
import { SimWriters } from './sim-writers.js';

/** For the start of the agent and of etcd, and an election. One check and any wait come on top. */
const startMsMax = 15_000;
const peerWaitMs = 60_000;
const bootMs = 20_000;
const foreverMs = 3_600_000;

interface Situation {
  /** Whether a minority is lost, and when. */
  readonly lost?: 'earlier' | 'together';
  readonly blocksAgentPorts?: true;
  readonly interrupt?: (host: SimHost) => void;
}

const situations: readonly Situation[] = [
  {},
  { lost: 'earlier' },
  { lost: 'together' },
  { blocksAgentPorts: true },
  { lost: 'together', interrupt: (host) => host.killAgent(1_000) },
  { blocksAgentPorts: true, interrupt: (host) => host.stopAgent(16_000) },
];

interface BootBug {
  readonly plant: PlantedBug;
  readonly breaks: 'I4' | 'I26' | 'I27';
  readonly seed: number;
}

export const plantedBootBugs: Readonly<Record<string, BootBug>> = {
  /** Waits for the next host of a round, although a majority has this member's writes. */
  barrierIgnored: {
    breaks: 'I27',
    seed: 21,
    plant: withFalseObservation(({ peerWait, ...observed }) => ({
      ...observed,
      peerWait: peerWait && { ...peerWait, quorums: peerWait.quorums.map(({ barrier: _, ...each }) => each) },
    })),
  },
  /** Takes any reachable agent for a witness, even if it has not served since this member stopped. */
  anyPeerIsWitness: {
    breaks: 'I4',
    seed: 135,
    plant: withFalseWitnesses(({ localNode, peers }) => ({
      serving: [],
      absent: [localNode.node],
      barrier: {
        term: latestTerm,
        index: '1',
        voters: [localNode, ...peers].map(({ node }) => ({ node, id: localNode.memberId })),
      },
    })),
  },
  /** Waits for a host that took no part in the last quorum. */
  deadHostAwaited: {
    breaks: 'I26',
    seed: 1,
    plant: withFalseObservation((observed) => ({
      ...observed,
      peerWait: observed.peerWait && { ...observed.peerWait, quorums: [] },
    })),
  },
  /** An interruption restarts the wait. */
  waitRestarts: {
    breaks: 'I26',
    seed: 4,
    plant: withFalseObservation((observed) => ({
      ...observed,
      peerWait: observed.peerWait && { ...observed.peerWait, forMs: observed.watchedMs },
    })),
  },
};

export async function runBootSeed(
  seed: string,
  planted: Pick<SimClusterOptions, 'parts'>,
): Promise<SimulationResult> {
  const number = Number.parseInt(seed.slice(1), 10);
  if (Math.floor(number / (2 * situations.length)) % 3 !== 0) return runRebootSeed(seed, planted);
  const chance = new SimChance(seed);
  const choose = chance.stream('boots');
  const { rounds: _, ...schedule } = randomFaultSchedule(chance.stream('schedule'));
  const { lost, blocksAgentPorts = false, interrupt } = situations[number % situations.length]!;
  const checkMs = Math.floor(number / situations.length) % 2 === 0 ? 0 : choose.int(15_000, 40_000);
  const invariants = new SafetyInvariants();
  const cluster = await SimCluster.start({
    ...schedule,
    ...planted,
    chance,
    observer: invariants.observer,
    onAction: (node, action) => invariants.onAction(node, action),
  });
  const { clock } = cluster;
  cluster.log.add('seed', `${seed} ${JSON.stringify({ ...schedule, lost, blocksAgentPorts, checkMs })}`);
  invariants.watch(cluster);
  const writers = new SimWriters(cluster);
  await clock.runUntil(clock.nowMs + 30_000);

  const hosts = cluster.nodes.map((node) => cluster.host(node));
  const sound = lost === undefined ? hosts : hosts.slice(0, majority(hosts.length));
  for (const host of hosts.slice(sound.length)) host.powerCut(foreverMs);
  if (lost === 'earlier') await clock.runUntil(clock.nowMs + choose.between(45_000, 400_000));
  cluster.network.blocksAgentPorts = blocksAgentPorts;
  for (const host of lost === 'earlier' ? [choose.pick(sound)] : sound) {
    host.checkMs = checkMs;
    host.powerCut(choose.between(5_000, bootMs));
    if (interrupt !== undefined) clock.after(bootMs + choose.between(30_000, 40_000), () => interrupt(host));
  }
  await clock.runUntil(clock.nowMs + bootMs);

  const limitMs = startMsMax + checkMs + (lost === 'together' || blocksAgentPorts ? peerWaitMs : 0);
  const serves = (): boolean =>
    cluster.etcd.running().filter(({ ready }) => ready).length >= majority(hosts.length);
  const hasStarted = await clock.runUntilDone(serves, clock.nowMs + limitMs);
  writers.end();
  if (hasStarted) await verifyAcknowledgedWrites(cluster, writers, invariants);
  else invariants.note('I26', `a sound majority does not serve ${limitMs} ms after its boot`);
  const { breaches, acts } = invariants;
  return { seed, breaches, log: cluster.log.text(), simulatedMs: clock.nowMs, acts };
}
