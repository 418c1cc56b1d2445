/**
 * An application with long-lived streams: it keeps leases alive and watches the keys of a `BackgroundWriter`. The streams are `etcdctl`
 * processes, that is, etcd's Go client. That client knows every endpoint but stays on a connection for as long as it is up, so a
 * member that stalls without closing its connections expires leases, although a writer with a timeout would move on.
 */
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  etcdBinaries,
  etcdVersions,
  type ProgramOutcome,
  type RunningProgram,
  sleep,
  startProgram,
  type TestCluster,
  waitFor,
} from '../../support/index.js';
import { type EtcdCredentials, etcdCredentials } from './etcd-access.js';
import type { BackgroundWriter } from './writer.js';

interface StreamOptions {
  /** Each lease has its own connection to a random member. Default: 3. */
  readonly leases?: number;
  /**
   * Default: 10. The client renews after a third of the TTL and an election extends every lease, so the default expires only if
   * a leader keeps working while a renewal is stuck for about 7 s.
   */
  readonly ttlSeconds?: number;
  /** Polled; the streams reconnect when an endpoint is added. Default: the nodes on which etcd runs. */
  readonly endpoints?: () => readonly string[];
  /** Default: a copy of the operator's current credentials. */
  readonly credentials?: EtcdCredentials;
}

interface StreamReport {
  /** Leases that etcd revoked. */
  readonly expired: number;
  /** Leases that etcd revoked or that had no renewal for a whole TTL. Lock libraries give up in both cases. */
  readonly lost: number;
  /** The longest time between two renewals of a lease. Without a stall, a little more than a third of the TTL. */
  readonly renewalGapMs: number;
  /** Acknowledged writes that the watch did not deliver. */
  readonly missed: number;
  /** The watch could not resume because its next revision had been compacted. */
  readonly isCompacted: boolean;
  /** Empty if no lease expired and the watch delivered every acknowledged write once and in order. */
  readonly problems: readonly string[];
}

type Writes = Pick<BackgroundWriter, 'prefix'> & { readonly acknowledged: readonly string[] };

interface WatchEvent {
  readonly key: string;
  readonly revision: number;
}

interface Lease {
  readonly id: string;
  /** As granted: etcd raises a short TTL to 1.5 election timeouts. */
  readonly ttlMs: number;
  isRenewed: boolean;
  isLost: boolean;
}

const pollMs = 250;
const waitMsMax = 60_000;
const streamMsMax = 3_600_000;
const leaseNotFound = 'requested lease not found';

export class StreamClient {
  private readonly leases: Lease[] = [];
  private readonly endpoints = new Set<string>();
  private readonly streams = new Set<RunningProgram>();
  private readonly loops: Promise<void>[] = [];
  /** The events of watch processes that have exited. */
  private readonly delivered: WatchEvent[] = [];
  private watch: RunningProgram | undefined;
  private isCompacted = false;
  private firstWrite = 0;
  private renewalGapMs = 0;
  private closed = false;

  private constructor(
    private readonly dir: string,
    private readonly writer: Writes,
    private readonly ttlSeconds: number,
    private readonly launcher: readonly string[],
  ) {}

  /** Returns when every lease has been renewed once. The watch covers the writes from then on. */
  static async start(
    cluster: TestCluster,
    writer: Writes,
    options: StreamOptions = {},
  ): Promise<StreamClient> {
    const running = () => cluster.nodes.filter((node) => node.etcdPid() !== undefined);
    // The processes mention the cluster's directory, so closing the cluster kills them.
    return StreamClient.startIn(cluster.dir, writer, {
      endpoints: () => running().map(({ clientURL }) => clientURL),
      credentials: options.credentials ?? (await etcdCredentials(cluster)),
      ...options,
    });
  }

