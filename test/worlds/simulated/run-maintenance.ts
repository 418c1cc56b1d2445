/** Runs one maintenance seed: a write load fills the database while faults occur, and the agents must reclaim the space. */
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { MaintenanceInvariants } from './maintenance-invariants.js';
import { type MaintenanceSchedule, maintenanceScheduleOf, quotaBytes } from './maintenance-schedule.js';
import {
  AgentFaultInjector,
  injectFaults,
  type SimulationResult,
  verifyAcknowledgedWrites,
} from './run-seed.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import { SimLoad } from './sim-load.js';
import { SimWriters } from './sim-writers.js';

const minuteMs = 60_000;
/** Allows for several of the slowest defragmentations on each member, and for the backoff after failed ones. */
const progressMsMax = 40 * minuteMs;
/** The backoff after this many failed defragmentations still ends within `progressMsMax`. */
const overrunsMax = 4;
/** How long the agents are watched while there is nothing useful for them to do. */
const idleMs = 4 * minuteMs;
/** Each agent may compact, transfer leadership, defragment and disarm once or twice before it gives up. */
const idleActionsPerNodeMax = 6;

export async function runMaintenance(
  seed: string,
  planted: Pick<SimClusterOptions, 'parts'>,
  scenario?: MaintenanceSchedule,
): Promise<SimulationResult> {
  const chance = new SimChance(seed);
  const schedule = scenario ?? maintenanceScheduleOf(chance.stream('schedule'));
  const invariants = new SafetyInvariants();
  const maintenance = new MaintenanceInvariants(schedule, invariants);
  const agentFaults = new AgentFaultInjector(schedule, chance.stream('danger'), () => invariants.observe());
  const cluster = await SimCluster.start({
    ...schedule,
    ...planted,
    chance,
    quotaBytes,
    defragmentMs: defragmentationTimes(schedule, chance),
    observer: { ...invariants.observer, ...maintenance.observer },
    onAction: (node, action) => {
      invariants.onAction(node, action);
      maintenance.onAction(node, action);
      agentFaults.onAction(node, action);
    },
  });
  cluster.log.add('seed', `${seed} ${JSON.stringify({ ...schedule, faults: undefined })}`);
  invariants.watch(cluster);
  maintenance.watch(cluster);
  const writers = new SimWriters(cluster);
  const run = new MaintenanceRun(cluster, schedule, invariants, maintenance);
  await cluster.clock.runUntil(cluster.clock.nowMs + 15_000);
  agentFaults.cluster = cluster;
  await run.fill();
  agentFaults.cluster = undefined;
  await run.finish();
  if (!invariants.isOver && schedule.maintenance !== undefined)
    await verifyAcknowledgedWrites(cluster, writers, invariants);
  writers.end();
  const { breaches, acts } = invariants;
  return { seed, breaches, log: cluster.log.text(), simulatedMs: cluster.clock.nowMs, acts };
}

/** Only some attempts outlast the agents' timeout. A disk that is always too slow needs an operator, as the manual says. */
function defragmentationTimes({ defragmentMsMax }: MaintenanceSchedule, chance: SimChance): () => number {
  const durations = chance.stream('defragmentation');
  let overruns = 0;
  return () => {
    const ms = defragmentMsMax * durations.between(0.1, 1);
    return ms > minuteMs && ++overruns > overrunsMax ? minuteMs / 2 : ms;
  };
}

class MaintenanceRun {
  readonly #load: SimLoad;
  #isWritten = false;

  constructor(
    private readonly cluster: SimCluster,
    private readonly schedule: MaintenanceSchedule,
    private readonly invariants: SafetyInvariants,
    private readonly maintenance: MaintenanceInvariants,
  ) {
    this.#load = new SimLoad(cluster);
  }

