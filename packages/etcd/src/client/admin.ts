/**
 * Defines the client interface for a single etcd member, along with its result and error types. Results are plain
 * values with hexadecimal IDs. member-client.ts and etcd3-admin.ts implement the interface, and so does the simulator.
 *
 * An EtcdAdmin never fails over to another endpoint and never retries a membership change. After a `deadline` error,
 * the caller must reread the member list to find out whether the change was applied.
 */

import type { ClusterId, MemberId } from '../ids.js';
import type { KeyPage } from '../keys/key-client.js';
import type { KeyRange } from '../keys/key-range.js';
import type { KeyRecord } from '../keys/key-record.js';

/** A client for one etcd endpoint. Calls have a deadline, are not retried, and throw only {@link EtcdError}. */
export interface EtcdAdmin {
  /** The endpoint's URL, e.g. "https://10.0.0.1:2379". */
  readonly endpoint: string;
  /**
   * Returns this member's status. The request is served locally, so it works without quorum. It can fail with
   * `permissionDenied` even on a healthy member, because recent 3.5 releases (such as 3.5.30) require the root role
   * when authentication is enabled.
   */
  status(): Promise<MemberStatus>;
  /**
   * Lists the cluster's members. With `linearizable`, the list is up to date and the call requires quorum. Otherwise
   * the list comes from this member's local state and may be stale.
   */
  memberList(options: { readonly linearizable: boolean }): Promise<Member[]>;
  put(key: string, value: string): Promise<void>;
  /** Performs a linearizable read. */
  get(key: string): Promise<{ readonly kind: 'found'; readonly value: string } | { readonly kind: 'absent' }>;
  /** Deletes a single key; `deleted` is 0 or 1. */
  delete(key: string): Promise<{ readonly deleted: number }>;
  /**
   * Checks health by performing a linearizable read of the key "health", as `etcdctl endpoint health` does. A
   * "permission denied" response counts as healthy, because etcd needs quorum to return it. Returns the latency and
   * whether the read was permitted.
   */
  linearizableRead(): Promise<{ readonly tookMs: number; readonly permitted: boolean }>;
  /** Requires quorum. If authentication is enabled, etcd logs the call as a failed login. */
  isAuthEnabled(): Promise<boolean>;
  /** Lists the active alarms of the whole cluster. Requires quorum, and the same access as `status`. */
  alarms(): Promise<Alarm[]>;
  /** Commits a raft entry that changes nothing, and returns once this member has applied it. Requires the root role. */
  barrier(): Promise<void>;
  /** Clears only the given alarm. */
  disarm(alarm: Alarm): Promise<void>;
  /**
   * Adds a member to the cluster. A new voter counts toward quorum even before it starts; a learner does not. Returns
   * the new member ID and the member list as seen by this endpoint.
   *
   * Learners require etcd 3.4 or later. Older servers would add a voter instead, so for those the client throws an
   * EtcdError of kind `other` without sending the request.
   */
  memberAdd(
    peerURLs: readonly string[],
    role: Member['role'],
  ): Promise<{ readonly id: MemberId; readonly members: readonly Member[] }>;
  /** Removes a member permanently. Fails with `notFound` if the ID is not in the member list. */
  memberRemove(id: MemberId): Promise<void>;
  /**
   * Promotes a learner. The request must be sent to a voter. Fails with `notReady` if the learner has not caught up
   * with the leader, or with `conflict` if it has already been promoted.
   */
  memberPromote(id: MemberId): Promise<void>;
  /**
   * Sets a voter's peer URLs. Even if the URLs are unchanged, every member rewrites its database record for that voter.
   * Never call this for a learner, because etcd would then list the learner as a voter. This bug has been observed in
   * etcd 3.4 through 3.5.30 and in 3.6.11.
   */
  memberUpdate(id: MemberId, peerURLs: readonly string[]): Promise<void>;
  /**
   * Transfers leadership to the given voter. The request must be sent to the leader, or it fails with `notLeader`. If
   * the target is not a member, the error is `notFound` (`deadline` before etcd 3.4).
   */
  moveLeader(to: MemberId): Promise<void>;
  /**
   * Hashes all keys up to `revision` ("0" means this member's latest). Fails with `futureRevision` if the member has
   * not reached that revision. Requires etcd 3.3 or later.
   */
  hashKV(revision: string): Promise<KeyHash>;
  /**
   * Makes the member read its whole database, which loads the file into the page cache. Uses the Hash call and discards
   * the result. Unlike `hashKV`, that call reads in its own transaction, so writes continue.
   */
  preload(): Promise<void>;
  /** Reads up to `limit` keys from this member's local state. Fails with `tooLarge` if they do not fit in a response. */
  records(range: KeyRange, limit: number, revision: string): Promise<KeyPage<KeyRecord>>;
  /**
   * Discards the key history before `revision` on every member. Returns once the compaction has been physically applied
   * to this member's database. If the call times out (`deadline`), compaction continues on the server. The call fails
   * with `compacted` if the revision is already compacted, or with `futureRevision` if the revision does not exist yet.
   */
  compact(revision: string, deadlineMs: number): Promise<void>;
  /**
   * Rewrites this member's database to release free space. The member serves no requests in the meantime. If the call
   * fails with a `deadline` error, defragmentation still continues on the server.
   */
  defragment(deadlineMs: number): Promise<void>;
  /**
   * Acquires a lock that prevents agents from changing the membership concurrently. The lock is advisory, so the owner
   * must still re-read the cluster state.
   *
   * The lock expires after `ttlSeconds`. etcd enforces a minimum TTL of 1.5 times the election timeout. The call also
   * succeeds if `owner` already holds the lock, so it can be used to renew or reclaim the lock. A key that has no
   * lease, or one of more than 30 minutes, is taken over.
   *
   * Acquiring the lock requires a write, so the call fails with an `alarmed` error while an alarm is active.
   */
  lock(key: string, owner: string, ttlSeconds: number): Promise<LockOutcome>;
  /** Closes the connection and fails any calls in flight. Safe to call more than once. */
  close(): void;
}

