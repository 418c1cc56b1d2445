/**
 * A scenario describes faults and the required outcome as data. It is written once and runs in every world that can
 * inject its faults. Each world implements the faults in `worlds/<world>/`.
 */

/**
 * The target of a fault. Roles are assigned just before the first fault and stay with the same nodes throughout the
 * scenario. `follower` is the first follower by name, and `secondFollower` is the next. `coordinator` is the
 * coordinator's host and applies only to network faults.
 */
export type FaultTarget = 'leader' | 'follower' | 'secondFollower' | 'all' | 'coordinator' | `etcd${number}`;

export type Fault =
  /** SIGKILL for etcd. */
  | { readonly kind: 'kill'; readonly on: FaultTarget }
  /** SIGSTOP for etcd. */
  | { readonly kind: 'hang'; readonly on: FaultTarget }
  /** An operator stops the service. */
  | { readonly kind: 'stopByHand'; readonly on: FaultTarget }
  /** The contents of the data directory are deleted, while etcd runs or after it is killed. */
  | { readonly kind: 'wipe'; readonly on: FaultTarget; readonly etcd: 'running' | 'killed' }
  /** etcd is killed, and bytes in the middle of its WAL are changed. */
  | { readonly kind: 'corruptWal'; readonly on: FaultTarget }
  /** etcd is killed, and its database file is truncated to half its size. */
  | { readonly kind: 'truncateBolt'; readonly on: FaultTarget }
  /** A copy of the disk is taken, for a later `rollBack` or `putBack`. */
  | { readonly kind: 'copyDisk'; readonly on: FaultTarget }
  /** The host loses power and boots from the copy. */
  | { readonly kind: 'rollBack'; readonly on: FaultTarget }
  /** An operator stops etcd, replaces its data with the copy and starts it, without any delay. */
  | { readonly kind: 'putBack'; readonly on: FaultTarget }
  /**
   * The data is replaced with the copy while etcd runs. etcd is then killed, and its service manager restarts it
   * immediately.
   */
  | { readonly kind: 'putUnder'; readonly on: FaultTarget }
  /** An operator runs `etcdctl member remove`. */
  | { readonly kind: 'removeMember'; readonly on: FaultTarget }
  /** An operator runs `coordinator member replace`. */
  | { readonly kind: 'replaceMember'; readonly on: FaultTarget }
  /** An operator adds a member for a host that never starts. */
  | { readonly kind: 'addForNobody' }
  /** etcd is killed, and its data is replaced with that of another cluster. */
  | { readonly kind: 'foreignData'; readonly on: FaultTarget }
  /** The host loses power and boots without its cluster address. */
  | { readonly kind: 'loseAddress'; readonly on: FaultTarget; readonly forMs: number }
  /** The host regains its cluster address. */
  | { readonly kind: 'regainAddress'; readonly on: FaultTarget }
  /** The host is reinstalled and enrolled with `token NODE --replace`. It comes back `forMs` later. */
  | { readonly kind: 'reinstall'; readonly on: FaultTarget; readonly forMs: number }
  /** /etc/etcd is deleted and etcd killed. */
  | { readonly kind: 'loseConf'; readonly on: FaultTarget }
  /** etcd is killed and a new, empty file system is mounted over the data dir. */
  | { readonly kind: 'newDisk'; readonly on: FaultTarget }
  /** An operator accepts the new disk. */
  | { readonly kind: 'acceptDisk'; readonly on: FaultTarget }
  | { readonly kind: 'raiseNospace'; readonly on: FaultTarget }
  /** An operator has freed space and disarms NOSPACE through that member. */
  | { readonly kind: 'makeRoom'; readonly on: FaultTarget }
  /**
   * A key in this member's store is changed without going through raft. The CORRUPT alarm is raised unless `silently`
   * is set.
   */
  | { readonly kind: 'diverge'; readonly on: FaultTarget; readonly silently?: true }
  /**
   * All packets between the two groups are dropped. With `oneWay`, only those from the first group to the second are.
   */
  | {
      readonly kind: 'partition';
      readonly from: readonly FaultTarget[];
      readonly to: readonly FaultTarget[];
      readonly oneWay: boolean;
    }
  /** The host is isolated from the network. */
  | { readonly kind: 'silence'; readonly on: FaultTarget }
  /** All network partitions are healed. */
  | { readonly kind: 'mendNetwork' }
  /** The host loses power; it comes back `forMs` later. */
  | { readonly kind: 'powerCut'; readonly on: FaultTarget; readonly forMs: number }
  /** SIGKILL for the agent; its service manager starts it again `forMs` later. */
  | { readonly kind: 'killAgent'; readonly on: FaultTarget; readonly forMs: number }
  /** SIGSTOP for the agent, and SIGCONT `forMs` later. */
  | { readonly kind: 'stopAgent'; readonly on: FaultTarget; readonly forMs: number }
  /** An operator repairs the member manually: stop, remove, move the data aside, add, start. */
  | { readonly kind: 'repairByHand'; readonly on: FaultTarget }
  | { readonly kind: 'pause'; readonly on: FaultTarget; readonly forMs: number }
  | { readonly kind: 'resume'; readonly on: FaultTarget }
  /**
   * An operator restores a current snapshot on the cluster and, after any failure, runs the suggested command until the
   * restore completes. `from` selects the member that supplies the snapshot in a recovery from quorum loss.
   */
  | { readonly kind: 'restore'; readonly without?: readonly FaultTarget[]; readonly from?: FaultTarget }
  /** An operator undoes the restore, whether or not it has completed. */
  | { readonly kind: 'undoRestore'; readonly without?: readonly FaultTarget[] }
  /** An operator runs `coordinator restore --resume` until all nodes that were unavailable are updated. */
  | { readonly kind: 'resumeRestore' }
  /** An operator changes etcd settings and runs `coordinator apply` until every member has restarted with them. */
  | { readonly kind: 'changeSettings' }
  /** The package manager installs another etcd version. The running process is unaffected. */
  | { readonly kind: 'exchangeEtcd'; readonly on: FaultTarget; readonly to: string }
  /** The package manager installs the version on all hosts, and an operator upgrades the cluster to it. */
  | { readonly kind: 'upgrade'; readonly to: string }
  /** A host gets a new address, and an operator moves its node there. */
  | { readonly kind: 'moveNode'; readonly on: FaultTarget }
  /** A new host joins. */
  | { readonly kind: 'addNode' }
  /** A new host joins, and then this one is permanently removed from the cluster. */
  | { readonly kind: 'replaceNode'; readonly on: FaultTarget }
  /** SIGKILL for the coordinator command. The operator resumes it `forMs` later. */
  | { readonly kind: 'killCoordinator'; readonly forMs: number };

