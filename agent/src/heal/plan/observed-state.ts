/**
 * The input to the healing planner. It is plain data that describes this node, the local etcd, the cluster, the other
 * agents and the persisted healing state. Unknown values are represented explicitly. Durations are measured with the
 * monotonic clock.
 */
import type { Alarm, ClusterId, Member, MemberId, MemberStatus, QuorumState } from '@etcd-agent/etcd';
import type {
  Drain,
  HealingPause,
  HealingPolicy,
  LastQuorum,
  LeaderTransferClaim,
  MemberLatency,
  PeerView,
  RaftPositionView,
} from '@etcd-agent/protocol';
import type { DrainFacts } from '../../host/state/drain-record.js';
import type { RepairJournal } from '../../host/state/repair-journal.js';
import type { DiskChange } from '../../member/data/file-systems.js';
import type { MaintenanceFacts } from './maintenance-facts.js';

export interface ObservedState {
  /**
   * Wall-clock time in milliseconds. Used only for certificate validity, the repair history and the time at which
   * paused healing resumes.
   */
  readonly wallMs: number;
  /** How long this agent has been monitoring the cluster without interruption. */
  readonly watchedMs: number;
  readonly policy: HealingPolicy;
  readonly pause: HealingPause | undefined;
  /** The drain of this node or of another. */
  readonly drain?: DrainFacts | undefined;
  readonly localNode: LocalNodeFacts;
  readonly service: ServiceFacts;
  readonly data: DataDirFacts;
  readonly disk: DiskCheck;
  readonly log: LogComparison;
  /** Set only while etcd is stopped, or runs on a database that is known to be damaged. */
  readonly database?: DatabaseFacts | undefined;
  readonly files: ConfigFileFacts;
  readonly own: LocalEtcdState;
  readonly access: AccessFacts;
  readonly cluster: ClusterFacts;
  readonly peers: readonly PeerFacts[];
  /** Set while etcd is stopped, and agents that may know its last position are unreachable. */
  readonly peerWait?: PeerWaitFacts | undefined;
  readonly latency: LatencyFacts;
  /** Undefined unless the local member is a slow leader. */
  readonly transfer?: LeaderTransferFacts | undefined;
  readonly hashes: HashFacts;
  /** Undefined while the cluster's state is unknown. */
  readonly divergence?: DivergenceFacts | undefined;
  readonly rows: MemberRecordFacts;
  /** Undefined unless the member spec enables automatic maintenance. */
  readonly maintenance?: MaintenanceFacts | undefined;
  readonly exits: ExitFacts;
  readonly crashes: CrashFacts;
  readonly journal: RepairJournal | undefined;
  readonly history: readonly PastRepair[];
  /** The wall-clock time of the failure that stopped the automatic repairs. */
  readonly relapsedMs?: number | undefined;
  /**
   * Set if this node is fenced (its etcd must stay stopped) because the cluster has been replaced. The value is the
   * generation number of the new cluster's member spec.
   */
  readonly fencedBy: number | undefined;
  /** True if the agent has a new coordinator that has not taken this node yet. */
  readonly isReenrolled?: boolean;
  /** Set if an operator has requested a repair of this node. */
  readonly order: { readonly by: string } | undefined;
  /**
   * Time since the current repair last made progress. Any change in the repair stage, applied index or data size counts
   * as progress.
   */
  readonly stalledMs: number;
  /** How long each condition in conditions.ts has been continuously true, in milliseconds. False conditions are omitted. */
  readonly durations: Readonly<Record<string, number>>;
}

/** This node's configured identity and the state of its host. */
export interface LocalNodeFacts {
  readonly node: string;
  readonly generation: number;
  readonly clusterId: ClusterId;
  /** Previous cluster IDs. A cluster gets a new ID when it is restored. */
  readonly previousIds: readonly ClusterId[];
  /** The cluster-wide operation in progress, if any. Healing is suspended until it finishes. */
  readonly underOperation: { readonly operation: string; readonly command: string } | undefined;
  /** The member ID stored by the agent. If it differs from the ID in the WAL, the WAL takes precedence. */
  readonly memberId: MemberId;
  readonly peerURLs: readonly string[];
  readonly bootstrapId: string;
  /** Whether etcd supports learners (3.4 and later). */
  readonly learners: boolean;
  /** Which voters must be connected for etcd to accept a new member. */
  readonly addNeeds: 'everyVoter' | 'quorum';
  /** Why this node is excluded from the cluster, or undefined if it is not. */
  readonly removedBy: string | undefined;
  /** Nodes that an operator has permanently removed. */
  readonly removed: readonly string[];
  /** The ID of the member that ran on this host before the host was reinstalled, if any. */
  readonly replaces: MemberId | undefined;
  readonly addressHere: boolean;
  /** Set if a DNS name that the member needs does not resolve, or if this node's name resolves to another host. */
  readonly dnsProblem?: string | undefined;
  readonly certificate: { readonly usable: boolean; readonly why: string };
  /**
   * Free space on the file systems that hold etcd's data directory (`freeBytes`) and the agent's state directory
   * (`stateBytes`).
   */
  readonly freeBytes: number;
  readonly stateBytes: number;
  /** On the data directory's file system. Undefined if unknown or unlimited. */
  readonly freeInodes?: number | undefined;
  /**
   * Percentage of the last 10 s during which at least one task was stalled on I/O. Undefined if the kernel does not
   * report it.
   */
  readonly ioPressure: number | undefined;
  /** Set to an error message if starting the installed etcd with the existing data would skip a minor version. */
  readonly versionBlocker: string | undefined;
}

