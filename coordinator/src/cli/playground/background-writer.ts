/**
 * A client that continuously writes unique keys, one at a time. It sends the writes round-robin to the members that are
 * responding, and records a write only after receiving etcd's acknowledgment.
 */
import { connectEtcd, type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import type { AdminCredentials } from '../../cluster/members/probe-members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** Timeout for one write. A write to a killed member fails immediately, without waiting for this timeout. */
const writeMsMax = 1_000;
/** Delay between writes, so that the writer behaves like a normal client rather than a load test. */
const pauseMs = 5;
/** How long to avoid a member after a failed write. */
const avoidMs = 300;
/** Maximum number of concurrent reads. */
const readersMax = 16;
const readMsMax = 5_000;

export interface BackgroundWriterResult {
  /** Key and value of every write that etcd acknowledged. */
  readonly acknowledged: ReadonlyMap<string, string>;
  /** The number of write attempts that etcd did not acknowledge, across all members. */
  readonly refused: number;
  /** Longest gap between consecutive acknowledgments. */
  readonly longestStallMs: number;
}

export interface BackgroundWriter {
  /** Returns the number of acknowledged writes. */
  count(): number;
  /** Stops the writer after the current write finishes. */
  stop(): Promise<BackgroundWriterResult>;
}

/** Starts the writer and waits until its first write has been acknowledged. */
export async function startBackgroundWriter(
  nodeAddresses: readonly NodeAddress[],
  credentials: AdminCredentials,
  signal: AbortSignal,
): Promise<BackgroundWriter> {
  const admins = await Promise.all(
    nodeAddresses.map(({ clientURL }) =>
      connectEtcd({ endpoint: clientURL, ...credentials, deadlineMs: writeMsMax }),
    ),
  );
  const writer = new Writer(admins, signal);
  await writer.start();
  return writer;
}

class Writer implements BackgroundWriter {
  private readonly acknowledged = new Map<string, string>();
  private refused = 0;
  private longestStallMs = 0;
  private stopped = false;
  private running: Promise<void> = Promise.resolve();

  constructor(
    private readonly admins: readonly EtcdAdmin[],
    private readonly signal: AbortSignal,
  ) {}

  async start(): Promise<void> {
    const started = Promise.withResolvers<void>();
    this.running = this.run(started.resolve).finally(() => {
      for (const admin of this.admins) admin.close();
    });
    await Promise.race([started.promise, this.running]);
  }

  count(): number {
    return this.acknowledged.size;
  }

  async stop(): Promise<BackgroundWriterResult> {
    this.stopped = true;
    await this.running;
    const { acknowledged, refused, longestStallMs } = this;
    return { acknowledged, refused, longestStallMs };
  }

  private async run(onStarted: () => void): Promise<void> {
    const avoidUntil = new Map<EtcdAdmin, number>();
    let lastMs: number | undefined;
    for (let tries = 0; !this.stopped && !this.signal.aborted; tries += 1) {
      const nowMs = systemClock.monotonicMs();
      const usable = this.admins.filter((admin) => (avoidUntil.get(admin) ?? 0) <= nowMs);
      const all = usable.length === 0 ? this.admins : usable;
      const admin = all[tries % all.length]!;
      const key = `steady/${tries}`;
      const value = `written at ${new Date().toISOString()}`;
      try {
        await admin.put(key, value);
        this.acknowledged.set(key, value);
        const atMs = systemClock.monotonicMs();
        if (lastMs !== undefined) this.longestStallMs = Math.max(this.longestStallMs, atMs - lastMs);
        lastMs = atMs;
        onStarted();
        await systemClock.sleep(pauseMs);
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        this.refused += 1;
        avoidUntil.set(admin, systemClock.monotonicMs() + avoidMs);
        if (usable.length === 0) await systemClock.sleep(pauseMs);
      }
    }
  }
}

/**
 * Reads back every acknowledged write from one member, using linearizable reads. Returns the keys that are missing or
 * have the wrong value.
 */
export async function findMissingWrites(
  acknowledged: ReadonlyMap<string, string>,
  through: NodeAddress,
  credentials: AdminCredentials,
): Promise<readonly string[]> {
  const admin = await connectEtcd({ endpoint: through.clientURL, ...credentials, deadlineMs: readMsMax });
  const left = [...acknowledged];
  const missing: string[] = [];
  const read = async () => {
    for (let next = left.pop(); next !== undefined; next = left.pop()) {
      const [key, value] = next;
      const found = await admin.get(key);
      if (found.kind !== 'found' || found.value !== value) missing.push(key);
    }
  };
  try {
    await Promise.all(Array.from({ length: readersMax }, read));
    return missing;
  } finally {
    admin.close();
  }
}
