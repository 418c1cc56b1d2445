/** Runs one scenario in the simulator and checks the same invariants as a seed. */
import type { FaultScenario } from '../../scenarios/scenario.js';
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { type SimulationResult, verifyAcknowledgedWrites } from './run-seed.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import type { ServiceManagerKind } from './sim-services.js';
import { SimWriters } from './sim-writers.js';

export interface ScenarioOptions {
  readonly version: string;
  readonly flavour: ServiceManagerKind;
  readonly seed: string;
}

/** How long the agents must stay idle in a `quiet` outcome and in a `waits` outcome. */
const quietMs = 600_000;
const waitMs = 180_000;

/** `parts` replaces parts of the healing logic with a planted bug. */
export async function runScenario(
  scenario: FaultScenario,
  options: ScenarioOptions,
  parts?: SimClusterOptions['parts'],
): Promise<SimulationResult> {
  const { version, flavour, seed } = options;
  const chance = new SimChance(seed);
  const invariants = new SafetyInvariants();
  const cluster = await SimCluster.start({
    chance,
    nodes: scenario.nodes,
    version,
    flavour,
    observer: invariants.observer,
    ...(parts === undefined ? {} : { parts }),
    onAction: (node, action) => invariants.onAction(node, action),
  });
  cluster.log.add('scenario', `${scenario.name} ${version} ${flavour}`);
  invariants.watch(cluster);
  const writers = new SimWriters(cluster);
  await cluster.clock.runUntil(cluster.clock.nowMs + 60_000);
  const faults = await SimFaults.of(cluster);
  const { clock } = cluster;
  const { ends } = scenario;
  const replacedNode =
    ends.kind === 'healed' && ends.withNewId !== undefined ? faults.nodesOf(ends.withNewId)[0]! : undefined;
  const previousId = replacedNode === undefined ? undefined : memberOf(replacedNode);
  let startMs = clock.nowMs;
  for (const { atMs, fault } of scenario.faults) {
    await clock.runUntil(startMs + atMs);
    if (invariants.breaches.length > 0) break;
    invariants.observe();
    await faults.inject(fault);
    if (fault.kind === 'restore' || fault.kind === 'moveNode') startMs += await preparationMs(cluster);
  }
  if (invariants.breaches.length === 0) await clock.runUntilDone(() => faults.quiet, clock.nowMs + 300_000);
  if (invariants.breaches.length === 0) await checkOutcome();
  writers.end();
  const { breaches, acts } = invariants;
  return { seed, breaches, log: cluster.log.text(), simulatedMs: clock.nowMs, acts };

  function memberOf(node: string): string | undefined {
    return cluster.etcd.running().find((each) => each.node === node && each.ready)?.memberId;
  }

  async function checkOutcome(): Promise<void> {
    switch (ends.kind) {
      case 'healed': {
        const endMs = Math.max(faults.longestMs, clock.nowMs) + ends.withinMs;
        if (
          replacedNode !== undefined &&
          !(await clock.runUntilDone(() => memberOf(replacedNode) !== previousId, endMs))
        )
          invariants.note('I6', `${replacedNode} is still member ${previousId}`);
        if (!(await cluster.becomesHealthy(endMs - clock.nowMs)))
          invariants.note('I6', `not healed within ${ends.withinMs} ms: ${await cluster.healthProblem()}`);
        await verifyAcknowledgedWrites(cluster, writers, invariants);
        return;
      }
      case 'quiet':
        await clock.runUntil(clock.nowMs + quietMs);
        return;
      case 'waits': {
        const actsBefore = invariants.acts;
        await clock.runUntil(clock.nowMs + waitMs);
        const [node] = faults.nodesOf(ends.on);
        const rules = cluster.waitingRules(node!);
        if (!rules.includes(ends.rule))
          invariants.note(
            'I6',
            `${node} does not wait for ${ends.rule} but for: ${rules.join(', ') || 'nothing'}`,
          );
        if (invariants.acts > actsBefore) invariants.note('I6', `${node} acted although it should wait`);
        await verifyAcknowledgedWrites(cluster, writers, invariants);
      }
    }
  }
}

/** Waits until a restore or a move has inspected the nodes and begun, so that later faults hit the change itself. */
async function preparationMs({ clock, coordinator }: SimCluster): Promise<number> {
  const startMs = clock.nowMs;
  const before = coordinator.record.generation;
  const hasBegun = () => {
    const { underWay, moving, generation } = coordinator.record;
    return underWay !== undefined || (moving !== undefined && generation > before);
  };
  await clock.runUntilDone(hasBegun, startMs + waitMs);
  return clock.nowMs - startMs;
}
