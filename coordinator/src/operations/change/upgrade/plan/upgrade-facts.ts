/** Input to the upgrade planner. */
import { compareVersions, type EtcdVersion, isAtLeast } from '@etcd-agent/etcd';
import type { ClusterState } from '../../../../cluster/members/plan/member-states.js';
import type { PatroniObservation } from '../../../../cluster/patroni/plan/facts.js';

export interface UpgradeFacts {
  readonly target: UpgradeTarget;
  readonly state: ClusterState;
  readonly members: readonly MemberUpgradeFacts[];
  /** Whether the topology sets `snapshots.continuous`. */
  readonly archivesLog: boolean;
  /** The backend quota that members will have after restarting. */
  readonly quotaBytes: number;
  /** Whether etcd authentication is enabled. Undefined if authentication does not affect this upgrade. */
  readonly authEnabled: boolean | undefined;
  /** The target minor version, if etcd's downgrade mode is enabled. */
  readonly downgradeTarget: string | undefined;
  /** The etcd version stored in the cluster record. */
  readonly recorded: string;
  /** Whether an agent has missed the latest spec, for example because an upgrade was interrupted in its last step. */
  readonly hasUndeliveredSpec?: boolean;
  /** Whether the file given with `--snapshot` already exists. */
  readonly snapshotExists: boolean;
  /** Omitted if every member runs the target version. */
  readonly patroni?: PatroniObservation | undefined;
}

export interface UpgradeTarget {
  readonly version: EtcdVersion;
  /** The SHA-256 of the etcd archive or binary. Undefined if etcd was installed by the package manager. */
  readonly sha256: string | undefined;
}

export interface MemberUpgradeFacts {
  readonly node: string;
  /** The etcd version that the member is running, or the installed version if the member is down. */
  readonly running: EtcdVersion;
  /** Whether etcd is unresponsive even though it has its data and is not being repaired. */
  readonly isDown: boolean;
  readonly fileBytes: number;
  readonly freeBytes: number;
  /** The member list stored in this member's database. Collected only for an upgrade to 3.6. */
  readonly storedMembers: StoredMembers;
  /** The number of v2 keys, or null if unknown. If the v2 API is disabled, the count comes from the last raft snapshot. */
  readonly v2Keys: number | null;
  /** The number of v2 requests in the raft log since the last snapshot. Null if unknown. */
  readonly v2Requests: number | null;
}

export type StoredMembers =
  | { readonly kind: 'read'; readonly rows: readonly StoredMember[] }
  | { readonly kind: 'unknown'; readonly why: string };

export interface StoredMember {
  readonly id: string;
  readonly role: 'voter' | 'learner';
  readonly peerURLs: readonly string[];
}

export function membersToUpgrade({ members, target }: UpgradeFacts): MemberUpgradeFacts[] {
  return members.filter(({ running }) => compareVersions(running, target.version) !== 0);
}

/** Whether `from` < `boundary` <= `to`. */
export function crossesVersion(
  from: EtcdVersion,
  to: EtcdVersion,
  boundary: `${number}.${number}.${number}`,
): boolean {
  return !isAtLeast(from, boundary) && isAtLeast(to, boundary);
}
