/**
 * Runs one pair of test/worlds/pairs/tables.ts on a simulated cluster. The simulator has no `status`, so it checks the
 * agents and the resumption of commands, but not the printed advice. The seed chooses the etcd version, the service
 * manager and the timing.
 */
import { type FaultConditionName, type FaultPair, faultPairs, type OutageName } from '../pairs/tables.js';
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { quotaBytes } from './maintenance-schedule.js';
import { type SimulationResult, verifyAcknowledgedWrites } from './run-seed.js';
import { randomFaultSchedule } from './schedule.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import type { SimHost } from './sim-host.js';
import { SimLoad } from './sim-load.js';
import { SimWriters } from './sim-writers.js';

interface FaultContext {
  readonly cluster: SimCluster;
  readonly faults: SimFaults;
  readonly on: readonly SimHost[];
}

/** Injects a fault. If it needs work on a host, that work is done after `outageMs`. */
type Inject = (scene: FaultContext) => Promise<void> | void;

const outageMs = 6 * 60_000;
/** Writes must be back while both faults still last. */
const writesMsMax = 4 * 60_000;
const healthyMsMax = 15 * 60_000;
const operatorMs = 20_000;

/** A string says why the simulator cannot model the case. */
const conditions: Readonly<Record<FaultConditionName, Inject | string>> = {
  nospace: 'no compact, defrag or alarm command',
  async 'nospace-with-maintenance'({ cluster }) {
    const load = new SimLoad(cluster);
    void load.write({ keys: 1, writes: 1_000, valueBytes: 4 * 1024 ** 2, everyMs: 0 });
    const isFull = () => cluster.nodes.some((node) => cluster.etcd.disk(node)?.applied.alarms.length);
    await until(cluster, 'the database does not fill', isFull);
    load.stop();
  },
  'full-disk'({ cluster, on: [host] }) {
    const member = host!.disk.member(cluster.dataDir)!;
    host!.disk.full = true;
    member.damage = { exitCode: 1, lastWords: '{"level":"fatal","error":"write: no space left on device"}' };
    host!.service.kill();
    cluster.clock.after(outageMs, () => {
      host!.disk.full = false;
      delete member.damage;
    });
  },
  'hung-member': hang,
  'hung-majority': hang,
  async 'paused-healing'(scene) {
    await scene.faults.inject({ kind: 'pause', on: 'all', forMs: 2 * 60 * 60_000 });
    await scene.cluster.clock.runUntil(scene.cluster.clock.nowMs + 3_000);
    hang(scene);
    scene.cluster.clock.after(operatorMs, () => void scene.faults.inject({ kind: 'resume', on: 'all' }));
  },
  'interrupted-apply': (scene) => interrupt(scene, 'changeSettings', 'answer of etcd.restart'),
  'interrupted-rotation': 'no certificates',
  'interrupted-restore': (scene) => interrupt(scene, 'restore', 'operation.place'),
  'unverified-restore': (scene) => interrupt(scene, 'restore', 'answer of operation.start'),
  'dns-outage': 'no DNS',
  'slow-leader': 'no status command',
};

const outages: Readonly<Record<OutageName, Inject | string>> = {
  'agent-stopped': ({ on: [host] }) => host!.killAgent(outageMs),
  'agent-frozen': ({ on: [host] }) => host!.stopAgent(outageMs),
  'etcd-down'({ cluster: { clock }, on: [host] }) {
    const untilMs = clock.nowMs + outageMs;
    const kill = () => {
      host!.service.kill();
      if (clock.nowMs < untilMs) clock.after(50, kill);
    };
    kill();
  },
  'host-dead': ({ on: [host] }) => host!.powerCut(outageMs),
  'host-lost': 'no member remove without every agent',
  'stale-state': 'no state import',
};

export const simulatedFaultPairs: readonly FaultPair[] = faultPairs.filter(
  ({ condition, missing }) =>
    typeof conditions[condition] !== 'string' && typeof outages[missing] !== 'string',
);

