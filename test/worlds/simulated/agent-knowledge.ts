/**
 * Tracks the raft positions that each agent must have recorded by now, and which peers it can reach. The invariants use
 * this to judge a start on a rolled-back disk. It is derived from the simulation, independently of the agents' own
 * state.
 */
import type { MemberId } from '@etcd-agent/etcd';
import { lastLogEntry } from './etcd-disk.js';
import type { SimCluster } from './sim-cluster.js';

/**
 * After a position has been visible to an agent for this many seconds, the agent has persisted it and reports it to its
 * peers, whatever happens to the agent.
 */
const settledPolls = 30;
/** An agent may act on a response of this age, even if the sender has since exited. */
const responseAgeMsMax = 6_000;

/** A peer may vouch for a member for five minutes after their last quorum. */
const sharedQuorumMsMax = 310_000;
/** An agent notices a change that lasts this long. */
const noticedMs = 15_000;

interface Witness {
  readonly peer: string;
  readonly at: number;
}

export class AgentKnowledge {
  /** Log positions, keyed by agent and member. */
  readonly #observedPositions = new Map<string, { settled: number; pending: number; polls: number }>();
  readonly #rollBacks = new Map<string, number>();
  /** By host: when enough agents were last reachable to intersect every quorum that includes it. */
  readonly #respondedMs = new Map<string, number>();
  /** By host: when its agent first found etcd stopped. */
  readonly #waitingSinceMs = new Map<string, number>();
  /** By host: when its member or its agent was last not working. */
  readonly #impairedMs = new Map<string, number>();
  /** By `PEER HOST MISSING`: when the first two last served while the peer could not reach the third. */
  readonly #sharedQuorumMs = new Map<string, number>();
  /** By `HOST OTHER`: when the first last reached the second. */
  readonly #reachedMs = new Map<string, number>();
  /** By `HOST OTHER`: when the first last failed to reach the second. */
  readonly #missedMs = new Map<string, number>();
  /** By host: the report for which its agent has kept etcd stopped. */
  readonly #proofs = new Map<string, Witness & { readonly id: MemberId }>();

  constructor(private readonly cluster: SimCluster) {}

