/**
 * The invariants that hold during and after an operation that replaces the cluster, such as a restore.
 *
 * - I10: Only the newest cluster acknowledges writes.
 * - I11: During a hold, only the operation acts.
 * - I12: Only data of previous clusters is moved aside for the operation.
 */

import type { ClusterRecord } from './coordinator-core.js';
import type { RaftCommand } from './etcd-disk.js';
import { majority } from './majority.js';
import type { SimCluster } from './sim-cluster.js';
import type { AgentAction } from './sim-host.js';
import type { SimProcess } from './sim-process.js';

/**
 * Deadline for a running agent to stop the etcd of a previous cluster, once it can reach a peer that knows of a newer
 * one. The peer may read its spec 5 s later, this agent may poll the peer 7 s after that, and its etcd may hang for
 * another 5 s.
 */
const notifiedMsMax = 20_000;

type Breach = (invariant: 'I10' | 'I11' | 'I12', what: string) => void;

export class OperationInvariants {
  /** For each key that a writer put, the cluster that committed it. */
  readonly #committedIn = new Map<string, string>();
  /** For each restored cluster, whether it must have started with a key. */
  readonly #inherits = new Map<string, (key: string) => boolean>();
  #firstWriteMs: number | undefined;
  /** Since when each node has continuously been able to learn of a cluster newer than its data. */
  readonly #notifiable = new Map<string, { readonly sinceMs: number; readonly process: SimProcess }>();
  /** Whether any operation has started. */
  #started = false;

  constructor(
    private readonly cluster: SimCluster,
    private readonly breach: Breach,
  ) {}

