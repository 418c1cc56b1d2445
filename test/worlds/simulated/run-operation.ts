/** Runs one coordinator operation with at most one injected fault, and checks the same invariants as a seed. */

import { isDeepStrictEqual } from 'node:util';
import { readCertificate } from '@etcd-agent/pki';
import { SimChance } from './chance.js';
import type { RequestsInFlight } from './coordinator-ports.js';
import type { EtcdDisk } from './etcd-disk.js';
import { ActionRecorder, type FaultPoint, type RepairAction } from './fault-points.js';
import { SafetyInvariants } from './invariants.js';
import { type SimulationResult, verifyAcknowledgedWrites } from './run-seed.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import type { SimOperator } from './sim-operator.js';
import { SimWriters } from './sim-writers.js';

const targetNode = 'etcd1';
const upgradedVersion = '3.5.30';

const operations = {
  restore: (operator) => operator.restore([]),
  undo: (operator) => operator.undo([]),
  settings: (operator) => operator.changeSettings(),
  move: (operator) => operator.move(targetNode),
  add: (operator) => operator.add('etcd3'),
  replace: (operator) => operator.add('etcd3', [targetNode]),
  remove: (operator) => operator.remove(targetNode),
  upgrade: (operator) => operator.upgrade(upgradedVersion),
} satisfies Record<string, (operator: SimOperator) => Promise<void>>;

export interface OperationTestCase {
  readonly kind: keyof typeof operations;
  readonly version: string;
  readonly flavour: SimClusterOptions['flavour'];
}

/** A fault at an action of one host, or after one of the coordinator's steps: a kill, or else a `reset` of its connections. */
export type OperationFault =
  FaultPoint | { readonly victim: 'coordinator'; readonly step: number; readonly reset?: RequestsInFlight };

export interface OperationRunResult extends SimulationResult {
  /** The actions of the target host's agent. */
  readonly steps: readonly RepairAction[];
  readonly commandSteps: readonly string[];
  /** Includes the reruns of failed commands. */
  readonly commandRuns: number;
  /** The number of times that any agent has stopped etcd. */
  readonly etcdStops: number;
}

const watchMs = 1_000;
const warmUpMs = 2_500;
const operationMsMax = 120_000;
const healMsMax = 60_000;
/** The delay before the operator reruns a killed or failed command. */
const downtimeMs = 1_000;

export async function runOperation(
  { kind, version, flavour }: OperationTestCase,
  injectedFault?: OperationFault,
): Promise<OperationRunResult> {
  const seed = `${version} ${kind}`;
  const invariants = new SafetyInvariants();
  const watch = new ActionRecorder(injectedFault?.victim === 'coordinator' ? undefined : injectedFault);
  /** Every data set that has been in the target host's data directory. */
  const knownDataSets = new Set<EtcdDisk>();
  let etcdStops = 0;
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
      // A removed member may or may not have exited by itself when its node retires.
      const isLeaving = node === targetNode && kind === 'replace';
      if (action.kind === 'stopEtcd' && !isLeaving) etcdStops += 1;
      keep();
    },
  });
  const { clock, coordinator, operator } = cluster;
  const { disk } = cluster.host(targetNode);
  operator.retryMs = downtimeMs;
  invariants.watch(cluster);
  const writers = new SimWriters(cluster);
  await clock.runUntil(clock.nowMs + warmUpMs);
  keep = () => {
    const present = disk.member(cluster.dataDir);
    if (present !== undefined) knownDataSets.add(present);
  };
  if (kind === 'undo') {
    await cluster.settle(operator.restore([]), operationMsMax);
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
    const { reset } = injectedFault;
    cluster.log.add('inject', `${reset === undefined ? 'coordinator' : `reset (${reset})`} at ${what}`);
    if (reset === undefined) operator.interrupt(downtimeMs);
    else coordinator.resetConnections(reset);
  };
  watch.begin(cluster, targetNode);
  const work = operations[kind](operator);
  await cluster.settle(work, operationMsMax).catch((error: Error) => invariants.note('I6', error.message));
  watch.end();
  if (!(await cluster.becomesHealthy(healMsMax)))
    invariants.note('I6', `not healed within ${healMsMax} ms: ${await cluster.healthProblem()}`);
  await verifyAcknowledgedWrites(cluster, writers, invariants);
  writers.end();
  for (const problem of await unfinishedWork(cluster, kind)) invariants.note('I6', problem);

  keep();
  const present = new Set(disk.members().map((member) => member.disk));
  for (const { clusterId, memberId } of [...knownDataSets].filter((each) => !present.has(each)))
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
    commandRuns: coordinator.runs,
    etcdStops,
  };
}

/** Compares the cluster with the operator's request, because a cluster on which nothing was done is healthy too. */
async function unfinishedWork(cluster: SimCluster, kind: OperationTestCase['kind']): Promise<string[]> {
  const { coordinator, operator, options } = cluster;
  const problems: string[] = [];
  const expect = (what: string, actual: unknown, expected: unknown) => {
    if (!isDeepStrictEqual(actual, expected))
      problems.push(`${what}: ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`);
  };
  const version = kind === 'upgrade' ? upgradedVersion : options.version;
  const { members, etcdVersion, replaces, rollout = [], moving = [], leaving = [] } = coordinator.record;
  const peerURLs = [...operator.addresses.values()].map((address) => `https://${address}:2380`).sort();
  expect('members', (await cluster.members())?.flatMap((member) => member.peerURLs).sort(), peerURLs);
  expect('recorded members', members.flatMap((member) => member.peerURLs).sort(), peerURLs);
  expect('recorded version', etcdVersion, version);
  expect('recorded as pending', [...replaces, ...rollout, ...moving, ...leaving], []);
  expect('restores and undos', coordinator.operations.size, ['restore', 'undo'].indexOf(kind) + 1);
  const departed = [...cluster.hosts.keys()].filter((node) => !operator.addresses.has(node));
  const serials = departed.map(
    (node) => readCertificate(cluster.pki.nodes.get(node)!.etcd.certificate).serial,
  );
  for (const node of cluster.nodes) {
    const host = cluster.host(node);
    const { etcd, pendingRestart } = await cluster.settle(host.handleRequest('node.observe', {}), healMsMax);
    expect(`version of ${node}`, etcd.kind === 'answering' && etcd.version, version);
    expect(`heartbeat of ${node}`, host.spec()?.etcd.heartbeatInterval, operator.heartbeatInterval);
    expect(`settings that await a restart of ${node}`, pendingRestart?.settings, []);
    const accepted = serials.filter((serial) => !host.revoked.etcd.has(serial));
    expect(`certificates of removed nodes that ${node} accepts`, accepted.length, 0);
  }
  return problems;
}
