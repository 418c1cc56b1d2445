/**
 * Runs one repair from data loss to completion with at most one injected fault, and checks the same invariants as a
 * seed.
 */
import type { Fault } from '../../scenarios/scenario.js';
import { SimChance } from './chance.js';
import type { EtcdDisk } from './etcd-disk.js';
import { ActionRecorder, type FaultPoint, type RepairAction } from './fault-points.js';
import { SafetyInvariants } from './invariants.js';
import { type SimulationResult, verifyAcknowledgedWrites } from './run-seed.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import { SimWriters } from './sim-writers.js';

export interface RepairTestCase {
  readonly version: string;
  readonly flavour: SimClusterOptions['flavour'];
  /** The fault that destroys the data of one of the three nodes. */
  readonly loss: Extract<Fault, { kind: 'wipe' | 'corruptWal' }>;
}

export interface RepairRunResult extends SimulationResult {
  /** The actions of the repairing agent. */
  readonly steps: readonly RepairAction[];
}

/** Agents start no repair until they have observed the cluster for this long. It elapses before the data loss. */
const watchMs = 1_000;
const warmUpMs = 2_500;
const healMsMax = 120_000;

/** Without an injected fault, the repair runs undisturbed. `parts` replaces parts of the healing logic. */
export async function runRepair(
  { version, flavour, loss }: RepairTestCase,
  injectedFault?: FaultPoint,
  parts?: SimClusterOptions['parts'],
): Promise<RepairRunResult> {
  const seed = `${version} ${loss.kind} ${loss.on}`;
  const invariants = new SafetyInvariants();
  const watch = new ActionRecorder(injectedFault);
  /** Every data set that has been on the host since the loss. */
  const knownDataSets = new Set<EtcdDisk>();
  let keep = () => {};
  const cluster = await SimCluster.start({
    chance: new SimChance(seed),
    nodes: 3,
    version,
    flavour,
    policy: { watchMs, holdMs: 0 },
    observer: invariants.observer,
    ...(parts === undefined ? {} : { parts }),
    onAction: (node, action) => {
      if (watch.onAction(node, action)) invariants.onAction(node, action);
      keep();
    },
  });
  const { clock } = cluster;
  invariants.watch(cluster);
  const writers = new SimWriters(cluster);
  await clock.runUntil(clock.nowMs + warmUpMs);
  const faults = await SimFaults.of(cluster);
  const [node] = faults.nodesOf(loss.on);
  const { disk } = cluster.host(node!);
  const lost = disk.member(cluster.dataDir)?.memberId;

  await faults.inject(loss);
  keep = () => {
    for (const member of disk.members()) knownDataSets.add(member.disk);
  };
  watch.begin(cluster, node!);
  if (!(await cluster.becomesHealthy(healMsMax)))
    invariants.note('I6', `not healed within ${healMsMax} ms: ${await cluster.healthProblem()}`);
  await verifyAcknowledgedWrites(cluster, writers, invariants);
  writers.end();

  keep();
  const present = new Set(disk.members().map((member) => member.disk));
  for (const { memberId } of [...knownDataSets].filter((each) => !present.has(each)))
    invariants.note('I5', `the data of ${memberId} is not on ${node} any more`);
  if (disk.member(cluster.dataDir)?.memberId === lost)
    invariants.note('I6', `${node} is still member ${lost}`);
  if (injectedFault !== undefined && !watch.hasInjected) throw new Error('the fault was never injected');
  const { breaches, acts } = invariants;
  return {
    seed,
    breaches,
    log: cluster.log.text(),
    simulatedMs: clock.nowMs,
    acts,
    steps: watch.acts,
  };
}