  /** For a cluster that is not on loopback. `launcher` is a command prefix, such as `ip netns exec NAME`. */
  static async startIn(
    parentDir: string,
    writer: Writes,
    options: StreamOptions & Required<Pick<StreamOptions, 'endpoints' | 'credentials'>>,
    launcher: readonly string[] = [],
  ): Promise<StreamClient> {
    const { leases = 3, ttlSeconds = 10, endpoints, credentials } = options;
    const client = new StreamClient(mkdtempSync(join(parentDir, 'client-')), writer, ttlSeconds, launcher);
    for (const name of ['ca', 'cert', 'key'] as const)
      writeFileSync(join(client.dir, name), credentials[name], { mode: 0o600 });
    try {
      client.loops.push(client.followEndpoints(endpoints));
      const { stdout } = await client.request(['get', writer.prefix, '-w', 'json']);
      // The write in flight may be older than the revision.
      client.firstWrite = writer.acknowledged.length + 1;
      client.loops.push(client.keepWatching(Number(/"revision":(\d+)/.exec(stdout)![1]) + 1));
      for (let count = 0; count < leases; count++) await client.acquireLease();
      // A compaction would cancel a watch that has not caught up yet. The writer may be idle.
      await waitFor('the first event', () => client.events().length > 0, 10_000).catch(() => undefined);
      return client;
    } catch (error) {
      await client.close();
      throw error;
    }
  }

  /** Runs `act` and reports on it. Closes the client in any case. */
  async during<T>(act: () => Promise<T>): Promise<StreamReport & { readonly result: T }> {
    try {
      const result = await act();
      return { ...(await this.stop()), result };
    } finally {
      await this.close();
    }
  }

  /** Reports on the writes acknowledged so far, and closes the client. The cluster must have a quorum. */
  async stop(): Promise<StreamReport> {
    try {
      const expected = this.writer.acknowledged.slice(this.firstWrite);
      const isComplete = () => this.isCompacted || missing(expected, this.events()).length === 0;
      await waitFor('the watch', isComplete, waitMsMax).catch(() => undefined);
      const expired: Lease[] = [];
      for (const lease of this.leases) {
        const { code } = await this.request(['lease', 'keep-alive', '--once', lease.id]);
        if (code !== 0) expired.push(lease);
      }
      const events = this.events();
      const missed = missing(expected, events);
      const reason = this.isCompacted ? ' because its revision was compacted' : '';
      return {
        expired: expired.length,
        lost: this.leases.filter((lease) => lease.isLost || expired.includes(lease)).length,
        renewalGapMs: Math.round(this.renewalGapMs),
        missed: missed.length,
        isCompacted: this.isCompacted,
        problems: [
          expired.length > 0 &&
            `${expired.length} of ${this.leases.length} leases of ${this.ttlSeconds} s expired`,
          missed.length > 0 && `the watch missed ${missed.length} writes${reason}, first ${missed[0]}`,
          !isOrdered(expected, events) && 'the watch repeated or reordered events',
        ].filter((problem) => problem !== false),
      };
    } finally {
      await this.close();
    }
  }

  /** Kills the processes without a report. The leases expire by themselves. */
  async close(): Promise<void> {
    this.closed = true;
    this.reconnect();
    await Promise.all(this.loops);
  }

  private get isOpen(): boolean {
    return !this.closed && existsSync(this.dir);
  }

  private reconnect(): void {
    for (const stream of this.streams) stream.kill('SIGKILL');
  }

  /** gRPC backs off from a closed port for up to two minutes, so a future member must not be listed before it runs. */
  private async followEndpoints(current: () => readonly string[]): Promise<void> {
    for (; this.isOpen; await sleep(pollMs)) {
      const known = this.endpoints.size;
      for (const endpoint of current()) this.endpoints.add(endpoint);
      if (this.endpoints.size > known) this.reconnect();
    }
  }

  /** On a busy machine, a short lease can expire before its process has started; that lease does not count. */
  private async acquireLease(): Promise<void> {
    const renewedOnce = async () => {
      const { stdout } = await this.request(['lease', 'grant', String(this.ttlSeconds)]);
      const [, id, ttl] = /lease (\w+) granted with TTL\((\d+)s\)/.exec(stdout)!;
      const lease = { id: id!, ttlMs: Number(ttl) * 1_000, isRenewed: false, isLost: false };
      this.loops.push(this.keepAlive(lease));
      await waitFor('the first renewal', () => lease.isRenewed || lease.isLost, waitMsMax);
      return !lease.isLost && lease;
    };
    this.leases.push(await waitFor('a lease', renewedOnce, waitMsMax));
  }

