/**
 * A client of the cluster that writes new keys without pause, through every member in turn, each again and again until it is
 * acknowledged: the next one shows that none was given up. All of them must still be there, whatever was broken and healed.
 */
import { connectEtcd, type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import type { TestCluster, TestNode } from '../../support/index.js';
import { sleep, waitFor } from '../../support/index.js';
import { type EtcdCredentials, etcdCredentials } from './etcd-access.js';

/** Longest wait for one write. A member that cannot reach its leader keeps a client waiting longer. */
const writeMsMax = 1_000;
/** Between two writes: some hundred keys in a test are enough to notice a lost one, and reading them back is quick. */
const pauseMs = 120;
/** A member that did not take a write is passed over for this long. */
const passOverMs = 300;

type Target = Pick<TestNode, 'clientURL'> & Partial<Pick<TestNode, 'etcdPid'>>;

export interface Written {
  /** Keys whose write etcd has acknowledged; the value is the key. */
  readonly acknowledged: readonly string[];
  /** When each of them was, by the wall clock, in milliseconds. */
  readonly acknowledgedAtMs: readonly number[];
  /** How many tries ended otherwise: their keys may have been there already. */
  readonly unknown: number;
  /** Failed attempts, by error kind. A connection timeout counts as `deadline`. */
  readonly refusals: Readonly<Record<string, number>>;
}

export class Writer {
  readonly acknowledged: string[] = [];
  private readonly acknowledgedAtMs: number[] = [];
  private unknown = 0;
  private readonly refusals: Record<string, number> = {};
  private readonly passedOver = new Map<string, number>();
  private stopping = false;
  private running: Promise<void> = Promise.resolve();

  private constructor(
    readonly prefix: string,
    private readonly nodes: readonly Target[],
    private readonly members: readonly EtcdAdmin[],
  ) {}

  /**
   * Begins to write through these nodes (default: all of the cluster). `prefix` must be new in this cluster. `credentials`: by default the
   * operator's of now, for as long as it writes.
   */
  static async start(
    cluster: TestCluster,
    prefix: string,
    nodes: readonly Target[] = cluster.nodes,
    credentials?: EtcdCredentials,
  ): Promise<Writer> {
    const shown = credentials ?? (await etcdCredentials(cluster));
    const connect = (endpoint: string) => connectEtcd({ endpoint, ...shown, deadlineMs: writeMsMax });
    const writer = new Writer(
      prefix,
      nodes,
      await Promise.all(nodes.map(({ clientURL }) => connect(clientURL))),
    );
    writer.running = writer.write();
    return writer;
  }

  /** How many writes were acknowledged so far. */
  get count(): number {
    return this.acknowledged.length;
  }

  /** Waits until `count` more writes are acknowledged. */
  async waitForWrites(count: number): Promise<void> {
    const target = this.count + count;
    await waitFor(`${count} more writes to ${this.prefix}`, () => this.count >= target, 60_000);
  }

  /** Ends it. */
  async stop(): Promise<Written> {
    this.stopping = true;
    await this.running;
    for (const member of this.members) member.close();
    const { acknowledged, acknowledgedAtMs, unknown, refusals } = this;
    return { acknowledged, acknowledgedAtMs, unknown, refusals };
  }

  private async write(): Promise<void> {
    for (let turn = 0; !this.stopping; turn += 1) {
      const member = this.next(turn);
      if (member === undefined) {
        await sleep(pauseMs);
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
        this.passedOver.set(member.endpoint, performance.now() + passOverMs);
      }
      await sleep(pauseMs);
    }
  }

  private next(turn: number): EtcdAdmin | undefined {
    const now = performance.now();
    const usable = this.members.filter(({ endpoint }) => (this.passedOver.get(endpoint) ?? 0) <= now);
    return usable[turn % Math.max(1, usable.length)];
  }
}

function kindOf({ kind, message }: EtcdError, node: Target): EtcdError['kind'] {
  if (message.includes('timed out while connecting')) return 'deadline';
  // Before a node joins, the preflight check listens on its client port.
  return kind === 'tls' && node.etcdPid !== undefined && node.etcdPid() === undefined ? 'unreachable' : kind;
}
