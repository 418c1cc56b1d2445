/**
 * Tracks the raft positions that each agent must have recorded by now, and which peers it can reach. The invariants use
 * this to judge a start on a rolled-back disk. It is derived from the simulation, independently of the agents' own
 * state.
 */
import type { MemberId } from '@etcd-agent/etcd';
import type { SimCluster } from './sim-cluster.js';

/**
 * After a position has been visible to an agent for this many seconds, the agent has persisted it and reports it to its
 * peers, whatever happens to the agent.
 */
const settledPolls = 30;
/** An agent that was reachable for this long counts as having responded. */
const reachableMsMin = 10_000;
/** An agent may act on a response of this age, even if the sender has since exited. */
const responseAgeMsMax = 6_000;

interface Reachability {
  /** Since when enough other agents have been reachable. */
  readonly sinceMs: number | undefined;
  /** Like `sinceMs`, but ignores gaps too short for the agent to notice. */
  readonly firstMs: number;
  /** When enough agents were last reachable. */
  readonly respondedMs: number;
  /** When they were last reachable for `reachableMsMin`, or this agent was last down. Its wait restarts then. */
  readonly lastMs: number;
}

/** The number of responses required: one, or enough to intersect every quorum that could include the asking node. */
type ResponseThreshold = 'one' | 'anyQuorum';

export class AgentKnowledge {
  /** Log positions, keyed by agent and member. */
  readonly #observedPositions = new Map<string, { settled: number; pending: number; polls: number }>();
  readonly #rollBacks = new Map<string, number>();
  /** Keyed by response threshold and host. */
  readonly #reachability = new Map<string, Reachability>();

  constructor(private readonly cluster: SimCluster) {}

  /** Finds a reachable peer agent that has observed the member beyond `index`, and returns the index it observed. */
  findWitness(
    node: string,
    id: MemberId,
    index: number,
  ): { readonly peer: string; readonly at: number } | undefined {
    return this.#responding(node)
      .map((peer) => ({ peer, at: this.#observedPositions.get(`${peer} ${id}`)?.settled ?? 0 }))
      .find(({ at }) => at > index);
  }

  /**
   * Returns how long this host's agent has lacked enough responses to intersect every quorum, and how long it has had
   * at least one response. Returns undefined if it may have received enough.
   */
  unreachableMs(node: string): { readonly forMs: number; readonly oneForMs: number } | undefined {
    this.observeReachability();
    const { nowMs } = this.cluster.clock;
    const [one, quorum] = (['one', 'anyQuorum'] as const).map(
      (each) => this.#reachability.get(`${each} ${node}`)!,
    );
    if (nowMs - quorum!.respondedMs <= responseAgeMsMax) return undefined;
    const hasRecentResponse = nowMs - one!.respondedMs <= responseAgeMsMax;
    return { forMs: nowMs - quorum!.lastMs, oneForMs: hasRecentResponse ? nowMs - one!.firstMs : 0 };
  }

  /** Called every second. */
  observePositions(): void {
    const { cluster } = this;
    for (const node of cluster.nodes) this.#forgetWithItsDisk(node);
    for (const { node, memberId, disk, ready, defragmenting } of cluster.etcd.running()) {
      // An agent records a position only after a successful read.
      const serves = ready && !defragmenting && !cluster.host(node).service.hanging;
      if (memberId === undefined || disk === undefined || !serves) continue;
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
    const { nodes } = this.cluster;
    for (const node of nodes) {
      const responding = this.#responding(node).length;
      this.#recordResponses(node, 'one', responding > 0);
      this.#recordResponses(node, 'anyQuorum', responding >= Math.ceil(nodes.length / 2));
    }
  }

  #recordResponses(node: string, enough: ResponseThreshold, responds: boolean): void {
    const { nowMs } = this.cluster.clock;
    const key = `${enough} ${node}`;
    const nothing = {
      sinceMs: undefined,
      firstMs: nowMs,
      respondedMs: Number.NEGATIVE_INFINITY,
      lastMs: nowMs,
    };
    const before = this.#reachability.get(key) ?? nothing;
    const sinceMs = responds ? (before.sinceMs ?? nowMs) : undefined;
    const hasResponded = sinceMs !== undefined && nowMs - sinceMs >= reachableMsMin;
    const isAbsent = nowMs - before.respondedMs > responseAgeMsMax;
    this.#reachability.set(key, {
      sinceMs,
      firstMs: isAbsent || !this.#agentRuns(node) ? nowMs : before.firstMs,
      respondedMs: responds ? nowMs : before.respondedMs,
      lastMs: hasResponded || !this.#agentRuns(node) ? nowMs : before.lastMs,
    });
  }

  /** Rolling back a host's whole disk also discards the positions that its agent has recorded since. */
  #forgetWithItsDisk(node: string): void {
    const { rollBacks } = this.cluster.host(node).disk;
    if ((this.#rollBacks.get(node) ?? 0) === rollBacks) return;
    this.#rollBacks.set(node, rollBacks);
    for (const key of [...this.#observedPositions.keys()])
      if (key.startsWith(`${node} `)) this.#observedPositions.delete(key);
  }

  /** The hosts whose agents this node can reach. */
  #responding(node: string): readonly string[] {
    const { nodes, network } = this.cluster;
    return nodes.filter(
      (peer) => peer !== node && this.#agentRuns(peer) && network.canReachBothWays(node, peer),
    );
  }

  #agentRuns(node: string): boolean {
    const listening = this.cluster.host(node).listening();
    return typeof listening !== 'string' && listening.process.running;
  }
}
