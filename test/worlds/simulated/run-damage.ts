/**
 * Runs one damage seed. A value changes silently on one member, usually the leader, and other members then receive the
 * leader's database while agents restart. The agents must repair the difference or report it, and never discard the last
 * correct copy.
 */
import type { Fault, FaultTarget, TimedFault } from '../../scenarios/scenario.js';
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { type PlantedBug, withFalseObservation } from './planted-bugs.js';
import { injectFaults, type SimulationResult } from './run-seed.js';
import { randomFaultSchedule, randomTransientFaults } from './schedule.js';
import { keysDiffer, SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import { SimWriters } from './sim-writers.js';

const minuteMs = 60_000;
/** Covers the hourly comparison. */
const detectedMsMax = 70 * minuteMs;
const snapshotCount = 20;

/** The ways in which a member gets the leader's database. Successive seeds take turns. */
const routes: readonly ((on: FaultTarget) => readonly TimedFault[])[] = [
  (on) => [at(0, { kind: 'wipe', on, etcd: 'killed' })],
  (on) => [at(0, { kind: 'replaceMember', on })],
  (on) => [at(0, { kind: 'reinstall', on, forMs: 10_000 })],
  (on) => [at(0, { kind: 'repairByHand', on })],
  (on) => [at(0, { kind: 'silence', on }), at(minuteMs, { kind: 'mendNetwork' })],
  (on) => [
    at(0, { kind: 'killAgent', on, forMs: 1.5 * minuteMs }),
    at(0, { kind: 'silence', on }),
    at(minuteMs, { kind: 'mendNetwork' }),
  ],
  (on) => [at(0, { kind: 'powerCut', on, forMs: minuteMs })],
];

export const plantedDamageBugs: Readonly<Record<string, { plant: PlantedBug; breaks: 'I24'; seed: number }>> =
  {
    /** A copy counts as a second vote. */
    copiesVote: {
      breaks: 'I24',
      seed: 1,
      plant: withFalseObservation((observed) => {
        if (observed.hashes.kind !== 'disputed') return observed;
        const [largest = [], ...rest] = observed.hashes.groups;
        if (largest.length < 2) return observed;
        return {
          ...observed,
          hashes: { kind: 'differ', others: rest.flat(), agreeing: largest.length },
          durations: { ...observed.durations, hashDiffers: minuteMs },
        };
      }),
    },
  };

export async function runDamageSeed(
  seed: string,
  planted: Pick<SimClusterOptions, 'parts'>,
): Promise<SimulationResult> {
  const chance = new SimChance(seed);
  const choose = chance.stream('damage');
  const { rounds: _, ...schedule } = randomFaultSchedule(chance.stream('schedule'));
  const invariants = new SafetyInvariants();
  /** The members that the run itself destroys or orders to be replaced. */
  const sacrificed = new Set<string | undefined>();
  const cluster: SimCluster = await SimCluster.start({
    ...{ ...schedule, ...planted, chance, snapshotCount, observer: invariants.observer },
    onAction: (node, action) => {
      invariants.onAction(node, action);
      if (action.kind !== 'memberRemove' || sacrificed.has(action.what)) return;
      if (correctMembers(cluster).join() === action.what)
        invariants.note('I24', `${node} removes ${action.what}, which has the last correct copy`);
    },
  });
  const { clock, etcd } = cluster;
  cluster.log.add('seed', `${seed} ${JSON.stringify(schedule)}`);
  invariants.watch(cluster);
  const writers = new SimWriters(cluster);
  const inject = async (timed: readonly TimedFault[], thenMs: number) => {
    const sorted = timed.toSorted((a, b) => a.atMs - b.atMs);
    await injectFaults(cluster, await SimFaults.of(cluster), invariants, sorted);
    await clock.runUntilDone(() => invariants.isOver, clock.nowMs + thenMs);
  };
  await inject([], 1.5 * minuteMs);

  const names = cluster.nodes as readonly FaultTarget[];
  const damaged = choose.happens(0.8) ? (etcd.leadingNode() as FaultTarget) : choose.pick(names);
  const spared = choose.pick(names.filter((node) => node !== damaged));
  await inject([at(0, { kind: 'diverge', on: damaged, silently: true })], 0);
  const route = routes[Number.parseInt(seed.slice(1), 10) % routes.length]!;
  for (const on of names.filter((node) => node !== damaged && node !== spared)) {
    if (await isUnsettled(cluster)) break;
    sacrificed.add(etcd.disk(on)?.memberId);
    await inject(route(on), 2 * minuteMs);
  }
  const restarts = names.map((on) => at(choose.between(0, 20_000), { kind: 'killAgent', on, forMs: 1_000 }));
  await inject([...restarts, ...randomTransientFaults(choose, names, choose.int(0, 2))], 2 * minuteMs);
  writers.end();

  const untilMs = clock.nowMs + detectedMsMax;
  while (!invariants.isOver) {
    const problem = await cluster.healthProblem();
    const isReported = names.some((node) => cluster.waitingRules(node).includes('dataDisputed'));
    if (problem === (isReported ? keysDiffer : undefined)) break;
    if (clock.nowMs > untilMs)
      invariants.note('I6', problem ?? 'a dispute is reported although the members match');
    await inject([], minuteMs);
  }
  const { breaches, acts } = invariants;
  return { seed, breaches, log: cluster.log.text(), simulatedMs: clock.nowMs, acts };
}

/** Another loss during a repair could cost the quorum. */
async function isUnsettled(cluster: SimCluster): Promise<boolean> {
  return ![undefined, keysDiffer].includes(await cluster.healthProblem());
}

function correctMembers(cluster: SimCluster): string[] {
  return cluster.nodes
    .flatMap((node) => cluster.host(node).disk.member(cluster.dataDir) ?? [])
    .filter(({ applied }) => applied.index > 0 && !applied.store.has('diverged'))
    .map(({ memberId }) => memberId);
}

function at(atMs: number, fault: Fault): TimedFault {
  return { atMs, fault };
}