/** The cases that the simulator skips, with the reasons. */
export const unmodelledFaults: readonly string[] = Object.entries({ ...conditions, ...outages }).flatMap(
  ([name, row]) => (typeof row === 'string' ? [`${name} (${row})`] : []),
);

export async function runFaultPair(name: string, seed: number): Promise<SimulationResult> {
  const pair = simulatedFaultPairs.find((each) => each.name === name)!;
  const chance = new SimChance(`${name} ${seed}`);
  const { version, flavour } = randomFaultSchedule(chance.stream('schedule'));
  const invariants = new SafetyInvariants();
  const cluster = await SimCluster.start({
    ...{ chance, version, flavour, nodes: pair.nodes, ...optionsOf(pair) },
    observer: invariants.observer,
    onAction: (node, action) => invariants.onAction(node, action),
  });
  const { clock, log } = cluster;
  log.add('seed', `${name} ${seed}: etcd ${version}, ${flavour}`);
  invariants.watch(cluster);
  cluster.operator.retryMs = operatorMs;
  const faults = await SimFaults.of(cluster);
  const writers = new SimWriters(cluster);
  await clock.runUntil(clock.nowMs + chance.between(15_000, 20_000));

  const steps = [
    [pair.condition, conditions[pair.condition], pair.victims],
    [pair.missing, outages[pair.missing], [pair.missingOn]],
  ] as const;
  for (const [row, inject, nodes] of pair.isMissingFirst ? [...steps].reverse() : steps) {
    invariants.observe();
    log.add('fault', `${row} ${nodes.join()}`);
    await (inject as Inject)({ cluster, faults, on: nodes.map((node) => cluster.host(node)) });
    await clock.runUntil(clock.nowMs + chance.between(0, 2_000));
  }

  const { size } = writers.acknowledged;
  const haveWritesResumed = () => writers.acknowledged.size > size + 10;
  await clock.runUntilDone(() => haveWritesResumed() || invariants.isOver, clock.nowMs + writesMsMax);
  if (!haveWritesResumed()) invariants.note('I6', `no writes for ${writesMsMax / 1000} s`);
  if (!invariants.isOver) await clock.runUntil(clock.nowMs + outageMs);
  if (!invariants.isOver && !(await cluster.becomesHealthy(healthyMsMax)))
    invariants.note('I6', `not healed: ${await cluster.healthProblem()}`);
  writers.end();
  if (!invariants.isOver) await verifyAcknowledgedWrites(cluster, writers, invariants);
  const { breaches, acts } = invariants;
  return { seed: String(seed), breaches, log: log.text(), simulatedMs: clock.nowMs, acts };
}

function optionsOf({ condition }: FaultPair): Partial<SimClusterOptions> {
  if (condition !== 'nospace-with-maintenance') return {};
  const maintenance = {
    minReclaimableBytes: 8 * 1024 ** 2,
    minReclaimablePercent: 50,
    emergencyRetention: 3,
  };
  return { quotaBytes, maintenance, defragmentMs: () => 1_000 };
}

function hang({ on }: FaultContext): void {
  for (const host of on) host.service.hang();
}

/** Kills the command at `step`. The simulated operator then resumes it every `operatorMs` until it succeeds. */
async function interrupt(
  { cluster, faults }: FaultContext,
  kind: 'restore' | 'changeSettings',
  step: string,
): Promise<void> {
  const { coordinator } = cluster;
  let isKilled = false;
  coordinator.onStep = (what) => {
    if (isKilled || !what.startsWith(step)) return;
    isKilled = true;
    cluster.operator.interrupt(operatorMs);
  };
  await faults.inject({ kind });
  await until(cluster, `the command does not reach ${step}`, () => isKilled);
}

async function until({ clock }: SimCluster, failure: string, isDone: () => boolean): Promise<void> {
  await clock.runUntilDone(isDone, clock.nowMs + 120_000);
  if (!isDone()) throw new Error(failure);
}