  /** etcdctl also exits if its member has no leader. An application then renews the same lease again. */
  private async keepAlive(lease: Lease): Promise<void> {
    let renewedAtMs = performance.now();
    const isOverdue = () => performance.now() - renewedAtMs > lease.ttlMs;
    while (this.isOpen && (lease.isRenewed || !lease.isLost)) {
      const stream = this.startStream(['lease', 'keep-alive', lease.id]);
      for (let renewals = 0; this.streams.has(stream);) {
        await sleep(50);
        const count = stream.stdout().split('keepalived').length - 1;
        if (lease.isRenewed) this.renewalGapMs = Math.max(this.renewalGapMs, performance.now() - renewedAtMs);
        if (count > renewals) {
          renewals = count;
          renewedAtMs = performance.now();
          lease.isRenewed = true;
        } else if (isOverdue()) lease.isLost = true;
      }
      if (this.isOpen) await sleep(lease.isLost ? 4 * pollMs : pollMs);
    }
  }

  /** etcdctl exits if its member has no leader. An application then resumes after the last event that it received. */
  private async keepWatching(firstRevision: number): Promise<void> {
    while (this.isOpen && !this.isCompacted) {
      const revision = (this.delivered.at(-1)?.revision ?? firstRevision - 1) + 1;
      this.watch = this.startStream([
        'watch',
        '--prefix',
        this.writer.prefix,
        `--rev=${revision}`,
        '-w',
        'json',
      ]);
      const { stdout, stderr } = await this.watch.ended;
      this.watch = undefined;
      this.delivered.push(...eventsIn(stdout));
      this.isCompacted = stderr.includes('required revision has been compacted');
      await sleep(pollMs);
    }
  }

  private events(): WatchEvent[] {
    return [...this.delivered, ...eventsIn(this.watch?.stdout() ?? '')];
  }

  private startStream(args: readonly string[]): RunningProgram {
    const stream = this.etcdctl(args, streamMsMax);
    this.streams.add(stream);
    void stream.ended.then(() => this.streams.delete(stream));
    return stream;
  }

  /** Retries until the command succeeds or etcd reports an unknown lease. */
  private async request(args: readonly string[]): Promise<ProgramOutcome> {
    let last = '';
    const attempt = async () => {
      const outcome = await this.etcdctl(args, 15_000).ended;
      last = outcome.stderr;
      return (outcome.code === 0 || last.includes(leaseNotFound)) && outcome;
    };
    return waitFor(`etcdctl ${args.join(' ')}`, attempt, waitMsMax, pollMs).catch((error: Error) => {
      throw new Error(`${error.message}\n${last}`);
    });
  }

  /** Always the newest client: those of 3.3 and 3.4 have defects of their own with several endpoints. */
  private etcdctl(args: readonly string[], timeoutMs: number): RunningProgram {
    const env = {
      ETCDCTL_ENDPOINTS: [...this.endpoints].join(),
      ETCDCTL_CACERT: join(this.dir, 'ca'),
      ETCDCTL_CERT: join(this.dir, 'cert'),
      ETCDCTL_KEY: join(this.dir, 'key'),
    };
    const [binary, ...words] = [...this.launcher, etcdBinaries(etcdVersions.at(-1)!).etcdctl, ...args];
    return startProgram(binary!, words, { env, timeoutMs });
  }
}

/** One JSON document per line. The last line may be incomplete. */
function eventsIn(output: string): WatchEvent[] {
  return output
    .split('\n')
    .slice(0, -1)
    .flatMap((line) => {
      const { Events } = JSON.parse(line) as {
        Events: { kv: { key: string; mod_revision: number } }[] | null;
      };
      return (Events ?? []).map(({ kv }) => ({ key: atob(kv.key), revision: kv.mod_revision }));
    });
}

function missing(expected: readonly string[], events: readonly WatchEvent[]): string[] {
  const delivered = new Set(events.map(({ key }) => key));
  return expected.filter((key) => !delivered.has(key));
}

/** The writer repeats a write after a timeout, so a key may appear again at a later revision. */
function isOrdered(expected: readonly string[], events: readonly WatchEvent[]): boolean {
  const expectedSet = new Set(expected);
  const keys = [...new Set(events.map(({ key }) => key))].filter((key) => expectedSet.has(key));
  return (
    events.every(({ revision }, at) => at === 0 || revision > events[at - 1]!.revision) &&
    keys.every((key, at) => at === 0 || key > keys[at - 1]!)
  );
}
