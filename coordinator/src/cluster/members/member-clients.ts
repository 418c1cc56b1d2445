/** Verifies a set of etcd members: waits until they are healthy, tests writes and compares their data. */
import {
  type connectMemberClient,
  type EtcdAdmin,
  EtcdError,
  extraTimeoutMsForSize,
  hashAtRevision,
} from '@etcd-agent/etcd';
import { type Clock, observeUntil, openGrpcClient } from '@etcd-agent/platform';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { system } from '../../base/system.js';
import { etcdNetwork } from './etcd-network.js';
import { hashDifferences, isHashKnown, type MemberHash } from './plan/hash-differences.js';
import { type AdminCredentials, type ClusterView, probeClusterWithClients } from './probe-members.js';

const callMsMax = 10_000;
/** Timeout for a HashKV request, before the time for the database's size. */
const hashMsMin = 120_000;
/** Delay between retries while waiting for a member to become healthy. */
const retryMs = 50;

export interface MemberEndpoint {
  readonly node: string;
  readonly endpoint: string;
}

type Connection = Parameters<typeof connectMemberClient>[0];
type Reader = Pick<EtcdAdmin, 'linearizableRead' | 'status' | 'hashKV' | 'preload' | 'close'>;

export interface MemberClientsOptions {
  /** Timeout for each request, except those that compute a hash. */
  readonly deadlineMs?: number;
  readonly clock?: Clock;
  readonly openReader?: (connection: Connection) => Reader;
}

export interface HashComparisonPolicy {
  /** Hashes differ briefly after a compaction, until every member has applied it, so a mismatch is rechecked. */
  readonly attemptsMax: number;
  readonly intervalMs: number;
  /** Whether a member that returns no hash is left out of the comparison or counts as a mismatch. */
  readonly unavailable: 'ignore' | 'retry';
}

/**
 * Probes and writes share one connection per member, which stays open until `close`. Revisions and hashes are read over
 * short-lived connections, so a caller that needs only those has nothing to close.
 */
export class MemberClients {
  private readonly clients = new Map<string, Promise<EtcdAdmin>>();
  private readonly options: Required<MemberClientsOptions>;

  constructor(
    private readonly endpoints: readonly MemberEndpoint[],
    private readonly credentials: AdminCredentials,
    options: MemberClientsOptions = {},
  ) {
    const openReader = (connection: Connection) => etcdNetwork.connectReader(connection, openGrpcClient);
    this.options = { deadlineMs: callMsMax, clock: system.clock, openReader, ...options };
  }

  /** Returns the shared client of one member. It reconnects by itself. */
  connect(node: string): Promise<EtcdAdmin> {
    const client = this.clients.get(node) ?? etcdNetwork.connectEtcd(this.connectionTo(node));
    this.clients.set(node, client);
    return client;
  }

  async close(): Promise<void> {
    for (const client of await Promise.allSettled(this.clients.values()))
      if (client.status === 'fulfilled') client.value.close();
    this.clients.clear();
  }

  /** Returns the health and status of the given members, and etcd's member list. */
  async probe(nodes = this.endpoints.map(({ node }) => node)): Promise<ClusterView> {
    const clients = nodes.map(async (name) => ({ name, admin: await this.connect(name) }));
    return probeClusterWithClients(await Promise.all(clients));
  }

  /** Probes the given members until all are healthy or the deadline passes, and returns the last result. */
  waitUntilHealthy(nodes: string[], untilMs: number): Promise<ClusterView> {
    return observeUntil(
      () => this.probe(nodes),
      ({ members, endpoints }) =>
        members !== undefined &&
        endpoints.every(({ health, status }) => health.kind === 'healthy' && status !== undefined),
      { clock: this.options.clock, everyMs: retryMs, untilMs },
    );
  }

