/**
 * The input to healing decisions, as plain values: this node, its etcd, the cluster, the peer agents' views and the
 * persisted state. Unknown values are modeled explicitly. Durations use the monotonic clock.
 */
import type { Alarm, ClusterId, Member, MemberId } from '@etcd-agent/etcd';
import type { HealingPolicy, Pause, PeerView, Position } from '@etcd-agent/protocol';
import type { Journal } from '../../host/journal.js';

export interface ObservedState {
  /** Wall-clock time in milliseconds. Used only for pauses, certificates and the repair history. */
  readonly wallMs: number;
  /** How long this agent has been observing without a gap. */
  readonly watchedMs: number;
  readonly policy: HealingPolicy;
  readonly pause: Pause | undefined;
  readonly me: LocalNodeFacts;
  readonly service: ServiceFacts;
  readonly data: DataFacts;
  readonly disk: DiskCheck;
  readonly files: FilesFacts;
  readonly own: OwnEtcd;
  readonly access: AccessFacts;
  readonly cluster: ClusterFacts;
  readonly peers: readonly PeerFacts[];
  readonly hashes: HashFacts;
  readonly rows: RowFacts;
  readonly exits: ExitFacts;
  readonly crashes: CrashFacts;
  readonly journal: Journal | undefined;
  readonly history: readonly PastRepair[];
  /** The generation of the replacement cluster that caused this node to be fenced. */
  readonly fencedBy: number | undefined;
  /** Set if an operator has requested a repair of this node. */
  readonly order: { readonly by: string } | undefined;
  /** Time since the current repair last made progress, meaning a change in the stage, applied index or data size. */
  readonly stalledMs: number;
  /** How long each condition in conditions.ts has been continuously true, in milliseconds. False conditions are omitted. */
  readonly durations: Readonly<Record<string, number>>;
}

/** This node's desired identity and host facts. */
export interface LocalNodeFacts {
  readonly node: string;
  readonly generation: number;
  readonly clusterId: ClusterId;
  /** The IDs that this cluster had before it was restored. */
  readonly former: readonly ClusterId[];
  /** Set while a cluster-wide operation is in progress, which suspends healing. */
  readonly underOperation: { readonly operation: string; readonly command: string } | undefined;
  /** The member ID that the agent has stored. The ID in the WAL takes precedence. */
  readonly memberId: MemberId;
  readonly peerURLs: readonly string[];
  readonly bootstrapId: string;
  /** Whether etcd supports learners (3.4 and later). */
  readonly learners: boolean;
  /** Which voters must be connected for etcd to accept a new member. */
  readonly addNeeds: 'everyVoter' | 'quorum';
  /** Why this node is excluded from the cluster, or undefined if it is not. */
  readonly unwantedBy: string | undefined;
  /** Nodes that an operator has permanently removed. */
  readonly unwanted: readonly string[];
  /** The member that this reinstalled host replaces. */
  readonly replaces: MemberId | undefined;
  readonly addressHere: boolean;
  readonly certificate: { readonly usable: boolean; readonly why: string };
  /** Free space for the data directory. `stateBytes` is the free space for the state directory. */
  readonly freeBytes: number;
  readonly stateBytes: number;
  /** Percentage of the last 10 s in which a task was stalled on I/O. Undefined if the kernel does not report it. */
  readonly ioPressure: number | undefined;
  /** Set if starting the installed etcd on this node's data would skip a minor version. */
  readonly versionObjection: string | undefined;
}

export interface ServiceFacts {
  readonly kind:
    | 'missing'
    | 'masked'
    | 'active'
    | 'activating'
    | 'deactivating'
    | 'restarting'
    | 'inactive'
    | 'failed'
    | 'conditionFailed'
    | 'unknown';
  readonly enabled: 'yes' | 'no' | 'unknown';
  /** Human-readable details of the service state, for display only. */
  readonly detail: string;
  readonly stoppedCleanly: boolean;
  /** Uptime, if etcd is running. */
  readonly upMs: number;
  /** Time spent in the current state. */
  readonly forMs: number;
  /** Number of consecutive starts by this agent after which etcd failed to stay up. */
  readonly failedStarts: number;
  /** Number of times that the agent has restarted a hung etcd. Reset when etcd responds. */
  readonly vainRestarts: number;
  /** Whether this member has responded at any time since the agent started. */
  readonly hasAnswered: boolean;
  /** The command that shows the etcd log, if etcd does not log to the systemd journal. */
  readonly logCommand?: string;
}

/** The on-disk state of the data directory. */
export interface DataFacts {
  readonly kind: 'missing' | 'directory' | 'unknown';
  readonly why: string;
  /** Whether the directory contains anything other than quarantined data. */
  readonly content: boolean;
  readonly dir: { readonly dev: number; readonly ino: number } | undefined;
  readonly wal:
    | { readonly kind: 'none' }
    | { readonly kind: 'present'; readonly clusterId: ClusterId; readonly memberId: MemberId }
    | { readonly kind: 'unreadable'; readonly why: string };
  /**
   * Whether the member has had a WAL at any time since the cluster was bootstrapped. Based on this agent's records and
   * the member list.
   */
  readonly begun: boolean;
  /** Like `begun`, but based only on this agent's records. */
  readonly begunHere: boolean;
  /** Whether etcd initialized this directory for a previous cluster, which an operator has since replaced. */
  readonly begunForOther: boolean;
  /**
   * Evidence that etcd is defragmenting or receiving a snapshot: either a temporary file name or a description of
   * announced maintenance. Empty if there is none.
   */
  readonly busy: string;
  /**
   * Whether a joining member is stuck waiting for the raft entry that publishes its name. This happens if the entry was
   * already included in a snapshot and so is never sent separately.
   */
  readonly nameCame: boolean;
  readonly fileSystem: 'same' | 'other' | 'neverSeen';
}

