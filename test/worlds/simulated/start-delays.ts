/**
 * I27: After a boot, etcd starts as soon as its agent has checked the disk, unless the manual lists the schedule as one that
 * waits. This is derived from the simulation, independently of the agents' own state.
 */
import type { SafetyInvariants } from './invariants.js';
import { majority } from './majority.js';
import type { SimCluster } from './sim-cluster.js';

const sampleMs = 250;
/** Two observations that time out, which is also the wait of an agent that reaches only a quorum of members. */
const decisionMsMax = 6_000;
const peerWaitMs = 60_000;
/** How long after etcd has exited the other agents know of it. */
const noticedMs = { shutdown: 3_000, powerCut: 12_000 };
/** While another host is down, a poll is usually waiting for it, and must end before the next one can start. */
const runningPollMs = 2_000;
/** How long a witness must have served, with the same members. */
const servedMsMin = 3_000;
/** Less than five minutes by the time between two polls. */
const quorumAgeMsMax = 285_000;
/** The logs are compared when the disk check ends. A host that loses power just then makes a read and a query time out. */
const comparison = { windowMs: 500, timeoutMs: 12_000 };

interface Absence {
  readonly noticedMs: number;
  /** When etcd was first seen to have exited. */
  sinceMs?: number;
  /** By witness: when it last served without this member. */
  readonly witnesses: Map<string, number>;
}

export class StartDelays {
  readonly #absences = new Map<string, Absence>();
  /** By node: since when its agent has been running, and since when it has had no reason to wait. */
  readonly #agentSinceMs = new Map<string, number>();
  readonly #dueSinceMs = new Map<string, number>();
  /** By node: when its agent first lacked the reports of the others, which starts the one-minute wait. */
  readonly #waitSinceMs = new Map<string, number>();
  /** By node: since when it has served with a working agent, under the same leader. */
  readonly #servingSinceMs = new Map<string, number>();
  /** By node: when its comparison with a host that has lost power times out. */
  readonly #comparedMs = new Map<string, number>();
  readonly #returnedMs = new Map<string, number>();
  #leader: string | undefined;
  #servedTerm = 0;

  constructor(
    private readonly cluster: SimCluster,
    private readonly invariants: SafetyInvariants,
  ) {}

  watch(): void {
    this.#observeQuorum();
    for (const node of this.cluster.nodes) this.#check(node);
    if (!this.invariants.isOver) this.cluster.clock.after(sampleMs, () => this.watch());
  }

  noteDeparture(node: string, isClean: boolean): void {
    for (const { witnesses } of this.#absences.values()) witnesses.delete(node);
    // The others have no link to a host that has only just returned, so they notice its shutdown no sooner than a power cut.
    const upMs = this.cluster.clock.nowMs - (this.#returnedMs.get(node) ?? 0);
    const isAnotherDown = this.cluster.nodes.some((other) => other !== node && !this.#agentRuns(other));
    const shutdownMs = noticedMs.shutdown + (isAnotherDown ? runningPollMs : 0);
    const delayMs = isClean && upMs > noticedMs.powerCut ? shutdownMs : noticedMs.powerCut;
    this.#absences.set(node, { noticedMs: delayMs, witnesses: new Map() });
    if (!isClean) this.#interruptComparisons();
  }

  #interruptComparisons(): void {
    const { nowMs } = this.cluster.clock;
    for (const [node, sinceMs] of this.#agentSinceMs)
      if (Math.abs(nowMs - sinceMs - this.cluster.host(node).checkMs) < comparison.windowMs)
        this.#comparedMs.set(node, nowMs + comparison.timeoutMs);
  }

  #observeQuorum(): void {
    const { nodes, etcd, clock } = this.cluster;
    const { nowMs } = clock;
    const leader = etcd.leadingNode();
    const serving = nodes.filter((node) => this.#agentRuns(node) && this.#etcdOf(node)?.ready === true);
    const hasQuorum =
      leader !== undefined && serving.includes(leader) && serving.length >= majority(nodes.length);
    if (!hasQuorum || leader !== this.#leader) this.#servingSinceMs.clear();
    this.#leader = leader;
    if (hasQuorum) this.#servedTerm = etcd.disk(leader)?.hardState.term ?? 0;
    for (const node of nodes)
      noteSince(this.#servingSinceMs, node, hasQuorum && serving.includes(node), nowMs);
    for (const [node, absence] of this.#absences) {
      if (this.#etcdOf(node) === undefined) absence.sinceMs ??= nowMs;
      else if (absence.sinceMs !== undefined) {
        this.#absences.delete(node);
        this.#returnedMs.set(node, nowMs);
      }
      if (nowMs - (absence.sinceMs ?? nowMs) < absence.noticedMs) continue;
      for (const [witness, sinceMs] of this.#servingSinceMs)
        if (nowMs - sinceMs >= servedMsMin) absence.witnesses.set(witness, nowMs);
    }
  }

  #check(node: string): void {
    const { nowMs } = this.cluster.clock;
    const isPending = this.#agentRuns(node) && this.#etcdOf(node) === undefined;
    const pendingMs = noteSince(this.#agentSinceMs, node, isPending, nowMs);
    const isChecked =
      isPending && pendingMs >= this.cluster.host(node).checkMs && nowMs >= (this.#comparedMs.get(node) ?? 0);
    const hasWaited = isPending && (this.#waitSinceMs.has(node) || this.#lacksReports());
    const waitedMs = noteSince(this.#waitSinceMs, node, hasWaited, nowMs);
    const isDue = isChecked && (waitedMs >= peerWaitMs + decisionMsMax || !this.#mayWait(node));
    const dueMs = noteSince(this.#dueSinceMs, node, isDue, nowMs);
    if (dueMs > decisionMsMax)
      this.invariants.note('I27', `${node} has had no reason to delay its start for ${Math.round(dueMs)} ms`);
  }

  /** Whether the hosts without an agent could have formed a quorum with one other member. */
  #lacksReports(): boolean {
    const { nodes } = this.cluster;
    return nodes.filter((node) => !this.#agentRuns(node)).length + 1 >= majority(nodes.length);
  }

  #mayWait(node: string): boolean {
    if (!this.#lacksReports()) return false;
    const { nodes, clock, etcd } = this.cluster;
    const missing = nodes.filter((other) => !this.#agentRuns(other));
    const hasServedWithout = (witness: string, absent: string): boolean => {
      const servedMs = this.#absences.get(absent)?.witnesses.get(witness);
      return servedMs !== undefined && clock.nowMs - servedMs < quorumAgeMsMax;
    };
    // Without pre-vote, a member that runs without a quorum raises its term, so its WAL seems newer than the witness knows.
    const termOf = (name: string): number => etcd.disk(name)?.hardState.term ?? 0;
    return !nodes.some(
      (witness) =>
        (hasServedWithout(witness, node) && termOf(node) <= this.#servedTerm) ||
        missing.every((other) => hasServedWithout(witness, other)),
    );
  }

  #etcdOf(node: string) {
    const { process } = this.cluster.host(node).service;
    return process?.running === true ? process : undefined;
  }

  #agentRuns(node: string): boolean {
    return typeof this.cluster.host(node).listening() !== 'string';
  }
}

/** Returns how long the condition has been true. */
function noteSince(times: Map<string, number>, node: string, isTrue: boolean, nowMs: number): number {
  if (!isTrue) times.delete(node);
  else if (!times.has(node)) times.set(node, nowMs);
  return nowMs - (times.get(node) ?? nowMs);
}