  /** Starts the load, and injects the faults when maintenance becomes due. */
  async fill(): Promise<void> {
    const { cluster, schedule } = this;
    const faults = await SimFaults.of(cluster);
    void this.#load.write(schedule.load).then(async () => {
      if (schedule.workload === 'fragmentation') await this.#load.compact();
      this.#isWritten = true;
    });
    // Without an emergency retention, the agents depend on another component to compact.
    if (schedule.workload === 'history' && schedule.maintenance?.emergencyRetention === undefined)
      void this.#load.compactEvery(30_000);
    const isNearQuota = () => this.#stores().some(({ space }) => space.fileBytes >= 0.75 * quotaBytes);
    await this.#until('the load does not fill the database', () => this.#isWritten || isNearQuota());
    await injectFaults(cluster, faults, this.invariants, schedule.faults);
    if (schedule.isPartMissing === true) {
      await this.#wait(faults.longestMs - cluster.clock.nowMs - 1_000);
      if (!this.#isWritten) this.invariants.note('I6', 'writes do not return while a part is missing');
    }
    await this.#wait(faults.longestMs - cluster.clock.nowMs);
  }

  async finish(): Promise<void> {
    const { workload, maintenance } = this.schedule;
    if (maintenance === undefined) {
      // The database stays full, so the cluster does not become healthy.
      await this.#wait(minuteMs);
      return;
    }
    if (workload === 'liveData') await this.#stayFull();
    else await this.#until('the load cannot finish', () => this.#isWritten);
    await this.#untilHealthy();
    if (workload === 'fragmentation') await this.#reclaim();
    this.#load.stop();
    await this.#untilHealthy();
    if (workload !== 'liveData') this.#checkLoad();
  }

  /** The agents must report the full database and stop trying. After an operator deletes keys, they must recover. */
  async #stayFull(): Promise<void> {
    const { cluster, maintenance, schedule } = this;
    const isReported = () => cluster.nodes.some((node) => cluster.waitingRules(node).includes('quotaFull'));
    const isLooping = () => maintenance.actions > 3 * idleActionsPerNodeMax * schedule.nodes;
    await this.#until(
      'no agent reports that live data fills the quota',
      () => isReported() || isLooping(),
      'I19',
    );
    const before = maintenance.actions;
    await this.#wait(idleMs);
    const actions = maintenance.actions - before;
    if (actions > idleActionsPerNodeMax * schedule.nodes)
      this.invariants.note(
        'I19',
        `${actions} actions in ${idleMs / 1000} s although live data fills the quota`,
      );
    this.#checkLoad();
    this.#load.stop();
    cluster.log.add('fault', 'an operator deletes the keys and compacts');
    const operator = new SimLoad(cluster);
    let isDone = false;
    void operator.delete(schedule.load.keys).then(async () => {
      await operator.compact();
      isDone = true;
    });
    await this.#until('the operator cannot delete the keys', () => isDone);
  }

  /** Routine defragmentation must reach every member if the policy allows it for long enough. */
  async #reclaim(): Promise<void> {
    const { cluster, maintenance } = this;
    const { window, nodes, version } = this.schedule;
    const isOpen =
      window === undefined ? nodes >= 3 : window.fromMs < 10 * minuteMs && window.toMs > 20 * minuteMs;
    // etcd 3.3 does not report how much of its file is in use.
    if (!isOpen || version < '3.4') return this.#wait(idleMs - cluster.clock.nowMs);
    const isDone = (node: string) => {
      const applied = cluster.etcd.disk(node)?.applied;
      return applied !== undefined && (!maintenance.isFragmented(applied) || maintenance.hasAttempted(node));
    };
    await this.#until('a member is never defragmented', () => cluster.nodes.every(isDone));
  }

  #checkLoad(): void {
    const [newest] = this.#stores().sort((a, b) => b.revision - a.revision);
    for (const [key, count] of this.invariants.isOver ? [] : this.#load.acknowledged)
      if (!(Number(newest?.store.get(key)?.value) >= count)) this.invariants.note('I17', `${key} is lost`);
  }

  #stores() {
    return this.cluster.nodes.flatMap((node) => this.cluster.etcd.disk(node)?.applied ?? []);
  }

  async #untilHealthy(): Promise<void> {
    const { cluster, invariants } = this;
    const endMs = cluster.clock.nowMs + progressMsMax;
    while (!invariants.isOver && !(await cluster.becomesHealthy(10_000)))
      if (cluster.clock.nowMs > endMs) invariants.note('I6', `not healed: ${await cluster.healthProblem()}`);
  }

  async #until(failure: string, isDone: () => boolean, invariant: 'I6' | 'I19' = 'I6'): Promise<void> {
    const { clock } = this.cluster;
    const endMs = clock.nowMs + progressMsMax;
    while (!this.invariants.isOver && !isDone()) {
      if (clock.nowMs > endMs) this.invariants.note(invariant, failure);
      await clock.runUntil(clock.nowMs + 250);
    }
  }

  async #wait(ms: number): Promise<void> {
    const { clock } = this.cluster;
    const endMs = clock.nowMs + ms;
    while (!this.invariants.isOver && clock.nowMs < endMs) await clock.runUntil(clock.nowMs + 1_000);
  }
}