/** The last WAL position compared with the positions that the agents have recorded. Read while etcd is stopped. */
export type DiskCheck =
  | { readonly kind: 'notChecked' }
  | {
      readonly kind: 'checked';
      /** The last WAL position. If the WAL is damaged, this is the last position before the damage. */
      readonly position: Position | undefined;
      readonly damaged?: true;
      readonly why: string;
      /** The highest position recorded for this member, and the agent that recorded it. */
      readonly remembered: (Position & { readonly by: string }) | undefined;
      readonly behind: boolean;
      readonly forMs: number;
    };

/** The result of comparing `/etc/etcd` with the agent's copies. */
export type FilesFacts =
  | { readonly kind: 'intact' }
  | { readonly kind: 'damaged'; readonly which: readonly string[] }
  /** The agent has no usable copies to restore from. */
  | { readonly kind: 'lost'; readonly why: string };

/** The state of the member rows in a local etcd 3.5 database. etcd relies on these rows only after an upgrade to 3.6. */
export type RowFacts =
  /** The member rows are correct, or the check does not apply. */
  | { readonly kind: 'notWrong' }
  /** The database could not be read. The check is retried in the next round. */
  | { readonly kind: 'unreadable' }
  | {
      readonly kind: 'wrong';
      /** Voters that the database lists as learners. */
      readonly learners: readonly MemberId[];
      /** Removed members that the database still lists. */
      readonly former: readonly MemberId[];
      /**
       * Whether the agent can correct the rows. False if the etcd version is too old or the retry limit has been
       * reached.
       */
      readonly writes: boolean;
    };

/** Whether etcd authorizes this agent. The user name is the CN of the agent's client certificate. */
export type AccessFacts =
  | { readonly kind: 'allowed' }
  | { readonly kind: 'refused'; readonly user: string; readonly why: string };

export type OwnEtcd =
  | { readonly kind: 'notAsked' }
  | { readonly kind: 'silent'; readonly why: string }
  /** etcd responds, but denies this agent's status request. */
  | { readonly kind: 'refuses'; readonly healthy: boolean; readonly why: string }
  | {
      readonly kind: 'answers';
      readonly memberId: MemberId;
      readonly clusterId: ClusterId;
      readonly leader: MemberId | 'none';
      readonly isLearner: boolean;
      readonly healthy: boolean;
      readonly appliedIndex: string;
      readonly dbSizeBytes: number;
    };

/** A member with its node name, matched by peer URL. The name is '' if the node is not in the spec. */
export type ClusterMember = Member & { readonly node: string };

/** The cluster state according to the linearizable member lists in the current observation. */
export type ClusterFacts =
  | {
      readonly kind: 'unknown';
      readonly why: string;
      readonly answering: number;
      /** Number of endpoints that served a linearizable read even though the cluster state is unknown. */
      readonly reading?: number;
    }
  | {
      readonly kind: 'known';
      readonly members: readonly ClusterMember[];
      /** Members that served a linearizable read, including the local member. */
      readonly healthy: readonly MemberId[];
      /** Number of remote endpoints that returned a linearizable member list. */
      readonly lists: number;
      /** IDs that appear in at least one member list. */
      readonly inSomeList: readonly MemberId[];
      readonly leader: MemberId | 'none';
      readonly leaderDbBytes: number;
      /** The highest raft index reported by any member. */
      readonly leaderIndex: string;
      readonly alarms: readonly Alarm[];
      /** Each peer's local member list, which may be stale. A joining etcd gets its member ID from one of these. */
      readonly local: readonly { readonly node: string; readonly ids: readonly MemberId[] }[];
    };

export type PeerFacts = { readonly node: string } & (
  | { readonly kind: 'silent'; readonly forMs: number; readonly why: string }
  | { readonly kind: 'up'; readonly view: PeerView }
);

/** The result of comparing all voters' keys. See key-comparison.ts for the schedule. */
export type HashFacts =
  | { readonly kind: 'notAsked' }
  | { readonly kind: 'unclear'; readonly why: string }
  | { readonly kind: 'equal'; readonly voters: number }
  /** A quorum of voters agrees on the hash. The members in `others` have a different hash. */
  | { readonly kind: 'differ'; readonly others: readonly MemberId[]; readonly agreeing: number };

/** The causes of recent etcd exits, according to its log. */
export interface ExitFacts {
  /** Number of consecutive recent runs that exited with a known corruption error. */
  readonly corruptInARow: number;
  /**
   * The cause of the last exit (see exit-patterns.ts), or '' if unknown. `foundDamaged` means that the error was not
   * recognized but the agent's own scan found corruption.
   */
  readonly code: string;
  readonly text: string;
}

/** Crashes since etcd was last healthy, as counted by the service manager. */
export interface CrashFacts {
  readonly inARow: number;
  /** Why the binary could not be executed, or undefined if it ran. */
  readonly notStarted: string | undefined;
  /** Time until the next start. Undefined if etcd is running or will be restarted immediately. */
  readonly againInMs: number | undefined;
}

interface PastRepair {
  readonly rule: string;
  readonly startedMs: number;
  readonly endedMs: number;
}
