/** A cluster with the template's timings and many keys. Measures how an operation affects its clients. */
import { randomBytes } from 'node:crypto';
import { openGrpcClient } from '@etcd-agent/platform';
import {
  type ProgramOutcome,
  sleep,
  type TestCluster,
  type TestNode,
  testCluster,
} from '../../support/index.js';
import { etcdCredentials, withEtcdAdmin } from '../../worlds/loopback/etcd-access.js';
import { StreamClient } from '../../worlds/loopback/stream-client.js';
import { BackgroundWriter } from '../../worlds/loopback/writer.js';

export const keyPrefix = '/bench/';
export const leaseCount = 12;
export const ttlSeconds = 3;
export const operationMsMax = 900_000;
const valueBytes = 1_000;
/** etcd's default `max-txn-ops`. */
const keysPerTransaction = 128;
/** Long enough for a lease that stalled at the end of an operation to expire. */
const aftermathMs = 5_000;

export interface ClientImpact {
  readonly tookMs: number;
  readonly leasesLost: number;
  readonly eventsMissed: number;
  readonly writePauseMs: number;
  readonly renewalGapMs: number;
  readonly problems: readonly string[];
}

export class LoadedCluster {
  private writers = 0;
  private readonly sections: Record<string, object> = {};

  private constructor(
    readonly cluster: TestCluster,
    readonly keys: number,
  ) {}

  /** The caller closes `cluster`. */
  static async create(keys: number, nodes = 3): Promise<LoadedCluster> {
    return new LoadedCluster(await testCluster({ nodes }), keys);
  }

  async start(etcd: object = {}): Promise<void> {
    for (const node of this.cluster.nodes) node.configure({ logLevel: 'info' });
    this.writeTopology({ etcd });
    await this.cluster.prepare();
    await this.run('bootstrap', '--yes');
    await this.write(this.keys);
  }

  run(...args: string[]): Promise<ProgramOutcome> {
    return this.cluster.must(args, { timeoutMs: operationMsMax, cwd: this.cluster.dir });
  }

  /** Replaces sections of the topology. `undefined` removes one. */
  apply(sections: Readonly<Record<string, object | undefined>>): Promise<ProgramOutcome> {
    this.writeTopology(sections);
    return this.run('apply', '-f', this.cluster.topologyFile, '--no-converge', '--yes');
  }

  async roles(): Promise<{ readonly leader: TestNode; readonly follower: TestNode }> {
    const { nodes } = this.cluster;
    const statuses = await Promise.all(
      nodes.map((node) => withEtcdAdmin(this.cluster, node, (etcd) => etcd.status())),
    );
    const at = statuses.findIndex(({ leader, memberId }) => leader === memberId);
    if (at < 0) throw new Error('the cluster has no leader');
    return { leader: nodes[at]!, follower: nodes[(at + 1) % nodes.length]! };
  }

  /** Writes or overwrites the first `count` keys. */
  async write(count: number): Promise<void> {
    const { leader } = await this.roles();
    const client = openGrpcClient({ endpoint: leader.clientURL, ...(await etcdCredentials(this.cluster)) });
    await writeBenchKeys(client, count);
  }

  async observe(operation: () => Promise<unknown>): Promise<ClientImpact> {
    const writer = await BackgroundWriter.start(this.cluster, `/writer/${this.writers++}/`);
    let streams: StreamClient | undefined;
    try {
      streams = await StreamClient.start(this.cluster, writer, { leases: leaseCount, ttlSeconds });
      const startedMs = Date.now();
      await operation();
      const tookMs = Date.now() - startedMs;
      await sleep(aftermathMs);
      const { acknowledgedAtMs } = await writer.stop();
      const times = [startedMs, ...acknowledgedAtMs.filter((atMs) => atMs > startedMs), Date.now()];
      const writePauseMs = Math.max(...times.slice(1).map((atMs, index) => atMs - times[index]!));
      const { lost, missed, renewalGapMs, problems } = await streams.stop();
      return { tookMs, leasesLost: lost, eventsMissed: missed, writePauseMs, renewalGapMs, problems };
    } finally {
      await Promise.all([streams?.close(), writer.stop()]);
    }
  }

  /** Omits the timings that test clusters set, so the template's defaults apply. */
  writeTopology(change: Readonly<Record<string, object | undefined>>): void {
    const lines = Object.entries(Object.assign(this.sections, change))
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`);
    this.cluster.writeTopology(this.cluster.topologyText().replace(/^etcd: .*\n/m, lines.join('')));
  }
}

/** Writes or overwrites the first `count` keys, and closes the client. */
export async function writeBenchKeys(
  client: ReturnType<typeof openGrpcClient>,
  count: number,
): Promise<void> {
  let next = 0;
  const send = async () => {
    while (next < count) {
      const puts: Buffer[] = [];
      for (; next < count && puts.length < keysPerTransaction; next++) {
        const key = Buffer.from(`${keyPrefix}${String(next).padStart(8, '0')}`);
        // TxnRequest.success, RequestOp.request_put, PutRequest.key and PutRequest.value.
        puts.push(field(2, field(2, Buffer.concat([field(1, key), field(2, randomBytes(valueBytes))]))));
      }
      await client.call('/etcdserverpb.KV/Txn', Buffer.concat(puts), 60_000);
    }
  };
  await Promise.all(Array.from({ length: 4 }, send)).finally(() => client.close());
}

/** A length-delimited protobuf field of less than 16 KiB. */
function field(number: number, bytes: Buffer): Buffer {
  const length = bytes.length < 128 ? [bytes.length] : [(bytes.length & 127) | 128, bytes.length >> 7];
  return Buffer.concat([Buffer.of((number << 3) | 2, ...length), bytes]);
}