export interface ServiceFacts {
  /** Set if etcd runs as another user than `etcd`. */
  readonly user?: string;
  /** Set while a `systemctl start` that had to wait for the agent is waiting for this etcd process. */
  readonly isStartShared?: true;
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
  /** Set if etcd is inactive because nothing has started it since the boot. */
  readonly hasNotRun?: true;
  /** Set if the agent stopped etcd itself, for example to restart it. Unlike `forMs`, it spans restarts of the agent. */
  readonly plannedStopAgeMs?: number;
  /** Set if a requested start, unlike an automatic restart, is waiting for this agent. */
  readonly isStartWaiting?: boolean;
  /** Set while the unit is `activating`, but only runs the commands that precede etcd. */
  readonly isInStartChecks?: true;
  /** The time since systemd began the pending or last start, including the unit's checks. */
  readonly startRequestAgeMs?: number;
  /** Uptime, if etcd is running. */
  readonly upMs: number;
  /** Time spent in the current state. */
  readonly forMs: number;
  /** Number of consecutive times that etcd failed to stay up after the agent started it. */
  readonly failedStarts: number;
  /** Number of times that the agent has restarted a hung etcd. Reset when etcd responds. */
  readonly ineffectiveRestarts: number;
  /** Whether this member has responded at any time since the agent started. */
  readonly hasResponded: boolean;
  /** Whether the current etcd process has responded. A process that is still waiting for quorum at startup has not. */
  readonly hasServed?: boolean;
  /** Shell command for viewing the etcd log. Omitted if etcd logs to the systemd journal. */
  readonly logCommand?: string;
  /** Shell command that starts etcd without the agent's checks. Only systemd has one. */
  readonly override?: string;
}

/** The on-disk state of the data directory. */
export interface DataDirFacts {
  readonly kind: 'missing' | 'directory' | 'unknown';
  readonly why: string;
  /** Whether the directory contains etcd data. Until the agent has used the directory, unknown files count too. */
  readonly content: boolean;
  /** Why the data cannot be quarantined, if it cannot. */
  readonly moveBlocker?: string;
  readonly dir: { readonly dev: number; readonly ino: number } | undefined;
  readonly wal:
    | { readonly kind: 'none' }
    | { readonly kind: 'present'; readonly clusterId: ClusterId; readonly memberId: MemberId }
    | { readonly kind: 'unreadable'; readonly why: string };
  /**
   * True if this member has had a WAL at any time since bootstrap, according to the agent's stored state or etcd's
   * member list.
   */
  readonly started: boolean;
  /**
   * True if the agent's stored state shows that this member has ever had a WAL. Unlike `started`, this ignores etcd's
   * member list.
   */
  readonly startedHere: boolean;
  /** Whether etcd initialized this directory for a previous cluster, which an operator has since replaced. */
  readonly startedForOther: boolean;
  /**
   * Non-empty if etcd appears to be defragmenting or receiving a snapshot. The value is the name of etcd's temporary
   * file or a description of the maintenance in progress.
   */
  readonly busy: string;
  /**
   * Whether a joining member is stuck at startup, waiting to apply the raft entry that publishes its name. This happens
   * if a snapshot from the leader already covers the entry, which is then never sent separately.
   */
  readonly nameCame: boolean;
  readonly fileSystem: 'same' | 'other' | 'neverSeen';
  /** Set if the observed etcd used other files than those that the rest of these facts describe. */
  readonly isDisplaced?: true;
  /** Set if that etcd is still running. */
  readonly isHidden?: true;
  /** Set only if the files are hidden, or if they may be an outdated copy. */
  readonly diskChange?: DiskChange;
  /** The disk on which a new member would create its WAL. Omitted unless `walDir` is set. */
  readonly walDisk?: {
    readonly unmounted: string | undefined;
    readonly freeBytes: number;
    readonly freeInodes?: number | undefined;
  };
}