export type FaultKind = Fault['kind'];

/** `atMs` is measured from when the cluster is healthy and one minute old. */
export type TimedFault = { readonly atMs: number; readonly fault: Fault };

type ExpectedOutcome =
  /**
   * Within `withinMs` of the last fault, every node is a healthy voter and the cluster accepts writes. The node in
   * `withNewId` must have a new member ID.
   */
  | { readonly kind: 'healed'; readonly withinMs: number; readonly withNewId?: FaultTarget }
  /** The node waits for an operator and reports `rule` as the reason. No data is lost meanwhile. */
  | { readonly kind: 'waits'; readonly on: FaultTarget; readonly rule: string }
  /** Quorum is lost, and no agent changes anything for ten minutes. */
  | { readonly kind: 'quiet' };

export interface FaultScenario {
  /** The situation and the outcome. The simulator derives the scenario's random seed from this name. */
  readonly name: string;
  readonly nodes: 3 | 5;
  readonly faults: readonly TimedFault[];
  readonly ends: ExpectedOutcome;
  /**
   * A single-member cluster can grow only through learners, because agents never add a voter that would break quorum.
   */
  readonly needsLearners?: true;
  /** The faults themselves may lose acknowledged writes, regardless of how the cluster is healed. */
  readonly losesWrites?: true;
}