/** A member's self-reported status. Raft indexes and terms are uint64, kept as decimal strings. */
export interface MemberStatus {
  /** The server's version, e.g. "3.4.23". */
  readonly version: string;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** The leader according to this member; may be the member itself. */
  readonly leader: MemberId | 'none';
  /** Bytes allocated on disk by the backend. */
  readonly dbSizeBytes: number;
  /** The part of `dbSizeBytes` that is in use. Omitted before etcd 3.4, which added this field. */
  readonly dbSizeInUseBytes?: number;
  readonly raftIndex: string;
  readonly raftTerm: string;
  /** Index of the last applied raft entry. Always "0" before etcd 3.4, which added this field. */
  readonly raftAppliedIndex: string;
  /** The store revision on this member. */
  readonly revision: string;
  /** Problems that the member reports: "no leader" and any active alarms. Always empty before etcd 3.4. */
  readonly errors: readonly string[];
  /** Whether the member is a learner. Always false before etcd 3.4, which introduced learners. */
  readonly isLearner: boolean;
}

/** An entry in the member list. A member that has never started has no name and no client URLs. */
export interface Member {
  readonly id: MemberId;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
  readonly role: 'voter' | 'learner';
  readonly started: boolean;
}

/**
 * An active alarm. `memberId` is all zeros if etcd does not attribute the alarm to a member, as can happen with CORRUPT
 * alarms.
 */
export interface Alarm {
  readonly memberId: MemberId;
  readonly type: 'NOSPACE' | 'CORRUPT' | (string & {});
}

/**
 * The hash of a member's keys. Two hashes are comparable only if they have the same `revision` and `compactRevision`
 * and the members run the same minor version.
 */
export interface KeyHash {
  readonly hash: number;
  /**
   * The highest revision covered by the hash. This is the requested revision or, by default, the member's latest
   * revision.
   */
  readonly revision: string;
  /** The revision of the last compaction, in decimal; "-1" if the store was never compacted. */
  readonly compactRevision: string;
}

export type LockOutcome =
  | { readonly kind: 'held'; release(): Promise<void> }
  /** Another owner holds the lock. */
  | { readonly kind: 'busy'; readonly owner: string };

/** The cause of a failed call, classified so that an operator can act on it. */
export type EtcdErrorKind =
  /**
   * The connection failed (connection refused, no route to host, or unknown host) or was dropped. If it was dropped, a
   * write may already have been sent.
   */
  | 'unreachable'
  /** The request timed out on the client or the server. A write may or may not have been applied. */
  | 'deadline'
  /** The member responds but has no leader. */
  | 'noLeader'
  /** etcd rejected a membership change because too few members are healthy. */
  | 'unhealthyCluster'
  /** The learner has not caught up with the leader, or the cluster version does not yet match the members' version. */
  | 'notReady'
  /** The request must be sent to the leader. */
  | 'notLeader'
  /** The request went to a learner, which serves only status requests and local reads. */
  | 'learner'
  /** The target is not in the member list or, for a leadership transfer, is not a voter. */
  | 'notFound'
  /** The peer URL is already in use, a learner already exists, or the member is already a voter. */
  | 'conflict'
  /** The member has not yet applied the requested revision. */
  | 'futureRevision'
  /** The requested revision has been compacted. */
  | 'compacted'
  /** The request exceeds the server's size limit, or the response exceeds the client's. */
  | 'tooLarge'
  /** etcd rejects writes because an alarm is active. */
  | 'alarmed'
  /** The client or the server rejected the other's certificate. */
  | 'tls'
  /** etcd authentication or authorization rejected the call. */
  | 'permissionDenied'
  | 'other';

/** The only error type thrown by {@link EtcdAdmin} calls; `cause` is the underlying library error. */
export class EtcdError extends Error {
  override readonly name = 'EtcdError';
  readonly kind: EtcdErrorKind;
  readonly endpoint: string;
  /** The message without the endpoint, for callers that already display the endpoint. */
  readonly reason: string;
  /**
   * Whether a retry might succeed without operator action. A failed write may still have been applied, so reread the
   * state before retrying the write.
   */
  readonly retryable: boolean;

  constructor(kind: EtcdErrorKind, endpoint: string, reason: string, cause?: unknown) {
    super(`${endpoint}: ${reason}`, { cause });
    this.kind = kind;
    this.endpoint = endpoint;
    this.reason = reason;
    this.retryable = isRetryable(kind);
  }
}

function isRetryable(kind: EtcdErrorKind): boolean {
  switch (kind) {
    case 'unreachable':
    case 'deadline':
    case 'noLeader':
    case 'unhealthyCluster':
    case 'notReady':
    case 'learner':
    case 'futureRevision':
      return true;
    case 'notLeader':
    case 'notFound':
    case 'conflict':
    case 'compacted':
    case 'tooLarge':
    case 'alarmed':
    case 'tls':
    case 'permissionDenied':
    case 'other':
      return false;
  }
}
