/**
 * Runs one seed in which an operator starts a member with `--force-new-cluster`. The agents first handle the two
 * histories alone, under further faults. The operator then chooses one, and the cluster must heal. Finally, every node is
 * repaired again, so that its agent prunes whatever it considers expendable. last-copy-invariant.ts checks throughout.
 */
import type { Fault, FaultTarget, TimedFault } from '../../scenarios/scenario.js';
import { SimChance } from './chance.js';
import type { EtcdProcess } from './etcd-model.js';
import { rulesForVersion } from './etcd-rules.js';
import { cutWal, purgeWal } from './etcd-wal.js';
import { SafetyInvariants } from './invariants.js';
import { LastCopyInvariant } from './last-copy-invariant.js';
import { AgentFaultInjector, injectFaults, type SimulationResult } from './run-seed.js';
import { randomFaultSchedule, randomTransientFaults } from './schedule.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimFaults } from './sim-faults.js';
import { SimWriters } from './sim-writers.js';

/** Longer than the default `removedMs` and a repair. */
const unattendedMs = 100_000;
const healMsMax = 600_000;

/** Successive seeds take turns. */
const situations = [
  'current',
  'stale',
  'partitioned',
  'oneWriteBehind',
  'purged',
  'repairing',
  'silentAgent',
] as const;
type Situation = (typeof situations)[number];

export async function runForcedSeed(
  seed: string,
  planted: Pick<SimClusterOptions, 'parts'>,
): Promise<SimulationResult> {
  const chance = new SimChance(seed);
  const { rounds: _, ...schedule } = randomFaultSchedule(chance.stream('schedule'));
  const situation = situations[Number.parseInt(seed.slice(1), 10) % situations.length]!;
  const invariants = new SafetyInvariants();
  const agentFaults = new AgentFaultInjector(schedule, chance.stream('danger'), () => invariants.observe());
  let run: ForcedRun | undefined;
  const cluster = await SimCluster.start({
    ...{ ...schedule, ...planted, chance },
    // New members must not receive the purged entries either.
    ...(situation === 'purged' && { snapshotCount: 20 }),
    policy: { ...schedule.policy, quarantineMs: 0 },
    observer: {
      ...invariants.observer,
      committed: (entry, ...rest) => {
        invariants.observer.committed?.(entry, ...rest);
        if (entry.command.kind === 'put') run?.onCommittedWrite?.();
      },
    },
    onAction: (node, action) => {
      invariants.onAction(node, action);
      run?.lastCopy.onAction(node, action);
      agentFaults.onAction(node, action);
    },
  });
  cluster.log.add('seed', `${seed} ${situation} ${JSON.stringify(schedule)}`);
  invariants.watch(cluster);
  run = new ForcedRun(cluster, invariants, await SimFaults.of(cluster), chance.stream('forced'));
  await run.fork(situation);
  agentFaults.cluster = cluster;
  await run.leaveUnattended();
  const isHealed = await run.chooseHistory();
  agentFaults.cluster = undefined;
  if (isHealed) await run.pruneQuarantines();
  const { breaches, acts } = invariants;
  return { seed, breaches, log: cluster.log.text(), simulatedMs: cluster.clock.nowMs, acts };
}

class ForcedRun {
  readonly lastCopy: LastCopyInvariant;
  onCommittedWrite: (() => void) | undefined;
  readonly #writers: SimWriters;
  readonly #names: readonly FaultTarget[];
  #forced: FaultTarget;
  #inShell: EtcdProcess | undefined;

  constructor(
    private readonly cluster: SimCluster,
    private readonly invariants: SafetyInvariants,
    private readonly faults: SimFaults,
    private readonly chance: SimChance,
  ) {
    this.#writers = new SimWriters(cluster);
    this.#names = cluster.nodes as readonly FaultTarget[];
    this.#forced = chance.pick(this.#names);
    this.lastCopy = new LastCopyInvariant(
      cluster,
      (key) => this.#writers.acknowledged.has(key),
      (what) => invariants.note('I25', what),
    );
  }

