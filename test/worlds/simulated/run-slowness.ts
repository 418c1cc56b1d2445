/**
 * Runs one slowness seed. The leader's disk becomes slow, and leadership must move unless something forbids it. Then
 * the disk of whichever member leads becomes slow while random faults occur, which tests the rate limit.
 */
import type { FaultTarget, TimedFault } from '../../scenarios/scenario.js';
import { SimChance } from './chance.js';
import { SafetyInvariants } from './invariants.js';
import { injectFaults, type SimulationResult, verifyAcknowledgedWrites } from './run-seed.js';
import { healableRound, randomFaultSchedule } from './schedule.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import type { AgentAction } from './sim-host.js';
import { SimSlowDisks } from './sim-slow-disks.js';
import { SimWriters } from './sim-writers.js';

const minuteMs = 60_000;
const intervalMs = 10 * minuteMs;
/** After this time, the slowness of a member dominates its median. */
const knownMs = 45_000;
/** Successive seeds take turns, so that a few seeds cover every situation. */
const situations = ['leader', 'follower too', 'all slow', 'paused', 'agents restart', 'command'] as const;

export async function runSlownessSeed(
  seed: string,
  planted: Pick<SimClusterOptions, 'parts'>,
): Promise<SimulationResult> {
  const chance = new SimChance(seed);
  const choose = chance.stream('slowness');
  const { rounds: _, ...schedule } = randomFaultSchedule(chance.stream('schedule'));
  const situation = situations[Number.parseInt(seed.slice(1), 10) % situations.length]!;
  const syncMs = choose.pick([200, 1_000, 2_400]);
  const slowDisks = new SimSlowDisks(syncMs, chance.stream('delays'));
  const invariants = new SafetyInvariants();
  const transfers = new TransferInvariants(invariants, slowDisks);
  const cluster = await SimCluster.start({
    ...{ ...schedule, ...planted, chance, slowDisks, observer: invariants.observer },
    onAction: (node, action) => {
      invariants.onAction(node, action);
      transfers.onAction(node, action);
    },
  });
  const { clock, etcd, nodes } = cluster;
  cluster.log.add('seed', `${seed} ${JSON.stringify({ ...schedule, situation })}`);
  slowDisks.cluster = cluster;
  invariants.watch(cluster);
  const writers = new SimWriters(cluster);
  const runUntil = (isDone: () => boolean, forMs: number) =>
    clock.runUntilDone(() => invariants.isOver || isDone(), clock.nowMs + forMs);
  const wait = (forMs: number) => runUntil(() => false, forMs);
  const expectTransfer = async (from: string, withinMs: number) => {
    await runUntil(() => ![from, undefined].includes(etcd.leadingNode()), withinMs);
    if (etcd.leadingNode() === from) invariants.note('I22', `the slow ${from} still leads`);
  };
  await wait(15_000);

  const first = etcd.leadingNode()!;
  const followers = nodes.filter((node) => node !== first);
  const alsoSlow = situation === 'all slow' ? followers : situation === 'follower too' ? [followers[0]!] : [];
  const faults = await SimFaults.of(cluster);
  if (situation === 'paused') await faults.inject({ kind: 'pause', on: 'all', forMs: 1.5 * minuteMs });
  if (situation === 'command') {
    transfers.blockedUntilMs = clock.nowMs + 1.5 * minuteMs;
    cluster.host(first).agent?.reconciler?.healer.maintenance.block('test', 'a restart', 1.5 * minuteMs);
  }
  slowDisks.set([first, ...alsoSlow]);
  // With two slow voters out of three, an election succeeds only if their votes are fast enough.
  const lacksVotes = situation === 'follower too' && nodes.length === 3 && syncMs > 200;
  if (situation === 'all slow' || lacksVotes) {
    await wait(1.5 * minuteMs);
    slowDisks.set([first]);
  }
  await expectTransfer(first, (situation === 'paused' || situation === 'command' ? 2.5 : 1) * minuteMs);

  const second = etcd.leadingNode() ?? first;
  slowDisks.set([second]);
  const names = nodes.map((_node, index): FaultTarget => `etcd${index}`);
  if (situation === 'agents restart') {
    const restart = (on: FaultTarget): TimedFault => ({
      atMs: 5_000,
      fault: { kind: 'killAgent', on, forMs: 1_000 },
    });
    await injectFaults(cluster, faults, invariants, names.map(restart));
    await expectTransfer(second, intervalMs + minuteMs);
  } else {
    transfers.isOnlySlow = false;
    await wait(choose.between(0, minuteMs));
    await injectFaults(cluster, await SimFaults.of(cluster), invariants, healableRound(choose, names));
    slowDisks.set([etcd.leadingNode() ?? second]);
    await wait(1.5 * minuteMs);
  }

  slowDisks.set([]);
  if (!invariants.isOver && !(await cluster.becomesHealthy(intervalMs)))
    invariants.note('I6', `not healed: ${await cluster.healthProblem()}`);
  if (!invariants.isOver) await verifyAcknowledgedWrites(cluster, writers, invariants);
  writers.end();
  const { breaches, acts } = invariants;
  return { seed, breaches, log: cluster.log.text(), simulatedMs: clock.nowMs, acts };
}

class TransferInvariants {
  /** True until a fault other than slowness or an agent restart has been injected. */
  isOnlySlow = true;
  blockedUntilMs = 0;
  #last: { readonly atMs: number; readonly term: number; readonly boots: string } | undefined;

  constructor(
    private readonly invariants: SafetyInvariants,
    private readonly slowDisks: SimSlowDisks,
  ) {}

  onAction(node: string, action: AgentAction): void {
    const { invariants, slowDisks } = this;
    const { cluster } = slowDisks;
    if (cluster === undefined) return;
    if (this.isOnlySlow && (action.kind === 'stopEtcd' || action.kind === 'memberRemove'))
      invariants.note('I23', `${node} does ${action.kind} although no member has failed`);
    const host = cluster.host(node);
    const rule = host.agent?.reconciler?.healer.lastAssessment()?.plan.decision?.rule;
    if (action.kind !== 'moveLeader' || rule !== 'moveSlowLeader') return;
    const { nowMs } = cluster.clock;
    const target = cluster.etcd.running().find(({ memberId }) => memberId === action.what)?.node;
    if (target !== undefined && slowDisks.slowForMs(target) > knownMs)
      invariants.note('I21', `${node} moves leadership to the slow ${target}`);
    if (Math.max(host.pausedUntilMs(), this.blockedUntilMs) > nowMs)
      invariants.note('I21', `${node} moves leadership during a pause or a command`);
    // A reboot clears the host's record of the last transfer.
    const boots = cluster.nodes.map((name) => cluster.host(name).machine.bootId).join();
    const term = cluster.etcd.disk(node)?.hardState.term ?? 0;
    const last = this.#last;
    if (last?.boots === boots && last.term !== term && nowMs - last.atMs < intervalMs)
      invariants.note(
        'I20',
        `${node} moves leadership ${Math.round(nowMs - last.atMs)} ms after the last transfer`,
      );
    this.#last = { atMs: nowMs, term, boots };
  }
}
