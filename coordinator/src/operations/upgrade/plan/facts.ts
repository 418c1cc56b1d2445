/** The input of the upgrade planner: plain values. */
import { compareVersions, type EtcdVersion, isAtLeast } from '@etcd-agent/etcd';
import type { ClusterState } from '../../../cluster/core/plan/member-states.js';

export interface UpgradeFacts {
  readonly target: Target;
  readonly state: ClusterState;
  readonly members: readonly MemberFacts[];
  readonly agentLevels: ReadonlyMap<string, number>;
  /** `etcd.options` of the topology. */
  readonly options: Readonly<Record<string, string>>;
  /** The quota that the members restart with. */
  readonly quotaBytes: number;
  /** Read only for an upgrade to 3.5. */
  readonly authEnabled: boolean | undefined;
  /** The minor version that etcd's downgrade mode is enabled for. */
  readonly downgradeTarget: string | undefined;
  /** The version in the cluster record. */
  readonly recorded: string;
  /** `--snapshot` names an existing file. */
  readonly snapshotExists: boolean;
}

export interface Target {
  readonly version: EtcdVersion;
  /** The SHA-256 of its file. Undefined if the package manager has installed it. */
  readonly sha256: string | undefined;
}

export interface MemberFacts {
  readonly node: string;
  /** For a member that is down, the version that it fails to start with. */
  readonly running: EtcdVersion;
  /** The installed binary: the SHA-256 of a file, or `package`. */
  readonly program: string;
  /** etcd does not answer, although it has its data and is not being repaired. */
  readonly isDown: boolean;
  readonly fileBytes: number;
  readonly freeBytes: number;
  /** The member list in its database. Read only for an upgrade to 3.6. */
  readonly storedMembers: StoredMembers;
  /** Keys in the v2 API; where that is not served, as of the last raft snapshot. Null if unknown. */
  readonly v2Keys: number | null;
  /** v2 requests in the log since that snapshot. Null if unknown. */
  readonly v2Requests: number | null;
}

export type StoredMembers =
  | { readonly kind: 'read'; readonly rows: readonly MemberRow[] }
  | { readonly kind: 'unknown'; readonly why: string };

export interface MemberRow {
  readonly id: string;
  readonly role: 'voter' | 'learner';
  readonly peerURLs: readonly string[];
}

export function remainingMembers({ members, target }: UpgradeFacts): MemberFacts[] {
  return members.filter(({ running }) => compareVersions(running, target.version) !== 0);
}

/** Whether going from `from` to `to` reaches `boundary` from below. */
export function crosses(
  from: EtcdVersion,
  to: EtcdVersion,
  boundary: `${number}.${number}.${number}`,
): boolean {
  return !isAtLeast(from, boundary) && isAtLeast(to, boundary);
}