  get #others(): readonly FaultTarget[] {
    return this.#names.filter((node) => node !== this.#forced);
  }

  async fork(situation: Situation): Promise<void> {
    const { chance } = this;
    await this.#wait(chance.between(15_000, 20_000));
    switch (situation) {
      case 'current':
        return this.#force();
      case 'stale':
        await this.#fallBehind();
        return this.#force();
      case 'partitioned':
        await this.#inject({ kind: 'partition', from: [this.#forced], to: this.#others, oneWay: false });
        await this.#wait(chance.between(0, 10_000));
        await this.#force();
        await this.#wait(chance.between(0, 30_000));
        return this.#inject({ kind: 'mendNetwork' });
      case 'oneWriteBehind':
        await this.#loseLeaderAfterWrite();
        await this.#force();
        return this.#inject({ kind: 'mendNetwork' });
      case 'purged':
        await this.#fallBehind();
        await this.#force();
        for (const on of this.#others) await this.#inject({ kind: 'powerCut', on, forMs: 60_000 });
        return this.#purge();
      case 'silentAgent':
        await this.#fallBehind();
        await this.#force();
        return this.#silencePeers();
      case 'repairing':
        await this.#inject({ kind: 'wipe', on: chance.pick(this.#others), etcd: 'killed' });
        await this.#wait(chance.between(0, 6_000));
        if (chance.happens(0.5)) await this.#fallBehind();
        return this.#force();
    }
  }

  async leaveUnattended(): Promise<void> {
    const { chance, cluster } = this;
    const timed: TimedFault[] = randomTransientFaults(chance, this.#names, chance.int(0, 3));
    if (chance.happens(0.25))
      timed.push({
        atMs: 0,
        fault: { kind: 'killAgent', on: this.#forced, forMs: chance.between(20_000, 90_000) },
      });
    // A damaged database leads to a replacement by another rule, although the WAL is intact.
    if (chance.happens(0.25))
      timed.push({
        atMs: chance.between(0, 10_000),
        fault: { kind: 'truncateBolt', on: chance.pick(this.#others) },
      });
    await injectFaults(
      cluster,
      this.faults,
      this.invariants,
      timed.toSorted((a, b) => a.atMs - b.atMs),
    );
    await this.#wait(chance.between(0, unattendedMs));
    if (this.#inShell?.running) {
      cluster.log.add('fault', `the operator stops the shell's etcd on ${this.#forced}`);
      await cluster.settle(this.#inShell.stop(), 10_000);
    }
    await this.#wait(unattendedMs);
  }

  /** Keeps the history that is being served, by replacing each member that waits with another one. */
  async chooseHistory(): Promise<boolean> {
    const { cluster, invariants } = this;
    const untilMs = Math.max(cluster.clock.nowMs, this.faults.longestMs) + healMsMax;
    while (!invariants.isOver && !(await this.#cannotGrow())) {
      if (await cluster.becomesHealthy(10_000)) return true;
      const waiting = this.#names.find((node) => cluster.waitingRules(node).includes('writesLost'));
      if (waiting !== undefined) this.#requestReplacement(waiting);
      if (cluster.clock.nowMs > untilMs) {
        const waits = this.#names.map((node) => `${node}: ${cluster.waitingRules(node).join()}`);
        invariants.note('I6', `not healed: ${await cluster.healthProblem()}; ${waits.join('; ')}`);
      }
    }
    return false;
  }

  /** An agent prunes at the end of a repair, and only if it has a newer quarantine. */
  async pruneQuarantines(): Promise<void> {
    const { cluster, invariants } = this;
    for (const on of this.#names.filter((node) => cluster.host(node).disk.members().length > 1)) {
      if (invariants.isOver) return;
      await this.#inject({ kind: 'truncateBolt', on });
      if (!(await cluster.becomesHealthy(healMsMax)))
        invariants.note('I6', `${on} is not repaired: ${await cluster.healthProblem()}`);
    }
  }

  async #fallBehind(): Promise<void> {
    await this.#inject({ kind: 'stopByHand', on: this.#forced });
    await this.#wait(this.chance.between(1_000, 9_000));
  }

  /** Leaves an acknowledged write only on followers that never learn that it was committed. */
  async #loseLeaderAfterWrite(): Promise<void> {
    const { cluster } = this;
    const leader = cluster.etcd.leadingNode() as FaultTarget;
    if (leader === this.#forced) this.#forced = this.chance.pick(this.#others);
    cluster.network.cut(leader, this.#forced);
    this.onCommittedWrite = () => {
      for (const one of this.#names)
        cluster.network.partition(
          [one],
          this.#names.filter((other) => other !== one),
        );
    };
    const admin = cluster.client(leader);
    void admin.put('last', '1').then(
      () => this.#writers.acknowledged.set('last', '1'),
      () => {},
    );
    await this.#wait(200);
    admin.close();
    this.onCommittedWrite = undefined;
    await this.#inject({ kind: 'wipe', on: leader, etcd: 'killed' });
  }

  async #force(): Promise<void> {
    const { cluster, chance } = this;
    const { service } = cluster.host(this.#forced);
    await cluster.settle(new Promise<void>((resolve) => service.stop(10_000, resolve)), 20_000);
    this.invariants.isForked = true;
    const isInShell = chance.happens(0.3);
    cluster.log.add(
      'fault',
      `--force-new-cluster on ${this.#forced} in ${isInShell ? 'a shell' : 'the service'}`,
    );
    if (isInShell) this.#inShell = service.forceInShell();
    else {
      service.forcesNextStart = true;
      service.start();
      // The start may have to wait for the agent's verification.
      await cluster.clock.runUntilDone(() => !service.forcesNextStart, cluster.clock.nowMs + 15_000);
    }
  }

  /** The forced member writes so much that it no longer has the entries at which the histories could be compared. */
  async #purge(): Promise<void> {
    const disk = this.#dataOf(this.#forced)!;
    await this.#wait(40_000);
    cutWal(disk);
    await this.#wait(15_000);
    this.cluster.log.add('fault', `${this.#forced} purges its WAL`);
    purgeWal(disk);
    for (const node of this.#others) this.lastCopy.movable.add(this.#dataOf(node));
  }

  /** Without learners, a second member costs the quorum until it runs, so the agents never add one. */
  async #cannotGrow(): Promise<boolean> {
    return (
      !rulesForVersion(this.cluster.options.version).learners && (await this.cluster.members())?.length === 1
    );
  }

  /** Leaves the old history on one member, whose agent can reach no other. */
  async #silencePeers(): Promise<void> {
    const [survivor, ...wiped] = this.#others;
    for (const on of [this.#forced, ...wiped])
      await this.#inject({ kind: 'killAgent', on, forMs: 1.5 * unattendedMs });
    for (const on of wiped) await this.#inject({ kind: 'wipe', on, etcd: 'killed' });
    // Until the forced member has passed the survivor's commit index, etcd's status alone reveals the loss.
    await this.#inject({ kind: 'stopAgent', on: survivor!, forMs: 30_000 });
    await this.#wait(unattendedMs);
  }

  #requestReplacement(node: string): void {
    const { cluster } = this;
    this.lastCopy.movable.add(this.#dataOf(node));
    cluster
      .host(node)
      .handleRequest('member.replace', { dryRun: false, by: 'operator' })
      .then(
        ({ accepted }) =>
          cluster.log.add('operator', `member replace ${node}: ${accepted ? 'accepted' : 'refused'}`),
        (error: unknown) => cluster.onCommandError('member replace', error),
      );
  }

  #dataOf(node: string) {
    return this.cluster.host(node).disk.member(this.cluster.dataDir);
  }

  #inject(fault: Fault): Promise<void> {
    return injectFaults(this.cluster, this.faults, this.invariants, [{ atMs: 0, fault }]);
  }

  async #wait(ms: number): Promise<void> {
    const { clock } = this.cluster;
    await clock.runUntilDone(() => this.invariants.isOver, clock.nowMs + ms);
  }
}
