/**
 * Bundles the agent's configuration with the interfaces to all its external dependencies. `main` supplies the Linux
 * implementations. Tests and the simulation supply their own.
 */

import type {
  ApplicationFacts,
  DatabaseVerdict,
  EtcdAdmin,
  EtcdConnection,
  EtcdVersion,
  LargestPrefixes,
  LatencyMetrics,
} from '@etcd-agent/etcd';
import type {
  Accounts,
  Clock,
  DnsResolution,
  FileOwner,
  Files,
  HostFacts,
  Logger,
  ProcessActivity,
  ResourcePressure,
  ServiceManager,
  ServiceState,
} from '@etcd-agent/platform';
import type {
  AgentMethods,
  ArchiveStatus,
  DependentUnitView,
  LastQuorum,
  LeaderTransferClaim,
  MemberLatency,
  MemberSpec,
  PeerView,
  RpcParams,
  RpcResult,
  WaitReason,
} from '@etcd-agent/protocol';
import type { AgentConfig, AgentPaths } from './config.js';
import type { DataPermit } from './plan/data-use.js';
import type { EventLog } from './state/events.js';
import type { HealStore } from './state/heal-store.js';
import type { AgentStore, StoredIdentity } from './state/store.js';

/** Source of randomness for names and jitter. */
export interface RandomSource {
  uuid(): string;
  /** Returns a number in [0, 1). */
  fraction(): number;
}

/** Operating system queries. */
export interface SystemInfo {
  /** Returns an ID that changes on every boot. */
  bootId(): Promise<string>;
  /** IP addresses of this host. */
  addresses(): readonly string[];
  /** Resolves a DNS name. Reports a failure or a timeout in the result instead of rejecting. */
  resolve(name: string, timeoutMs: number): Promise<DnsResolution>;
  /**
   * Identifies the file system that contains `path`. The ID survives reboots and changes if a different file system is
   * mounted there.
   */
  fileSystemOf(path: string): Promise<{ readonly id: string; readonly mountPoint: string }>;
  pressure(resource: 'cpu' | 'io'): Promise<ResourcePressure>;
  /** The total time that the threads of a process have waited for a CPU, or undefined if it is unknown. */
  cpuWaitMs(pid: number): Promise<number | undefined>;
  /** The same for the agent's main thread, or 0 if it is unknown. */
  ownCpuWaitMs(): number;
  processActivity(pid: number): Promise<ProcessActivity | undefined>;
  facts(): Promise<Pick<HostFacts, 'hostname' | 'os' | 'cpus' | 'memoryBytes' | 'bootId'>>;
}

export type AgentSpecEntry = MemberSpec['agents'][number];

export type PeerDeliveries = RpcResult<AgentMethods, 'peer.deliveries'>;

interface PeerMonitoring {
  /** The serial numbers in the peer's client revocation list. */
  readonly revoked: readonly string[];
  /** The peer's clock minus this host's clock. */
  readonly offsetMs: number;
  readonly roundTripMs: number;
}

/** Client for querying the other agents in the cluster. It uses the same protocol as the coordinator. */
export interface PeerLinks {
  /** Fetches the peer's view of the cluster. Rejects if the peer does not respond within `deadlineMs`. */
  view(peer: AgentSpecEntry, self: StoredIdentity, deadlineMs: number): Promise<PeerView>;
  /** Fetches what the metrics need from the peer. */
  monitoring(peer: AgentSpecEntry, self: StoredIdentity, deadlineMs: number): Promise<PeerMonitoring>;
  /** Fetches the latency of the peer's member. */
  latency(peer: AgentSpecEntry, self: StoredIdentity, deadlineMs: number): Promise<MemberLatency>;
  /** See `peer.independence`. */
  independence(peer: AgentSpecEntry, self: StoredIdentity, deadlineMs: number): Promise<string | null>;
  /** See `peer.claimTransfer`. */
  claimTransfer(
    peer: AgentSpecEntry,
    self: StoredIdentity,
    term: string,
    deadlineMs: number,
  ): Promise<LeaderTransferClaim>;
  /** Fetches the peer's recent webhook deliveries. */
  deliveries(peer: AgentSpecEntry, self: StoredIdentity, deadlineMs: number): Promise<PeerDeliveries>;
  /** See `peer.witness`. */
  lastQuorum(peer: AgentSpecEntry, self: StoredIdentity, deadlineMs: number): Promise<LastQuorum | null>;
  /** See `peer.logEntry`. */
  logEntry(
    peer: AgentSpecEntry,
    self: StoredIdentity,
    index: number,
    deadlineMs: number,
  ): Promise<string | null>;
  /** Fetches the state of the peer's log archive. */
  archive(peer: AgentSpecEntry, self: StoredIdentity, deadlineMs: number): Promise<ArchiveStatus | null>;
  /** Calls a method whose result needs no conversion. Rejects with the peer's Fault. */
  call<M extends 'peer.drain' | 'peer.claimDrain' | 'peer.endDrain' | 'peer.outages'>(
    peer: AgentSpecEntry,
    self: StoredIdentity,
    method: M,
    params: RpcParams<AgentMethods, M>,
    deadlineMs: number,
  ): Promise<RpcResult<AgentMethods, M>>;
  /** Calls `listener` when a peer closes its link, as it does at a shutdown. Returns a function that unsubscribes. */
  onDisconnect(listener: (node: string) => void): () => void;
  close(): void;
}