/**
 * The result of checking for lost WAL entries. The check runs while etcd is stopped, and compares the end of the WAL
 * with the raft positions that the agents have recorded.
 */
export type DiskCheck =
  /** `isReading` is set while a slow read continues in the background. */
  | { readonly kind: 'notChecked'; readonly isReading?: true }
  | {
      readonly kind: 'checked';
      /** The last WAL position. If the WAL is damaged, this is the last position before the damage. */
      readonly position: RaftPositionView | undefined;
      readonly damaged?: true;
      readonly why: string;
      /** The highest raft position recorded for this member, and the agent that recorded it. */
      readonly remembered: (RaftPositionView & { readonly by: string }) | undefined;
      readonly behind: boolean;
    };

/** The comparison of the local WAL with the cluster's log. */
export type LogComparison = { readonly kind: 'notCompared' } | (LogVerdict & { readonly forMs: number });

export type LogVerdict =
  /** The cluster has the WAL's last entry. */
  | { readonly kind: 'matches' }
  /** The WAL is empty or unreadable. */
  | { readonly kind: 'noEntries' }
  /** There is no quorum, or no serving member's agent responded. */
  | { readonly kind: 'silent' }
  /** The peers have purged the entry, or they lack only entries that may be uncommitted. */
  | { readonly kind: 'inconclusive' }
  /** `override` is the shell command that discards the finding. With a quorum, the next comparison finds it again. */
  | {
      readonly kind: 'lost';
      readonly why: string;
      readonly override: string;
      /** Set if the entries that the cluster lacks provably contain no client write. */
      readonly hasNoWrites?: true;
    };

/** Whether the files in `/etc/etcd` match the agent's stored copies. */
export type ConfigFileFacts =
  | { readonly kind: 'intact' }
  | { readonly kind: 'damaged'; readonly which: readonly string[] }
  /** The files cannot be restored, because the agent's own copies are missing or invalid. */
  | { readonly kind: 'lost'; readonly why: string };

/**
 * Whether the member records in the local etcd 3.5 database are correct. Incorrect records cause problems only after an
 * upgrade to 3.6.
 */
export type MemberRecordFacts =
  /** The member records in etcd's database are correct, or the check does not apply. */
  | { readonly kind: 'notWrong' }
  /** etcd's database could not be read. The check is retried on the next poll. */
  | { readonly kind: 'unreadable' }
  | {
      readonly kind: 'wrong';
      /** Voters that are incorrectly recorded as learners in etcd's database. */
      readonly learners: readonly MemberId[];
      /** Members that have been removed from the cluster but are still recorded in etcd's database. */
      readonly previousIds: readonly MemberId[];
      /** True if the agent can correct the member records. False if etcd is too old or the retry limit has been reached. */
      readonly writes: boolean;
    };

/**
 * Whether the agent's etcd user is allowed to change the cluster membership. The user name is the CN of the agent's
 * client certificate.
 */
export type AccessFacts =
  { readonly kind: 'allowed' } | { readonly kind: 'refused'; readonly user: string; readonly why: string };

export type LocalEtcdState =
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

/**
 * An etcd member and the name of its node. Members are matched to nodes by peer URL. `node` is '' if no configured node
 * matches.
 */
export type ClusterMember = Member & { readonly node: string };

/** The current cluster state, based on linearizable reads of the member list. */
export type ClusterFacts =
  | {
      readonly kind: 'unknown';
      readonly why: string;
      readonly responding: number;
      /**
       * Number of endpoints that served a linearizable read. This can be nonzero even when the cluster state is
       * unknown.
       */
      readonly reading?: number;
      /** Set if the quorum is not lost, although no member list is available. For reporting, not for guards. */
      readonly quorum?: Exclude<QuorumState, 'lost'>;
    }
  | {
      readonly kind: 'known';
      readonly members: readonly ClusterMember[];
      /** Members that served a linearizable read, including the local member. */
      readonly healthy: readonly MemberId[];
      /** Members whose agents are defragmenting them or are about to. They may still be listed in `healthy`. */
      readonly defragmenting?: readonly MemberId[];
      /** The node whose host may go down at any moment. Its member may still be listed in `healthy`. */
      readonly drain?: Drain;
      /** Number of remote endpoints that returned a linearizable member list. */
      readonly lists: number;
      /** Member IDs that appear in the member list of at least one endpoint. */
      readonly inSomeList: readonly MemberId[];
      readonly leader: MemberId | 'none';
      readonly leaderDbBytes: number;
      /** The highest raft index reported by any member. */
      readonly leaderIndex: string;
      readonly alarms: readonly Alarm[];
      /** Each peer's local member list, which may be stale. A joining member gets its ID from one of these lists. */
      readonly local: readonly { readonly node: string; readonly ids: readonly MemberId[] }[];
    };

