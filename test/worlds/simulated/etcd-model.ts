/** The public interface of the simulated etcd. */
import type { ClusterId, EtcdConfSettings, MemberId } from '@etcd-agent/etcd';
import type { ExitCause } from '@etcd-agent/platform';
import type { SimChance } from './chance.js';
import type { SimClock } from './clock.js';
import { type SimAdmin, type SimClientOptions, simulatedAdmin } from './etcd-admin.js';
import type { AlarmType, EtcdDisk, LogEntry } from './etcd-disk.js';
import { SimEtcd } from './etcd-process.js';
import { rulesForVersion } from './etcd-rules.js';
import { EtcdWorld } from './etcd-world.js';
import type { SimNetwork } from './network.js';

/** The settings of etcd.conf that the model uses, and a flag that only an operator passes. */
export type EtcdConf = Pick<
  EtcdConfSettings,
  | 'name'
  | 'initialAdvertisePeerURLs'
  | 'advertiseClientURLs'
  | 'initialCluster'
  | 'initialClusterToken'
  | 'initialClusterState'
  | 'heartbeatInterval'
  | 'electionTimeout'
  | 'quotaBackendBytes'
> & { readonly forceNewCluster?: boolean };

export interface EtcdModelOptions {
  readonly clock: SimClock;
  readonly chance: SimChance;
  readonly network: SimNetwork;
  /** For example "3.4.23". Selects the membership change rules, unless a process is started with its own version. */
  readonly version: string;
  /** Maps a peer or client URL to its host. The default is the URL's host name. */
  readonly hostOf?: (url: string) => string;
  readonly observer?: EtcdObserver;
  /** Returns the duration of the next defragmentation. The default is one second. */
  readonly defragmentMs?: (() => number) | undefined;
  /** The entries between raft snapshots, and the lag at which a follower receives one. By default there are none. */
  readonly snapshotCount?: number | undefined;
}

/** Called synchronously in the middle of model operations, so it must only record. */
export interface EtcdObserver {
  /** A process has determined its ID and is starting from its disk. */
  started?(start: EtcdStart): void;
  /**
   * An entry was committed for the first time. If `instead` is set, it overwrote that committed entry, and writes were
   * lost.
   */
  committed?(entry: LogEntry, instead: LogEntry | undefined, clusterId: ClusterId): void;
  defragments?(node: string): void;
  defragmented?(node: string): void;
  voted?(vote: { readonly voter: MemberId; readonly term: number; readonly candidate: MemberId }): void;
}

export interface EtcdStart {
  readonly node: string;
  readonly memberId: MemberId;
  readonly emptyDisk: boolean;
  /** A process has run under this ID before. */
  readonly everStarted: boolean;
  /** Its disk lacks state that this member ID had persisted earlier. */
  readonly behind: boolean;
  /** Another process is currently running under this ID. */
  readonly runsAlready: boolean;
  /** The number of minor versions by which this process is ahead of the cluster version. */
  readonly minorsAhead: number;
}

export interface EtcdCallbacks {
  /** The process has written its first WAL, so `disk` is now the node's data directory. */
  onWal?(disk: EtcdDisk): void;
  /** The process exited or was killed. */
  onEnd(cause: ExitCause, lastWords: string): void;
}

export interface EtcdProcess {
  readonly pid: number;
  readonly node: string;
  readonly running: boolean;
  /** The client port responds. */
  readonly ready: boolean;
  /** SIGKILL. */
  kill(): void;
  /** SIGTERM. Resolves when the process has exited. */
  stop(): Promise<void>;
  /** Refuses new requests, as etcd does while it waits for its clients to disconnect. Raft keeps working. */
  closeClientPort(): void;
  /** SIGSTOP, or SIGCONT. */
  hang(hanging: boolean): void;
  /** Whether the data directory contains a WAL. A process can keep running on a deleted one. */
  hasWal(): boolean;
}

export class EtcdModel {
  readonly #world: EtcdWorld;
  #pids = 1_000;

  constructor(private readonly options: EtcdModelOptions) {
    this.#world = new EtcdWorld(options);
  }

  /** Returns the contents of the node's data directory. */
  disk(node: string): EtcdDisk | undefined {
    return this.#world.diskOf(node);
  }

  /** Replaces the contents of the data directory. A running process keeps its open files. */
  setDisk(node: string, disk: EtcdDisk | undefined): void {
    this.#world.setDisk(node, disk);
  }

  /** Starts an etcd. It reads the data directory after a startup delay, not at this call. */
  start(node: string, conf: EtcdConf, callbacks: EtcdCallbacks, version = this.options.version): EtcdProcess {
    this.#pids += 1;
    const process = new SimEtcd(this.#world, node, this.#pids, conf, callbacks, rulesForVersion(version));
    this.#world.add(process);
    return process;
  }

  /** Creates a client on `node` for one endpoint. `deliver` can delay or drop responses. */
  admin(
    node: string,
    endpoint: string,
    deadlineMs: number,
    deliver: (resume: () => void) => void = (resume) => resume(),
    responseDelayMs?: SimClientOptions['responseDelayMs'],
  ): SimAdmin {
    return simulatedAdmin(this.#world, { node, endpoint, deadlineMs, deliver, responseDelayMs });
  }

  /** Raises an alarm through the leader. Returns false and does nothing if there is no leader. */
  raiseAlarm(type: AlarmType, memberId: MemberId): boolean {
    const leader = this.#world.processes().find(({ raft }) => raft?.leaderIsSettled);
    leader?.propose({ kind: 'alarm', on: true, memberId, type }, Number.POSITIVE_INFINITY, () => {});
    return leader !== undefined;
  }

  listensAt(clientURL: string): boolean {
    return this.#world.atClientURL(clientURL) !== undefined;
  }

  /** Lists the running processes for the invariant checks. Production code never sees this. */
  running(): readonly RunningEtcd[] {
    return this.#world.processes().map((process) => ({
      node: process.node,
      pid: process.pid,
      memberId: process.disk?.memberId,
      disk: process.disk,
      ready: process.ready,
      defragmenting: process.defragmenting,
      learners: process.rules.learners,
    }));
  }

  /** Returns the duration of the next defragmentation. */
  defragmentMs(): number {
    return this.#world.defragmentMs();
  }

  /** Whether a process is serving as this member. Called very often, for every voter. */
  serves(id: MemberId): boolean {
    return this.#world
      .processes()
      .some(({ ready, defragmenting, disk }) => ready && !defragmenting && disk?.memberId === id);
  }

  /** The node of the leader that a quorum currently follows. */
  leadingNode(): string | undefined {
    return this.#world.processes().find(({ raft }) => raft?.leaderIsSettled === true && raft.quorumFollows())
      ?.node;
  }
}

export interface RunningEtcd {
  readonly node: string;
  readonly pid: number;
  /** Undefined until the process has determined its ID. */
  readonly memberId: MemberId | undefined;
  readonly disk: EtcdDisk | undefined;
  readonly ready: boolean;
  readonly defragmenting: boolean;
  /** Whether its version supports learners. */
  readonly learners: boolean;
}