/** Operations on the database file in a data directory. */
export interface DatabaseFileOperations {
  /** Checks a database that no etcd has open. Takes up to about a minute, and never rejects. */
  check(path: string): Promise<DatabaseVerdict>;
  /** Checks the database of a running member. Only one call may run at a time. Never rejects. */
  checkRunning(
    host: AgentHost,
    connection: Omit<EtcdConnection, 'deadlineMs'>,
    fileBytes: number,
  ): Promise<DatabaseVerdict>;
  /** Returns the path of the program for offline defragmentation. Rejects with the reason if it is not possible. */
  findTool(host: AgentHost, dataDir: string): Promise<string>;
  /** Durably creates an empty staging directory. */
  stage(dataDir: string): Promise<void>;
  isStaged(dataDir: string): Promise<boolean>;
  /**
   * Writes a defragmented copy to the staging directory while etcd is stopped. The returned function durably replaces the
   * database with the copy.
   */
  defragment(
    host: AgentHost,
    tool: string,
    dataDir: string,
    limits: { readonly timeoutMs: number; readonly signal: AbortSignal },
    permit: DataPermit<'defrag'>,
  ): Promise<() => Promise<void>>;
  /** Empties the staging directory. */
  discardCopy(dataDir: string): Promise<void>;
  unstage(dataDir: string): Promise<void>;
  /** Removes a leftover `db.tmp`, which etcd before 3.3.19 and 3.4.4 would merge into the database. */
  beforeOnline(dataDir: string, permit: DataPermit<'defrag'>): Promise<void>;
  /** Syncs the rename of the new file, which etcd before 3.5.37, 3.6.18 and 3.7.5 does not do. */
  afterOnline(dataDir: string): Promise<void>;
}

/** The systemd units that stop or restart together with etcd. */
export interface DependentServices {
  /** Rejects with a ServiceError if systemd does not respond. */
  list(): Promise<DependentUnitView[]>;
  /** Returns the names of the running units that a stop of etcd would stop. Rejects like `list`. */
  bound(): Promise<string[]>;
  /** Reports the units that did not start again. */
  waiting(): WaitReason[];
  /** Cancels the pending starts, because etcd.service will not run again. */
  forget(): Promise<void>;
  /** Call this with each observation of etcd. It starts the stopped units once etcd is active and `isServing`. */
  follow(service: ServiceState, isServing: () => Promise<boolean>, events: EventLog): Promise<void>;
}

export interface AgentHost {
  readonly config: AgentConfig;
  readonly paths: AgentPaths;
  readonly clock: Clock;
  readonly files: Files;
  /** Returns true if `files` saves a copy of another program's version of this file before replacing it. */
  readonly keepsForeignCopy?: (path: string) => boolean;
  readonly accounts: Accounts;
  readonly services: ServiceManager;
  /** Set only under systemd. */
  readonly dependents?: DependentServices | undefined;
  /** Describes the agent's own repeated failures, if there are any. Set only under systemd. */
  readonly ownFailures?: (() => Promise<string | undefined>) | undefined;
  readonly store: AgentStore;
  readonly heal: HealStore;
  readonly log: Logger;
  readonly chance: RandomSource;
  readonly machine: SystemInfo;
  readonly peers: PeerLinks;
  readonly database: DatabaseFileOperations;
  /**
   * Returns the version of the installed etcd binary (for example, `3.5.30`), or undefined if it is unknown. This is
   * the version that etcd will run the next time it starts.
   */
  readonly installedEtcd: () => Promise<string | undefined>;
  /** Creates a client for a single etcd endpoint; see EtcdAdmin. */
  readonly connectEtcd: (connection: EtcdConnection) => Promise<EtcdAdmin>;
  /** Like `connectEtcd`, for calls that take minutes. The connection sends keepalive pings to detect a lost host. */
  readonly connectMaintenance: (connection: EtcdConnection) => Promise<EtcdAdmin>;
  /** Reads the counters in etcd's metrics. Returns undefined if etcd does not provide them in time. */
  readonly readLatencyMetrics: (connection: EtcdConnection) => Promise<LatencyMetrics | undefined>;
  /** Measures the key prefixes that hold the most data. */
  readonly largestPrefixes: (connection: EtcdConnection) => Promise<LargestPrefixes>;
  /** Reads the authentication setting, and finds the Patroni clusters. */
  readonly readApplications: (
    connection: EtcdConnection,
    oldest: EtcdVersion,
    searchMsMax?: number,
  ) => Promise<ApplicationFacts>;
  /** Uses the given endpoint to cancel any etcd downgrade in progress. Returns true if a downgrade was canceled. */
  readonly cancelDowngrade: (connection: EtcdConnection) => Promise<boolean>;
}

/** The account that etcd runs as. It owns etcd's data, and its group can read the private keys. */
export type EtcdAccount =
  | { readonly kind: 'own' }
  | { readonly kind: 'account'; readonly name: string; readonly owner: FileOwner }
  | { readonly kind: 'missing'; readonly name: string };

/**
 * Looks up the account that etcd runs as. The result is not cached, because installing a package may create the
 * account.
 */
export async function etcdAccount(host: Pick<AgentHost, 'config' | 'accounts'>): Promise<EtcdAccount> {
  const name = host.config.etcdUser;
  if (name === '') return { kind: 'own' };
  const found = await host.accounts.lookupAccount(name);
  if (found.kind === 'missing') return { kind: 'missing', name };
  return { kind: 'account', name, owner: { uid: found.uid, gid: found.gid } };
}
