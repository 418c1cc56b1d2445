/**
 * Reboots every host, in a random order and with any overlap. With sound disks, no start may wait needlessly. In the other
 * seeds, one host returns with a rolled-back disk while another may be cut off, and no start may risk a write.
 */
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { type SimulationResult, verifyAcknowledgedWrites } from './run-seed.js';
import { randomFaultSchedule } from './schedule.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import type { SimHost } from './sim-host.js';
import { SimWriters } from './sim-writers.js';
import { StartDelays } from './start-delays.js';

const healMsMax = 600_000;

/** When the next host leaves, relative to this host's boot. */
const pauses: readonly ((choose: SimChance, offMs: number) => number)[] = [
  (choose, offMs) => -choose.between(0, offMs),
  () => 0,
  (choose) => choose.between(0, 3_000),
  (choose) => choose.between(3_000, 15_000),
  (choose) => choose.between(15_000, 400_000),
];

interface Round {
  readonly cluster: SimCluster;
  readonly choose: SimChance;
  readonly invariants: SafetyInvariants;
  readonly delays: StartDelays;
}

export async function runRebootSeed(
  seed: string,
  planted: Pick<SimClusterOptions, 'parts'>,
): Promise<SimulationResult> {
  const chance = new SimChance(seed);
  const choose = chance.stream('reboots');
  const { rounds: _, ...schedule } = randomFaultSchedule(chance.stream('schedule'));
  const rollsBack = choose.happens(0.3);
  const checkMs = choose.happens(0.25) ? choose.int(2_000, 20_000) : 0;
  const invariants = new SafetyInvariants();
  const cluster = await SimCluster.start({
    ...schedule,
    ...planted,
    chance,
    observer: invariants.observer,
    onAction: (node, action) => invariants.onAction(node, action),
  });
  const { clock } = cluster;
  cluster.log.add('seed', `${seed} ${JSON.stringify({ ...schedule, rollsBack, checkMs })}`);
  invariants.watch(cluster);
  const writers = new SimWriters(cluster);
  for (const node of cluster.nodes) cluster.host(node).checkMs = checkMs;
  await clock.runUntil(clock.nowMs + 30_000);

  const round = { cluster, choose, invariants, delays: new StartDelays(cluster, invariants) };
  if (rollsBack) await rebootWithRollback(round);
  else {
    round.delays.watch();
    await rebootAll(round);
    await rebootAll(round);
  }

  const isHealthy = await cluster.becomesHealthy(healMsMax);
  if (!isHealthy && !invariants.isOver) invariants.note('I6', `not healed: ${await cluster.healthProblem()}`);
  writers.end();
  if (!invariants.isOver) await verifyAcknowledgedWrites(cluster, writers, invariants);
  const { breaches, acts } = invariants;
  return { seed, breaches, log: cluster.log.text(), simulatedMs: clock.nowMs, acts };
}

async function rebootAll(round: Round): Promise<void> {
  const { cluster, choose } = round;
  // An operator's script uses the same pause for every host.
  const fixedPause = choose.happens(0.5) ? choose.pick(pauses) : undefined;
  for (const node of choose.shuffled(cluster.nodes))
    await reboot(round, cluster.host(node), fixedPause ?? choose.pick(pauses));
  await cluster.clock.runUntilDone(
    () => cluster.nodes.every((node) => cluster.host(node).powered),
    cluster.clock.nowMs + healMsMax,
  );
}

async function rebootWithRollback(round: Round): Promise<void> {
  const { cluster, choose } = round;
  const { clock, network, log } = cluster;
  const [first, ...others] = choose.shuffled(cluster.nodes).map((node) => cluster.host(node));
  // Only a minority can miss writes.
  const cutOff = choose.happens(0.5) ? others.slice(others.length / 2) : [];
  for (const { node } of cutOff) {
    log.add('fault', `${node} is cut off`);
    network.disconnect(node);
  }
  clock.after(choose.between(20_000, 40_000), () => network.healAll());
  await clock.runUntil(clock.nowMs + choose.between(0, 10_000));
  const copy = first!.disk.copy();
  await clock.runUntil(clock.nowMs + choose.between(1_000, 15_000));
  await reboot(round, first!, choose.pick(pauses), () => {
    log.add('fault', `the disk of ${first!.node} is rolled back`);
    first!.disk.restore(copy);
  });
  for (const host of others) await reboot(round, host, choose.pick(pauses));
}

/** Returns when the next host is due to leave. */
async function reboot(
  { cluster: { clock, log }, choose, invariants, delays }: Round,
  host: SimHost,
  pauseOf: (typeof pauses)[number],
  whileOff = (): void => {},
): Promise<void> {
  if (invariants.isOver) return;
  const isClean = choose.happens(0.6);
  const offMs = choose.happens(0.9) ? choose.between(3_000, 40_000) : choose.between(40_000, 400_000);
  log.add('fault', `${host.node} ${isClean ? 'shuts down' : 'loses power'} for ${Math.round(offMs)} ms`);
  invariants.observe();
  delays.noteDeparture(host.node, isClean);
  if (isClean) host.shutDown(offMs, choose.happens(0.5) ? 0 : choose.between(0, 10_000));
  else host.powerCut(offMs);
  await clock.runUntilDone(() => !host.powered, clock.nowMs + healMsMax);
  whileOff();
  await clock.runUntil(clock.nowMs + offMs + pauseOf(choose, offMs));
}