  /** Finds a peer that has observed the member beyond `index`, and is reachable or has already reported that. */
  findWitness(node: string, id: MemberId, index: number): Witness | undefined {
    this.#forgetWithItsDisk(node);
    const proof = this.#proofs.get(node);
    if (proof?.id === id && proof.at > index) return proof;
    return this.#responding(node)
      .map((peer) => ({ peer, at: this.#observedPositions.get(`${peer} ${id}`)?.settled ?? 0 }))
      .find(({ at }) => at > index);
  }

  /**
   * Returns how long this host's agent has waited for unreachable agents. Returns undefined if it need not wait: enough
   * have responded, or one has recently served with this member and without the others.
   */
  waitedMs(node: string): number | undefined {
    this.observeReachability();
    const { nodes } = this.cluster;
    if (this.#ageMs(this.#respondedMs, node) <= responseAgeMsMax) return undefined;
    const responding = this.#responding(node);
    const missing = nodes.filter((other) => other !== node && !responding.includes(other));
    const vouches = (peer: string): boolean =>
      this.#ageMs(this.#reachedMs, `${node} ${peer}`) <= responseAgeMsMax &&
      missing
        .filter((other) => other !== peer)
        .every((other) => this.#ageMs(this.#sharedQuorumMs, `${peer} ${node} ${other}`) <= sharedQuorumMsMax);
    if (nodes.some(vouches)) return undefined;
    return this.#waitingSinceMs.has(node) ? this.#ageMs(this.#waitingSinceMs, node) : 0;
  }

  /** Called every second, with the hosts whose members are part of a quorum. */
  observeQuorum(serving: readonly string[]): void {
    const { nodes, clock } = this.cluster;
    for (const peer of nodes) {
      const isWorking = serving.includes(peer) && this.#agentRuns(peer);
      if (!isWorking) this.#impairedMs.set(peer, clock.nowMs);
      else if (this.#ageMs(this.#impairedMs, peer) > noticedMs) this.#waitingSinceMs.delete(peer);
      const responding = this.#agentRuns(peer) ? this.#responding(peer) : [];
      for (const other of nodes.filter((each) => each !== peer)) {
        if (!responding.includes(other)) {
          this.#missedMs.set(`${peer} ${other}`, clock.nowMs);
          for (const node of isWorking ? serving : [])
            this.#sharedQuorumMs.set(`${peer} ${node} ${other}`, clock.nowMs);
        } else if (this.#ageMs(this.#missedMs, `${peer} ${other}`) > noticedMs)
          for (const node of nodes) this.#sharedQuorumMs.delete(`${peer} ${node} ${other}`);
      }
    }
  }

  /** Called every second. */
  observePositions(): void {
    const { cluster } = this;
    for (const node of cluster.nodes) this.#forgetWithItsDisk(node);
    for (const node of cluster.nodes) this.#noteProof(node);
    for (const { node, memberId, disk, ready, defragmenting, learners } of cluster.etcd.running()) {
      // An agent records a position only after a successful read.
      const serves = ready && !defragmenting && !cluster.host(node).service.hanging;
      if (memberId === undefined || disk === undefined || !serves) continue;
      // Later versions than 3.3 report a commit index, which replaces the read.
      if (!learners && cluster.options.slowDisks?.readsTimeOut(node)) continue;
      const { index } = disk.applied;
      for (const peer of this.#responding(node)) {
        const key = `${peer} ${memberId}`;
        const observed = this.#observedPositions.get(key);
        if (observed === undefined)
          this.#observedPositions.set(key, { settled: 0, pending: index, polls: 0 });
        else if (observed.polls < settledPolls) observed.polls += 1;
        else this.#observedPositions.set(key, { settled: observed.pending, pending: index, polls: 0 });
      }
    }
  }

  /** Called every second and before each fault. */
  observeReachability(): void {
    const { nodes, clock } = this.cluster;
    for (const node of nodes) {
      const { powered, service } = this.cluster.host(node);
      const responding = this.#responding(node);
      for (const peer of responding) this.#reachedMs.set(`${node} ${peer}`, clock.nowMs);
      if (responding.length >= Math.ceil(nodes.length / 2)) this.#respondedMs.set(node, clock.nowMs);
      if (!powered) this.#waitingSinceMs.delete(node);
      else if (this.#agentRuns(node) && service.process === undefined && !this.#waitingSinceMs.has(node))
        this.#waitingSinceMs.set(node, clock.nowMs);
    }
  }

  #noteProof(node: string): void {
    const { cluster } = this;
    const disk = cluster.host(node).disk.member(cluster.dataDir);
    if (disk === undefined || !cluster.waitingRules(node).includes('rejoinRolledBack')) return;
    const { index } = lastLogEntry(disk);
    const witness = this.findWitness(node, disk.memberId, index);
    // The agent may have heard of a lower position from another peer.
    if (witness !== undefined) this.#proofs.set(node, { ...witness, at: index + 1, id: disk.memberId });
  }

  #ageMs(times: ReadonlyMap<string, number>, key: string): number {
    return this.cluster.clock.nowMs - (times.get(key) ?? Number.NEGATIVE_INFINITY);
  }

  /** Rolling back a host's whole disk also discards the positions that its agent has recorded since. */
  #forgetWithItsDisk(node: string): void {
    const { rollBacks } = this.cluster.host(node).disk;
    if ((this.#rollBacks.get(node) ?? 0) === rollBacks) return;
    this.#rollBacks.set(node, rollBacks);
    this.#proofs.delete(node);
    for (const key of [...this.#observedPositions.keys()])
      if (key.startsWith(`${node} `)) this.#observedPositions.delete(key);
  }

  /** The hosts whose agents this node can reach. */
  #responding(node: string): readonly string[] {
    const { nodes, network } = this.cluster;
    if (network.blocksAgentPorts) return [];
    return nodes.filter(
      (peer) => peer !== node && this.#agentRuns(peer) && network.canReachBothWays(node, peer),
    );
  }

  #agentRuns(node: string): boolean {
    const listening = this.cluster.host(node).listening();
    return typeof listening !== 'string' && listening.process.running;
  }
}