  /** Writes `key` through one member, reads it back and deletes it. */
  async testWrite(node: string, key: string): Promise<void> {
    const client = await this.connect(node);
    await client.put(key, node);
    const read = await client.get(key);
    if (read.kind !== 'found' || read.value !== node)
      throw new Failure({
        exit: 'failed',
        what: `cannot read back the test key written through ${node}`,
        next: `${coordinator()} status`,
      });
    await client.delete(key);
  }

  /**
   * Repeats the test write until it succeeds. Throws the last error at the deadline, or at once if it is not retryable.
   * @param underAlarm if an alarm blocks the write, verify quorum by listing the alarms instead
   */
  async waitUntilWritable(node: string, key: string, untilMs: number, underAlarm = false): Promise<void> {
    const write = () =>
      this.testWrite(node, key).catch(async (error: unknown) => {
        if (!underAlarm || !(error instanceof EtcdError) || error.kind !== 'alarmed') throw error;
        await (await this.connect(node)).alarms();
      });
    const failure = await observeUntil(
      () => write().catch(returnIfRetryable),
      (error) => error === undefined,
      { clock: this.options.clock, everyMs: retryMs, untilMs },
    );
    if (failure !== undefined) throw failure;
  }

  /** Returns the cluster's current revision, using a linearizable read through `node`. Throws EtcdError. */
  newestRevision(node: string): Promise<bigint> {
    return this.readCurrent(this.connectionTo(node), async (reader) =>
      BigInt((await reader.status()).revision),
    );
  }

  /** Hashes every member's keyspace at `revision`. */
  hashAt(revision: bigint): Promise<MemberHash[]> {
    return Promise.all(
      this.endpoints.map(async ({ node }) => {
        try {
          const { dbSizeBytes } = await this.readCurrent(this.connectionTo(node, hashMsMin), (reader) =>
            reader.status(),
          );
          const connection = this.connectionTo(node, hashMsMin + extraTimeoutMsForSize(dbSizeBytes));
          return {
            node,
            ...(await this.readCurrent(connection, (reader) => hashAtRevision(reader, String(revision)))),
          };
        } catch (error) {
          if (!(error instanceof EtcdError)) throw error;
          return { node, error };
        }
      }),
    );
  }

  /** Hashes all members at the current revision until they match. Returns undefined if they do, or the last hashes. */
  async findMismatch(policy: HashComparisonPolicy): Promise<readonly MemberHash[] | undefined> {
    const [first] = this.endpoints;
    if (first === undefined) return undefined;
    for (let attempt = 1; ; attempt++) {
      const revision = await this.newestRevision(first.node).catch(returnIfRetryable);
      const all =
        revision instanceof EtcdError
          ? this.endpoints.map(({ node }) => ({ node, error: revision }))
          : await this.hashAt(revision);
      const hashes = policy.unavailable === 'ignore' ? all.filter(isHashKnown) : all;
      if (hashDifferences(hashes).length === 0) return undefined;
      if (attempt >= policy.attemptsMax) return hashes;
      await this.options.clock.sleep(policy.intervalMs);
    }
  }

  /** Calls `read` after a linearizable read, which ensures that the member has applied every committed write. */
  private async readCurrent<T>(connection: Connection, read: (reader: Reader) => Promise<T>): Promise<T> {
    const reader = this.options.openReader(connection);
    try {
      await reader.linearizableRead();
      return await read(reader);
    } finally {
      reader.close();
    }
  }

  private connectionTo(node: string, deadlineMs = this.options.deadlineMs): Connection {
    const { endpoint } = this.endpoints.find((each) => each.node === node)!;
    return { endpoint, ...this.credentials, deadlineMs };
  }
}

export function memberEndpoints(nodes: readonly { name: string; clientURL: string }[]): MemberEndpoint[] {
  return nodes.map(({ name, clientURL }) => ({ node: name, endpoint: clientURL }));
}

function returnIfRetryable(error: unknown): EtcdError {
  if (error instanceof EtcdError && error.retryable) return error;
  throw error;
}
