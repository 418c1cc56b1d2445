/** Runs one cluster restore or undo with at most one injected fault, and checks the same invariants as a seed. */

import { SimChance } from './chance.js';
import type { EtcdDisk } from './etcd-disk.js';
import { ActionRecorder, type FaultPoint, type RepairAction } from './fault-points.js';
import { Invariants } from './invariants.js';
import { type Verdict, verifyAcknowledgedWrites } from './run-seed.js';
import { type ClusterOptions, SimCluster } from './sim-cluster.js';
import { SimWriters } from './sim-writers.js';

export interface Operation {
  readonly kind: 'restore' | 'undo';
  readonly version: string;
  readonly flavour: ClusterOptions['flavour'];
}

/**
 * A fault at an action of one host, or at a coordinator step: sending a call, receiving a response or writing the
 * record.
 */
export type OperationFault = FaultPoint | { readonly victim: 'coordinator'; readonly step: number };

export interface OperationVerdict extends Verdict {
  /** The actions of the target host's agent. */
  readonly steps: readonly RepairAction[];
  readonly commandSteps: readonly string[];
}

const targetNode = 'etcd1';
const watchMs = 1_000;
const warmUpMs = 2_500;
const operationMsMax = 120_000;
const healMsMax = 60_000;
/** The delay before the operator reruns a killed or failed command. */
const awayMs = 1_000;

export async function runOperation(
  { kind, version, flavour }: Operation,
  injectedFault?: OperationFault,
): Promise<OperationVerdict> {
  const seed = `${version} ${kind}`;
  const invariants = new Invariants();
  const watch = new ActionRecorder(injectedFault?.victim === 'coordinator' ? undefined : injectedFault);
  /** Every data set that has been in the target host's data directory. */
  const held = new Set<EtcdDisk>();
  let keep = () => {};
  const cluster = await SimCluster.start({
    chance: new SimChance(seed),
    nodes: 3,
    version,
    flavour,
    policy: { watchMs, holdMs: 0 },
    observer: invariants.observer,
    onAction: (node, action) => {
      if (watch.onAction(node, action)) invariants.onAction(node, action);
      keep();
    },
  });
  const { clock, coordinator } = cluster;
  const { disk } = cluster.host(targetNode);
  coordinator.againMs = awayMs;
  invariants.watch(cluster);
  const writers = new SimWriters(cluster);
  await clock.runUntil(clock.nowMs + warmUpMs);
  keep = () => {
    const there = disk.member(cluster.dataDir);
    if (there !== undefined) held.add(there);
  };
  const whole = { without: [], from: undefined };
  if (kind === 'undo') {
    await cluster.settle(coordinator.restore(whole), operationMsMax);
    await clock.runUntil(clock.nowMs + warmUpMs);
  }

  const commandSteps: string[] = [];
  let isInjected = false;
  coordinator.onStep = (what) => {
    commandSteps.push(what);
    if (
      isInjected ||
      injectedFault?.victim !== 'coordinator' ||
      commandSteps.length - 1 !== injectedFault.step
    )
      return;
    isInjected = true;
    cluster.log.add('inject', `coordinator at ${what}`);
    coordinator.kill(awayMs);
  };
  watch.begin(cluster, targetNode);
  const work = kind === 'undo' ? coordinator.undo([]) : coordinator.restore(whole);
  await cluster.settle(work, operationMsMax).catch((error: Error) => invariants.note('I6', error.message));
  watch.end();
  if (!(await cluster.becomesHealthy(healMsMax)))
    invariants.note('I6', `not healed within ${healMsMax} ms: ${await cluster.healthProblem()}`);
  await verifyAcknowledgedWrites(cluster, writers, invariants);
  writers.end();

  keep();
  const there = new Set(disk.members().map((member) => member.disk));
  for (const { clusterId, memberId } of [...held].filter((each) => !there.has(each)))
    invariants.note('I5', `the data of ${memberId} of ${clusterId} is not on ${targetNode} any more`);
  if (injectedFault !== undefined && !isInjected && !watch.hasInjected)
    throw new Error('the fault was never injected');
  const { breaches, acts } = invariants;
  return {
    seed,
    breaches,
    log: cluster.log.text(),
    simulatedMs: clock.nowMs,
    acts,
    steps: watch.acts,
    commandSteps,
  };
}
