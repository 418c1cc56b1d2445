/**
 * The document that `coordinator ui` sends to the page and that `status --watch` draws. This file has only types, so
 * that browser code can use it. Any string can contain text from the cluster and must be displayed as text. Times are
 * ISO 8601 instants on the coordinator's clock, and ages are relative to `observedAt`.
 */
import type { OutageRow, Problem, Verdict } from '@etcd-agent/protocol';

export interface LiveStatusDocument {
  /** When this document was sent. Subtract `observedAt` from this, not from the browser's clock, to get the age. */
  readonly sentAt: string;
  /** Data older than this is stale. */
  readonly staleAfterMs: number;
  /** The last successful observation, or null if there has been none. */
  readonly cluster: LiveCluster | null;
  /** Why the latest observation failed, such as a missing state directory. If set, `cluster` is stale. */
  readonly error: { readonly what: string; readonly next: readonly string[] } | null;
}

export interface LiveCluster {
  readonly observedAt: string;
  readonly name: string;
  readonly id: string | null;
  /** What applications experience: `verdict` in the JSON output of `status`. */
  readonly serviceVerdict: Verdict;
  /** The exit code of `status`. `failed` means not bootstrapped, and `identity` that TLS hides the quorum. */
  readonly verdict: 'ok' | 'degraded' | 'noQuorum' | 'unreachable' | 'identity' | 'failed';
  /** The first line of `status`, without the cluster's name and ID. */
  readonly headline: string;
  /** The parts of the headline that `verdict` and `quorum.tolerates` do not express. */
  readonly health: { readonly state: string; readonly findings: readonly string[] };
  readonly quorum: {
    readonly voters: number;
    readonly healthy: number;
    readonly needed: number;
    /** The number of additional failures that the cluster can tolerate. */
    readonly tolerates: number;
  };
  /** The problems of `status`, in its order. A healthy cluster can have notes, such as a pause. */
  readonly problems: readonly Problem[];
  /** The coordinator command that is changing the cluster right now, such as `restart`. */
  readonly runningCommand: string | null;
  /** The topology's nodes in order, followed by any other etcd members. */
  readonly nodes: readonly LiveNode[];
  /** The share of the quota from which a database is marked. */
  readonly nearQuotaRatio: number;
  /** One entry for each ordered pair of nodes that have not been removed. */
  readonly links: readonly LiveLink[];
  /** The groups of nodes that cannot reach each other, largest first. Empty unless the network is partitioned. */
  readonly partition: readonly (readonly string[])[];
  readonly alarms: readonly { readonly type: string; readonly node: string | null }[];
  readonly backups: LiveBackups;
  /** Sorted by expiry, earliest first. */
  readonly certificates: readonly LiveCertificate[];
  /** Newest first, with at most 200 entries. */
  readonly timeline: readonly TimelineEntry[];
  /** The last 24 hours, oldest first. */
  readonly outages: readonly OutageRow[];
}

export interface LiveNode {
  readonly name: string;
  /** The agent's host and port. Null for a member that is not in the topology. */
  readonly address: string | null;
  /** True if an operator has removed the node from the cluster. */
  readonly isRemoved: boolean;
  /** Null if the node is not in etcd's member list, for example during a repair. */
  readonly member: {
    readonly id: string;
    readonly role: 'voter' | 'learner' | 'unknown';
    readonly isLeader: boolean;
    readonly health: 'healthy' | 'unhealthy' | 'unreachable' | 'unstarted' | 'notTaken';
    /** Empty if the member did not respond. */
    readonly version: string;
  } | null;
  /** Null if the agent reports no latency. `delay` and `figures` are formatted with their units. */
  readonly latency: {
    /** Null until the agent has observed the member for long enough. */
    readonly delay: string | null;
    readonly figures: string;
    readonly slow: { readonly cause: string; readonly figure: string } | null;
  } | null;
  /** Null if the member did not respond. The quota applies to `sizeBytes`. */
  readonly database: {
    readonly sizeBytes: number;
    readonly inUseBytes: number | null;
    readonly quotaBytes: number | null;
  } | null;
  /** `state` is the etcd service's state, or the reason why the agent is unreachable. */
  readonly agent: {
    readonly connected: boolean;
    readonly version: string | null;
    readonly state: string;
    /** Set if the agent runs, but needs an upgrade before this coordinator can query it. */
    readonly isTooOld?: true;
  };
  readonly activity: LiveAgentActivity;
  readonly pendingRestart: string | null;
  /** Set while the host is drained. */
  readonly drainedUntil?: string;
}

/** What an agent is doing. `text` is a short description for every kind. */
export type LiveAgentActivity = { readonly text: string } & (
  | { readonly kind: 'idle' | 'acting' | 'paused' | 'watchOnly' }
  /** `needsPerson` is set on the node with a fault that the agents cannot repair, not on the nodes that report it. */
  | { readonly kind: 'waiting' | 'unknown'; readonly needsPerson?: boolean }
  | { readonly kind: 'repairing'; readonly rule: string; readonly stage: string; readonly forMs: number }
);

export interface LiveLink {
  readonly from: string;
  readonly to: string;
  /**
   * What the agent on `from` reaches on `to`: both the agent and etcd (`up`), one of them (`partial`) or neither
   * (`down`). The state is `unknown` if the agent on `from` has not reported.
   */
  readonly state: 'up' | 'partial' | 'down' | 'unknown';
  /** The cell in the table of `status`, such as `ok` or `etcd down 12s`. */
  readonly text: string;
}

export interface LiveBackups {
  /** `every` is the interval in the topology, such as `6h`, or null if snapshots are not scheduled. */
  readonly snapshots: BackupAge & { readonly every: string | null };
  /** Null without an S3 destination, like `state`. */
  readonly uploads: (BackupAge & { readonly destination: string }) | null;
  /** Absent without `snapshots.continuous`. `lagMs` is the longest lag that an agent reports. */
  readonly archive?: { readonly lagMs: number | null; readonly degraded: boolean };
  readonly state: {
    readonly state: 'current' | 'pending' | 'noKey' | 'suspended';
    readonly uploadedAt: string | null;
  } | null;
}

interface BackupAge {
  readonly newest: { readonly node: string; readonly ageMs: number } | null;
  readonly overdue: boolean;
}

export interface LiveCertificate {
  /** A node name, `coordinator` or `client`. */
  readonly node: string;
  readonly name: string;
  readonly notAfter: string;
  readonly daysLeft: number;
  readonly standing: 'good' | 'soon' | 'urgent' | 'expired' | 'untrusted';
}

export interface TimelineEntry {
  /** Unique, and stable between documents. */
  readonly id: string;
  readonly at: string;
  /** Who caused it. An operator's entry is a command from the audit log, or a request that an agent recorded. */
  readonly source: 'agent' | 'operator';
  readonly nodes: readonly string[];
  /** `started` is a step or command that has no outcome yet. */
  readonly kind: 'started' | 'done' | 'failed' | 'waiting' | 'refused';
  /** The rule of an agent's event, such as `rejoinDataGone`. Null for a command. */
  readonly rule: string | null;
  /** What happened, such as `Added a new member`, or the command, such as `restart`. */
  readonly title: string;
  readonly text: string;
}
