/**
 * Runs one seed: builds its cluster, injects its faults and returns the verdict. Another run of the same seed must
 * produce an identical log.
 */
import { SimChance } from './chance.js';
import { type InvariantViolation, SafetyInvariants } from './invariants.js';
import {
  type FaultRound,
  type FaultSchedule,
  type OperatorActivity,
  randomFaultSchedule,
} from './schedule.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import type { AgentAction } from './sim-host.js';
import { SimWriters } from './sim-writers.js';

export interface SimulationResult {
  readonly seed: string;
  readonly breaches: readonly InvariantViolation[];
  /** The full log of the run. */
  readonly log: string;
  readonly simulatedMs: number;
  /** The number of membership calls, stops and data moves by agents. */
  readonly acts: number;
}

/** A healable round must heal within this time after its last fault. */
const healMsMax = 600_000;
/** How long the agents must stay idle after quorum is lost. */
const quietMs = 180_000;
/** The maximum number of faults per seed that hit an agent right after its own action. */
const agentFaultsMax = 6;
/** The probability that an agent is suspended after an action, in a round with `briefSuspensions`. */
const suspensionProbability = 0.5;

/** The prefixes of seeds in which an operator acts on the whole cluster. */
export const operatorSeedPrefixes: Readonly<Record<OperatorActivity, string>> = {
  restores: 'r',
  changes: 'c',
};
/** The prefix of the seeds that run-maintenance.ts runs. */
export const maintenanceSeedPrefix = 'm';
/** The prefix of the seeds that run-slowness.ts runs. */
export const slownessSeedPrefix = 's';
/** The prefix of the seeds that run-damage.ts runs. */
export const damageSeedPrefix = 'd';
/** The prefix of the seeds that run-forced.ts runs. */
export const forcedSeedPrefix = 'f';
/** The prefix of the seeds that run-boots.ts runs. */
export const bootSeedPrefix = 'b';

function operatorActivityOf(seed: string): OperatorActivity | undefined {
  return (['restores', 'changes'] as const).find((each) => seed.startsWith(operatorSeedPrefixes[each]));
}

/** `planted` replaces parts of the product with a planted bug. */
export async function runSeed(
  seed: string,
  planted: Pick<SimClusterOptions, 'parts' | 'editRecord'> = {},
): Promise<SimulationResult> {
  const chance = new SimChance(seed);
  const schedule = randomFaultSchedule(chance.stream('schedule'), operatorActivityOf(seed));
  const invariants = new SafetyInvariants();
  const agentFaults = new AgentFaultInjector(schedule, chance.stream('danger'), () => invariants.observe());
  const cluster = await SimCluster.start({
    chance,
    nodes: schedule.nodes,
    version: schedule.version,
    flavour: schedule.flavour,
    policy: schedule.policy,
    observer: invariants.observer,
    ...planted,
    onAction: (node, action) => {
      invariants.onAction(node, action);
      agentFaults.onAction(node, action);
    },
  });
  cluster.log.add('seed', `${seed} ${JSON.stringify({ ...schedule, rounds: undefined })}`);
  invariants.watch(cluster);
  const faults = await SimFaults.of(cluster);
  const writers = new SimWriters(cluster);
  try {
    // Wait until the bootstrap has finished and the agents have persisted each other's log positions.
    await cluster.clock.runUntil(cluster.clock.nowMs + 15_000);
    for (const round of schedule.rounds) {
      agentFaults.cluster = cluster;
      agentFaults.briefSuspensions = round.briefSuspensions === true;
      const bad = await runRound(cluster, faults, invariants, round);
      agentFaults.cluster = undefined;
      if (bad !== undefined) invariants.note('I6', bad);
      if (invariants.isOver) break;
    }
    if (schedule.rounds.at(-1)?.ends !== 'quiet' && !invariants.isOver)
      await verifyAcknowledgedWrites(cluster, writers, invariants);
  } finally {
    writers.end();
  }
  const { breaches, acts } = invariants;
  return { seed, breaches, log: cluster.log.text(), simulatedMs: cluster.clock.nowMs, acts };
}

