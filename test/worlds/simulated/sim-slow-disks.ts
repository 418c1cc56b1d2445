/**
 * Slow disks as an agent sees them: in etcd's counters and in the duration of its requests. Raft itself keeps its
 * speed, so the model does not show whether a transfer succeeds on a slow disk; the tests with real etcd do.
 */
import type { LatencyMetrics } from '@etcd-agent/etcd';
import type { SimChance } from './chance.js';
import type { SimCluster } from './sim-cluster.js';

const fastSyncMs = 2;
const readTimeoutMs = 2_000;
/** The share of status requests that wait for a database commit. */
const blockedShare = 0.4;

export class SimSlowDisks {
  cluster: SimCluster | undefined;
  readonly #slowSinceMs = new Map<string, number>();
  /** By PID. */
  readonly #syncs = new Map<number, LatencyMetrics['sync'] & { readonly index: number }>();

  constructor(
    private readonly syncMs: number,
    private readonly chance: SimChance,
  ) {}

  /** Slows down the disks of `nodes`, and restores all others. */
  set(nodes: readonly string[]): void {
    const { clock, log } = this.cluster!;
    log.add('fault', `a sync takes ${this.syncMs} ms on: ${nodes.join(', ') || 'no node'}`);
    for (const node of this.#slowSinceMs.keys()) if (!nodes.includes(node)) this.#slowSinceMs.delete(node);
    for (const node of nodes) if (!this.#slowSinceMs.has(node)) this.#slowSinceMs.set(node, clock.nowMs);
  }

  /** Returns 0 for a fast disk. */
  slowForMs(node: string): number {
    const { nowMs } = this.cluster!.clock;
    return nowMs - (this.#slowSinceMs.get(node) ?? nowMs);
  }

  /** A request that needs raft waits for one or two syncs of the member or of the leader. */
  responseDelayMs(node: string, isStatus: boolean): number {
    if (isStatus) return this.#slowSinceMs.has(node) && this.chance.happens(blockedShare) ? this.syncMs : 0;
    return this.#waitsForSlowDisk(node) ? this.syncMs * this.chance.between(1, 2) : 0;
  }

  /** Whether an agent's linearizable reads through this member time out. */
  readsTimeOut(node: string): boolean {
    return this.syncMs >= readTimeoutMs && this.#waitsForSlowDisk(node);
  }

  #waitsForSlowDisk(node: string): boolean {
    return this.#slowSinceMs.has(node) || this.#slowSinceMs.has(this.cluster?.etcd.leadingNode() ?? node);
  }

  vitals(node: string): LatencyMetrics | undefined {
    const etcd = this.cluster?.etcd;
    const running = etcd?.running().find((each) => each.node === node && each.ready);
    if (running?.disk === undefined) return undefined;
    const { index } = running.disk.applied;
    const before = this.#syncs.get(running.pid) ?? { seconds: 0, count: 0, index: 0 };
    const count = Math.max(0, index - before.index);
    const seconds = (count * (this.#slowSinceMs.has(node) ? this.syncMs : fastSyncMs)) / 1_000;
    const sync = { seconds: before.seconds + seconds, count: before.count + count };
    this.#syncs.set(running.pid, { ...sync, index });
    return {
      ...{ isLeader: etcd?.leadingNode() === node, sync, commit: sync, appliedIndex: index },
      ...{ roundTrips: {}, pendingProposals: 0, walBytes: 0, sentBytes: 0, cpuSeconds: 0 },
    };
  }
}
