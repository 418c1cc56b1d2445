/**
 * A client that continuously writes new keys through each member in turn. It retries each key until it is acknowledged,
 * so progress shows that no key was abandoned. Every acknowledged key must survive any fault and repair.
 */
import { connectEtcd, type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import type { TestCluster, TestNode } from '../../support/index.js';
import { sleep, waitFor } from '../../support/index.js';
import { type EtcdCredentials, etcdCredentials } from './etcd-access.js';

const defaultPace = {
  /** The timeout of one write. A member that cannot reach its leader would block a client for longer. */
  deadlineMs: 1_000,
  /** The pause between writes. A few hundred keys per test are enough to detect a loss, and are quick to read back. */
  pauseMs: 120,
};
/** How long a member is skipped after a failed write. */
const skipMs = 300;

type Target = Pick<TestNode, 'clientURL'> & Partial<Pick<TestNode, 'etcdPid'>>;

export interface WriteResults {
  /** The keys that etcd acknowledged. Each value equals its key. */
  readonly acknowledged: readonly string[];
  /** The wall-clock time of each acknowledgement. */
  readonly acknowledgedAtMs: readonly number[];
  /** The number of unacknowledged attempts. Their writes may still have been applied. */
  readonly unknown: number;
  /** Failed attempts, by error kind. A connection timeout counts as `deadline`. */
  readonly refusals: Readonly<Record<string, number>>;
}

export class BackgroundWriter {
  readonly acknowledged: string[] = [];
  private readonly acknowledgedAtMs: number[] = [];
  private unknown = 0;
  private readonly refusals: Record<string, number> = {};
  private readonly skippedUntil = new Map<string, number>();
  private stopping = false;
  private running: Promise<void> = Promise.resolve();

  private constructor(
    readonly prefix: string,
    private readonly nodes: readonly Target[],
    private readonly members: readonly EtcdAdmin[],
    private readonly pauseMs: number,
  ) {}

  /**
   * Starts writing through `nodes`, by default all of them. `prefix` must be unused in this cluster. `credentials`
   * defaults to the operator's current ones, which are not reloaded.
   */
  static async start(
    cluster: TestCluster,
    prefix: string,
    nodes: readonly Target[] = cluster.nodes,
    credentials?: EtcdCredentials,
    { deadlineMs, pauseMs } = defaultPace,
  ): Promise<BackgroundWriter> {
    const tlsFiles = credentials ?? (await etcdCredentials(cluster));
    const connect = (endpoint: string) => connectEtcd({ endpoint, ...tlsFiles, deadlineMs });
    const writer = new BackgroundWriter(
      prefix,
      nodes,
      await Promise.all(nodes.map(({ clientURL }) => connect(clientURL))),
      pauseMs,
    );
    writer.running = writer.write();
    return writer;
  }

  /** The number of writes acknowledged so far. */
  get count(): number {
    return this.acknowledged.length;
  }

  /** Waits until `count` more writes are acknowledged. */
  async waitForWrites(count: number): Promise<void> {
    const target = this.count + count;
    await waitFor(`${count} more writes to ${this.prefix}`, () => this.count >= target, 60_000);
  }

  async stop(): Promise<WriteResults> {
    this.stopping = true;
    await this.running;
    for (const member of this.members) member.close();
    const { acknowledged, acknowledgedAtMs, unknown, refusals } = this;
    return { acknowledged, acknowledgedAtMs, unknown, refusals };
  }

  private async write(): Promise<void> {
    for (let iteration = 0; !this.stopping; iteration += 1) {
      const member = this.next(iteration);
      if (member === undefined) {
        await sleep(this.pauseMs);
        continue;
      }
      const key = `${this.prefix}${String(this.acknowledged.length).padStart(7, '0')}`;
      try {
        await member.put(key, key);
        this.acknowledged.push(key);
        this.acknowledgedAtMs.push(Date.now());
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        this.unknown += 1;
        const kind = kindOf(error, this.nodes[this.members.indexOf(member)]!);
        this.refusals[kind] = (this.refusals[kind] ?? 0) + 1;
        this.skippedUntil.set(member.endpoint, performance.now() + skipMs);
      }
      await sleep(this.pauseMs);
    }
  }

  private next(iteration: number): EtcdAdmin | undefined {
    const now = performance.now();
    const usable = this.members.filter(({ endpoint }) => (this.skippedUntil.get(endpoint) ?? 0) <= now);
    return usable[iteration % Math.max(1, usable.length)];
  }
}

function kindOf({ kind, message }: EtcdError, node: Target): EtcdError['kind'] {
  if (message.includes('timed out while connecting')) return 'deadline';
  // Before a node joins, the preflight check listens on its client port.
  return kind === 'tls' && node.etcdPid !== undefined && node.etcdPid() === undefined ? 'unreachable' : kind;
}