/** Returns a description of the failure, or undefined if the round ends as required. */
async function runRound(
  cluster: SimCluster,
  faults: SimFaults,
  invariants: SafetyInvariants,
  round: FaultRound,
): Promise<string | undefined> {
  const { clock } = cluster;
  await injectFaults(cluster, faults, invariants, round.faults);
  if (invariants.isOver) return undefined;
  if (round.ends === 'quiet') {
    await clock.runUntil(clock.nowMs + quietMs);
    return undefined;
  }
  const endMs = Math.max(clock.nowMs, faults.longestMs) + healMsMax;
  while (clock.nowMs < endMs && !invariants.isOver) {
    if (await cluster.becomesHealthy(10_000)) return undefined;
  }
  if (invariants.isOver) return undefined;
  return `not healed ${healMsMax / 1000} s after the last fault: ${await cluster.healthProblem()}`;
}

/** Returns when the last fault has been injected and any manual work has finished. */
export async function injectFaults(
  { clock }: SimCluster,
  faults: SimFaults,
  invariants: SafetyInvariants,
  timed: FaultRound['faults'],
): Promise<void> {
  const startMs = clock.nowMs;
  for (const { atMs, fault } of timed) {
    await clock.runUntil(startMs + atMs);
    if (invariants.isOver) return;
    invariants.observe();
    await faults.inject(fault);
  }
  await clock.runUntilDone(() => faults.quiet, clock.nowMs + 120_000);
}

/**
 * Checks I1 again as a client, by reading back every acknowledged write. Writes to a cluster that an operator has since
 * replaced must be absent, unless the snapshot contained them.
 */
export async function verifyAcknowledgedWrites(
  cluster: SimCluster,
  writers: SimWriters,
  invariants: SafetyInvariants,
): Promise<void> {
  const connect = async () => cluster.client((await cluster.leader()) ?? cluster.nodes[0]!);
  let admin = await connect();
  const read = (key: string) => cluster.settle(admin.get(key), 5_000).catch((error: Error) => error);
  for (const [key, value] of writers.acknowledged) {
    let found = await read(key);
    if (found instanceof Error) {
      // The leader may have changed. A cluster of one or two members also pauses for a routine defragmentation.
      const isServing = () => !cluster.etcd.running().some(({ defragmenting }) => defragmenting);
      await cluster.clock.runUntilDone(isServing, cluster.clock.nowMs + 60_000);
      admin.close();
      admin = await connect();
      found = await read(key);
    }
    if (found instanceof Error) {
      invariants.note('I1', `acknowledged write ${key} cannot be read: ${found.message}`);
      break;
    }
    const isPresent = found.kind === 'found' && found.value === value;
    if (isPresent !== invariants.isKept(key))
      invariants.note(
        'I1',
        `acknowledged write ${key} is ${isPresent ? 'present although its cluster was replaced' : 'lost'}`,
      );
  }
  admin.close();
}

/** Kills or suspends agents right after they start an action, so that faults fall between any two steps of a repair. */
export class AgentFaultInjector {
  cluster: SimCluster | undefined;
  briefSuspensions = false;
  #left = agentFaultsMax;

  constructor(
    private readonly schedule: Pick<FaultSchedule, 'agentDanger'>,
    private readonly chance: SimChance,
    /** Samples the cluster state before the fault changes it. */
    private readonly observe: () => void,
  ) {}

  onAction(node: string, action: AgentAction): void {
    const { cluster, chance } = this;
    if (cluster === undefined || this.#left === 0) return;
    const host = cluster.host(node);
    // These files are written continuously and do not indicate a repair.
    const { events, positions, diskVerified, observedLog, peerWait } = host.paths;
    if (
      action.kind === 'file' &&
      [events, positions, diskVerified, observedLog, peerWait].includes(action.change.path)
    )
      return;
    if (!chance.happens(this.briefSuspensions ? suspensionProbability : this.schedule.agentDanger)) return;
    this.#left -= 1;
    const kind = this.briefSuspensions ? 1 : chance.int(0, 5);
    cluster.clock.after(chance.between(0, 20), () => {
      this.observe();
      if (this.briefSuspensions) host.stopAgent(chance.between(200, 4_000));
      else if (kind === 0) host.powerCut(chance.between(2_000, 30_000));
      else if (kind === 1) host.stopAgent(chance.between(1_000, 60_000));
      else host.killAgent(chance.between(200, 5_000));
      cluster.log.add('danger', `${['power cut', 'agent suspended'][kind] ?? 'agent killed'} on ${node}`);
    });
  }
}