export type PeerFacts = { readonly node: string } & (
  | { readonly kind: 'silent'; readonly forMs: number; readonly why: string }
  | { readonly kind: 'up'; readonly view: PeerView }
);

export interface PeerWaitFacts {
  readonly forMs: number;
  /** From the reachable agents. */
  readonly quorums: readonly (LastQuorum & { readonly by: string })[];
}

export interface LatencyFacts {
  readonly own: MemberLatency;
  /** Fetched only while the local member looks slow or is about to hand over. Omits the agents that do not respond. */
  readonly peers: readonly { readonly node: string; readonly latency: MemberLatency }[];
  /** The time since etcd's counters last showed that it had applied or committed something. */
  readonly progressAgeMs: number | undefined;
}

/** What an automatic leadership transfer depends on, other than latency. */
export interface LeaderTransferFacts {
  /** The members that answered the status request. */
  readonly statuses: readonly { readonly node: string; readonly status: MemberStatus }[];
  readonly electionTimeoutMs: number;
  /** The operator's command, defragmentation or snapshot that is running, if any. */
  readonly localWork: string | undefined;
  /** The latest claim that this agent knows of, unless it has expired. */
  readonly lastClaim: LeaderTransferClaim | undefined;
  /** This agent's attempts in the last term in which it made any. They failed if that is still the current term. */
  readonly failures: { readonly term: string; readonly count: number; readonly agoMs: number } | undefined;
}

/** The result of comparing the keyspace hashes of all voters. See key-comparison.ts for when this check runs. */
export type HashFacts =
  | { readonly kind: 'notAsked' }
  /** A CORRUPT alarm is active, and not all voters could be compared. */
  | { readonly kind: 'unclear'; readonly why: string }
  | { readonly kind: 'equal'; readonly voters: number }
  | DataDispute
  /** Independent members have outvoted the member in `others`. */
  | { readonly kind: 'differ'; readonly others: readonly MemberId[]; readonly agreeing: number };

/** The voters differ, and no independent majority shows which are correct. */
export interface DataDispute {
  readonly kind: 'disputed';
  /** The members that have the same data, largest group first. */
  readonly groups: readonly (readonly MemberId[])[];
  /** The members that are not known to be independent. */
  readonly copies: readonly MemberId[];
}

/** The effects of the etcd defect that `alarmSkipsPermissions` describes. */
export interface DivergenceFacts {
  /** True while NOSPACE is active on an affected version with authentication enabled. */
  readonly skipsPermissions: boolean;
  /** True from such an alarm until this member's hash has matched another's. */
  readonly isUnverified: boolean;
  /** Describes a proven difference between the revisions of two members. */
  readonly revisions: string | undefined;
}

/** The causes of recent etcd exits, according to the etcd log. */
export interface ExitFacts {
  /** How many times in a row etcd has exited with a known corruption error. */
  readonly corruptInARow: number;
  /**
   * The cause of the last exit (see exit-patterns.ts), or '' if unknown. `foundDamaged` means that the error was not
   * recognized but the agent's own scan found corruption.
   */
  readonly code: string;
  /** The cause of the exit before it, if the last run has logged none. Only reports use it. */
  readonly previousCode?: string;
  readonly text: string;
}

/** Crashes since etcd was last healthy, as counted by the service manager. */
export interface CrashFacts {
  /** The crashes of the last few minutes, including those from which etcd has recovered. */
  readonly recent?: number;
  /** Set if the kernel caused one of them for lack of memory. */
  readonly wasOutOfMemory?: true;
  /** Set if that was the last exit, and etcd has not served since. */
  readonly isOutOfMemory?: true;
  readonly inARow: number;
  /** The error message if the etcd binary could not be executed. */
  readonly notStarted: string | undefined;
  /** Time until the next start. Undefined if etcd is running or will be restarted immediately. */
  readonly retryInMs: number | undefined;
}

interface PastRepair {
  readonly rule: string;
  readonly startedMs: number;
  readonly endedMs: number;
}

/** The state of the database check that precedes a start. */
export type DatabaseFacts =
  | { readonly kind: 'notChecked' | 'checking' }
  /** `doubt` is a warning, or the reason why the verdict is unknown. */
  | { readonly kind: 'accepted'; readonly doubt?: string | undefined }
  /** `override` is the shell command that starts etcd anyway. */
  | {
      readonly kind: 'damaged';
      readonly reason: string;
      readonly override: string;
      readonly hasBadBlock?: true;
    }
  | { readonly kind: 'overridden'; readonly reason: string };
