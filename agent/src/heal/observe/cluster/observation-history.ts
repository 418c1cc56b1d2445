/**
 * Keeps an in-memory history of cluster observations. It tracks how long each node has been in its current state, how
 * long each condition has been true, and each member's highest raft position. The healing loop also saves the raft
 * positions to disk.
 */
import type { StoredRaftPosition } from '../../../host/state/heal-store.js';
import type { ClusterObservation, EndpointObservation } from './observe-cluster.js';

type AgentState = 'up' | 'silent' | 'unknown';
type EtcdState = 'healthy' | 'unhealthy' | 'silent' | 'unknown';

interface NodeHistory {
  agent: AgentState;
  agentSinceMs: number;
  etcd: EtcdState;
  etcdSinceMs: number;
}

/** Maximum expected gap between observations. A longer gap means that the agent was suspended or starved of CPU. */
const gapMsMax = 15_000;

export class ObservationHistory {
  private readonly nodes = new Map<string, NodeHistory>();
  private readonly since = new Map<string, number>();
  /**
   * The raft position that each member last reported, and the time it was observed. The position may not be durable
   * yet, because etcd applies and persists entries concurrently.
   */
  private readonly lastReported = new Map<
    string,
    { readonly position: StoredRaftPosition; readonly untilMs: number }
  >();
  /** By member: its positions at the last few increases of its commit index, oldest first. */
  private readonly commits = new Map<string, { position: StoredRaftPosition; commit: bigint }[]>();
  private readonly settled: Map<string, StoredRaftPosition>;

  constructor(known: readonly StoredRaftPosition[]) {
    this.settled = new Map(known.map((position) => [position.memberId, position]));
  }

  /** Records a cluster observation that started at `fromMs` and finished at `nowMs`. */
  add({ endpoints, peers }: ClusterObservation, nowMs: number, fromMs: number): void {
    for (const endpoint of endpoints) {
      this.note(endpoint.node, 'etcd', etcdState(endpoint), nowMs);
      this.notePosition(endpoint, fromMs, nowMs);
    }
    for (const { node, kind } of peers) this.note(node, 'agent', kind, nowMs);
  }

  /** When the conditions were last evaluated. */
  private observedMs = Number.NEGATIVE_INFINITY;

  /** Returns true if the conditions have not been evaluated recently, in which case a change may have been missed. */
  hasGap(nowMs: number): boolean {
    return nowMs - this.observedMs > gapMsMax;
  }

  /**
   * Returns how long each condition in `names` has been true, and resets the timers for all other conditions. If a
   * condition has just become true, its timer starts now, unless `fromMs` specifies an earlier time.
   */
  durations(
    names: readonly string[],
    nowMs: number,
    fromMs: Readonly<Record<string, number>> = {},
  ): Readonly<Record<string, number>> {
    const hasGap = this.hasGap(nowMs);
    if (hasGap) this.since.clear();
    this.observedMs = nowMs;
    for (const known of [...this.since.keys()]) if (!names.includes(known)) this.since.delete(known);
    // If the agent itself was stalled, ignore the start times in `fromMs`. Otherwise, the stall would be counted as an
    // etcd outage.
    const sinceMs = (name: string) => (hasGap ? nowMs : (fromMs[name] ?? nowMs));
    for (const name of names) this.since.getOrInsertComputed(name, sinceMs);
    // Report at least 1 ms, because a duration of 0 would mean that the condition is false.
    return Object.fromEntries(names.map((name) => [name, Math.max(1, nowMs - this.since.get(name)!)]));
  }

  of(node: string, nowMs: number) {
    const history = this.nodes.get(node);
    return {
      node,
      agent: history?.agent ?? ('unknown' as const),
      agentForMs: history === undefined ? 0 : Math.round(nowMs - history.agentSinceMs),
      etcd: history?.etcd ?? ('unknown' as const),
      etcdForMs: history === undefined ? 0 : Math.round(nowMs - history.etcdSinceMs),
    };
  }

  positions(): readonly StoredRaftPosition[] {
    return [...this.settled.values()];
  }

  private note(node: string, part: 'agent' | 'etcd', state: AgentState | EtcdState, nowMs: number): void {
    const history = this.nodes.getOrInsert(node, {
      agent: 'unknown',
      agentSinceMs: nowMs,
      etcd: 'unknown',
      etcdSinceMs: nowMs,
    });
    if (history[part] === state) return;
    Object.assign(history, { [part]: state, [`${part}SinceMs`]: nowMs });
  }

  private notePosition({ status, list }: EndpointObservation, fromMs: number, untilMs: number): void {
    if (status === undefined) return;
    const { memberId, raftTerm: term, raftAppliedIndex, raftIndex } = status;
    const index = raftAppliedIndex === '0' ? raftIndex : raftAppliedIndex;
    const before = this.lastReported.get(memberId);
    // Skip this observation if it overlaps the previous one, because there is no way to tell which result is newer.
    if (before !== undefined && fromMs < before.untilMs) return;
    this.lastReported.set(memberId, { position: { memberId, term, index }, untilMs });
    // A linearizable read is processed by the member's raft loop, which also writes the WAL. A successful read
    // therefore shows that the position reported in the previous poll is now on disk.
    if (before !== undefined && list !== undefined && BigInt(index) >= BigInt(before.position.index))
      this.settle(before.position);
    // etcd 3.3 reports no commit index.
    if (raftAppliedIndex !== '0') this.noteCommit({ memberId, term, index }, BigInt(raftIndex));
  }

  /**
   * Settles positions even if a slow disk makes every read time out. The raft loop advances the commit index only after it
   * has written the previous batch to the WAL. It must advance twice, because one increase may come from a restart.
   */
  private noteCommit(position: StoredRaftPosition, commit: bigint): void {
    const earlier = this.commits.get(position.memberId) ?? [];
    if (earlier.at(-1)?.commit === commit) return;
    const increases = [...earlier.filter((each) => each.commit < commit), { position, commit }];
    if (increases.length > 2) this.settle(increases[0]!.position);
    this.commits.set(position.memberId, increases.slice(-2));
  }

  private settle({ memberId, term, index }: StoredRaftPosition): void {
    const known = this.settled.get(memberId);
    this.settled.delete(memberId);
    this.settled.set(memberId, {
      memberId,
      term: higher(known?.term, term),
      index: higher(known?.index, index),
    });
  }
}

export function etcdState({ status, list }: EndpointObservation): EtcdState {
  if (list !== undefined) return 'healthy';
  return status === undefined ? 'silent' : 'unhealthy';
}

export function higher(a: string | undefined, b: string): string {
  return a !== undefined && BigInt(a) > BigInt(b) ? a : b;
}