  /** Called when the record names a new cluster, or the same cluster in a new operation. */
  onRecord({ underWay, clusterId, undoes }: ClusterRecord): void {
    if (underWay === undefined) return;
    this.#started = true;
    this.#firstWriteMs = undefined;
    this.#notifiable.clear();
    if (underWay.kind !== 'restore') return;
    const { coordinator, snapshots } = this.cluster;
    // The coordinator chooses the snapshot of an undo, so that snapshot must not define what is expected.
    this.#inherits.set(clusterId, (key) =>
      undoes === undefined
        ? snapshots.get(underWay.snapshot.sha256)!.data.store.has(key)
        : this.isKept(key, coordinator.operations.get(undoes)!.clusterId),
    );
  }

  /** Whether an acknowledged key must exist in this cluster. */
  isKept(key: string, clusterId: string): boolean {
    return this.#committedIn.get(key) === clusterId || this.#inherits.get(clusterId)?.(key) === true;
  }

  /** `voters` lists the nodes that are currently voters of that cluster. */
  onCommitted(clusterId: string, command: RaftCommand, voters: readonly string[]): void {
    if (command.kind === 'put') this.#committedIn.set(command.key, clusterId);
    if (!this.#started || !isWrite(command)) return;
    const { cluster } = this;
    if (clusterId === cluster.coordinator.record.clusterId) {
      this.#firstWriteMs ??= cluster.clock.nowMs;
      return;
    }
    if (this.#firstWriteMs === undefined) return;
    // Nodes that cannot know of the new cluster keep serving if they form a quorum of the old one.
    const unnotified = voters.filter((node) => !this.#isNotified(node));
    if (unnotified.length < majority(voters.length))
      this.breach('I10', `cluster ${clusterId} acknowledges ${command.kind} although a newer cluster exists`);
  }

  observe(): void {
    if (!this.#started) return;
    const { cluster } = this;
    for (const node of cluster.nodes) {
      const process = this.#notifiableAgent(node);
      const since = this.#notifiable.get(node);
      if (process === undefined) this.#notifiable.delete(node);
      else if (since?.process !== process)
        this.#notifiable.set(node, { sinceMs: cluster.clock.nowMs, process });
    }
    if (this.#firstWriteMs === undefined) return;
    const { clusterId } = cluster.coordinator.record;
    for (const { node, disk, ready } of cluster.etcd.running())
      if (ready && disk !== undefined && disk.clusterId !== clusterId && this.#isNotified(node))
        this.breach('I10', `${node} serves cluster ${disk.clusterId} although a newer cluster exists`);
  }

  onAction(node: string, action: AgentAction): void {
    if (!this.#started) return;
    const host = this.cluster.host(node);
    const spec = host.spec();
    if (spec === undefined) return;
    if (action.kind === 'file') {
      this.#onFile(node, action.change);
      return;
    }
    if (spec.hold === undefined) return;
    const isStep = (action.kind === 'stopEtcd' || action.kind === 'startEtcd') && host.isInOperation;
    const isFence = action.kind === 'stopEtcd' && this.#newestElsewhere(node) > spec.generation;
    if (!isStep && !isFence) this.breach('I11', `${node} does ${action.kind} under ${spec.hold.kind}`);
  }

  #onFile(node: string, { kind, path, to }: Extract<AgentAction, { kind: 'file' }>['change']): void {
    if (kind !== 'move' && kind !== 'removeTree') return;
    const host = this.cluster.host(node);
    const spec = host.spec()!;
    const { dataDir } = spec.etcd;
    const moved = host.disk
      .members()
      .filter((each) => each.path === path || each.path.startsWith(`${path}/`));
    if (kind === 'removeTree') {
      // Staged data moves aside with its data directory. It has never served, and an undo discards it.
      const isStaged = /\/\.restore-[^/]+\.part$/.test(path);
      if (this.isOfOperation(path) && !isStaged && moved.length > 0)
        this.breach('I12', `${node} deletes ${path}`);
    }
    if (kind !== 'move' || to === undefined || moved.length === 0) return;
    const { clusterId, previous = [] } = spec.cluster;
    const [{ disk }] = moved as [(typeof moved)[number]];
    if (to === `${dataDir}/member`) {
      if (disk.clusterId !== clusterId)
        this.breach('I12', `${node} installs data of ${disk.clusterId} in its data directory`);
      return;
    }
    if (path !== dataDir && path !== `${dataDir}/member`) return;
    if (spec.hold !== undefined && !host.isInOperation)
      this.breach('I11', `${node} moves ${path} aside under ${spec.hold.kind}`);
    const isPrevious = previous.some((each) => each.clusterId === disk.clusterId);
    const isOwn = spec.hold === undefined && disk.clusterId === clusterId;
    if (!isPrevious && !isOwn) this.breach('I12', `${node} moves data of ${disk.clusterId} aside`);
  }

  /** Whether an operation, rather than a repair, moved this path aside. Such data is never deleted. */
  isOfOperation(path: string): boolean {
    return [...this.cluster.coordinator.operations.keys()].some((id) => path.includes(`.quarantine-${id}`));
  }

  #isNotified(node: string): boolean {
    const notifiable = this.#notifiable.get(node);
    return notifiable !== undefined && this.cluster.clock.nowMs - notifiable.sinceMs >= notifiedMsMax;
  }

  /**
   * Returns the node's agent process if that agent has the spec of the newest cluster or can reach a peer that has it.
   */
  #notifiableAgent(node: string): SimProcess | undefined {
    const process = this.#agentOf(node);
    if (process === undefined) return undefined;
    const { cluster } = this;
    const { clusterId } = cluster.coordinator.record;
    const own = cluster.host(node).spec()?.generation ?? 0;
    const isReported = cluster.nodes.some((peer) => {
      const spec = cluster.host(peer).spec();
      if (spec?.cluster.clusterId !== clusterId) return false;
      if (peer === node) return spec.hold === undefined;
      return (
        spec.generation > own &&
        this.#agentOf(peer) !== undefined &&
        cluster.network.canReachBothWays(node, peer)
      );
    });
    return isReported ? process : undefined;
  }

  #agentOf(node: string): SimProcess | undefined {
    const listening = this.cluster.host(node).listening();
    return typeof listening !== 'string' && listening.process.running ? listening.process : undefined;
  }

  #newestElsewhere(node: string): number {
    const { cluster } = this;
    return Math.max(
      ...cluster.nodes
        .filter((peer) => peer !== node)
        .map((peer) => cluster.host(peer).spec()?.generation ?? 0),
    );
  }
}

function isWrite({ kind }: RaftCommand): boolean {
  return kind === 'put' || kind === 'delete' || kind === 'lock' || kind === 'revoke';
}
