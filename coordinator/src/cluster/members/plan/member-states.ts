/** The observed state of the etcd members, from which operations are planned. */
import type { Alarm, Member } from '@etcd-agent/etcd';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

/**
 * The observed state of a member that should be in the cluster. The status fields are unset if the member did not
 * respond.
 */
export interface MemberState {
  readonly node: string;
  readonly endpoint: string;
  readonly responds: boolean;
  /** Whether a linearizable read succeeded. */
  readonly healthy: boolean;
  /** The reason the member is unhealthy. */
  readonly why: string;
  /** The error message, if the TLS handshake failed. */
  readonly tlsError?: string | undefined;
  /** See `EndpointView.commits`. */
  readonly commits?: boolean | undefined;
  readonly memberId: string | undefined;
  readonly version?: string;
  readonly isLeader?: boolean;
  readonly fileBytes?: number;
  /** The number of bytes in use in the database file. etcd versions before 3.4 do not report it. */
  readonly usedBytes?: number | undefined;
  /** The database quota that the running etcd process enforces, if it reports one. */
  readonly quotaBytes?: number | undefined;
  /** Set if `quotaBytes` is missing although it was requested. */
  readonly isQuotaUnknown?: boolean;
  readonly appliedIndex?: string;
}

export interface ClusterState {
  readonly members: readonly MemberState[];
  /** etcd's member list. */
  readonly listed: readonly Member[];
  readonly alarms: readonly Alarm[];
  /** True while NOSPACE is active with authentication enabled, and `alarmSkipsPermissions` applies to a member. */
  readonly skipsPermissions?: boolean;
}

export function memberSizes(members: readonly MemberState[]) {
  return members.map(({ node, fileBytes, usedBytes, quotaBytes, isLeader, why, responds }) => ({
    node,
    fileBytes: fileBytes ?? null,
    usedBytes: usedBytes ?? null,
    quotaBytes: quotaBytes ?? null,
    leads: isLeader === true,
    ...(responds ? {} : { why }),
  }));
}

export interface MemberAlarm {
  readonly type: string;
  readonly memberId: string;
  readonly node: string | null;
}

export function memberAlarms(alarms: readonly Alarm[], members: readonly MemberState[]): MemberAlarm[] {
  return alarms.map(({ type, memberId }) => ({
    type,
    memberId,
    node: members.find((member) => member.memberId === memberId)?.node ?? null,
  }));
}

export function hasNoSpaceAlarm({ alarms }: ClusterState): boolean {
  return alarms.some(({ type }) => type === 'NOSPACE');
}

/** Finds a node in etcd's member list. Matches on the peer URL first, because an unstarted member has no name. */
export function findMemberEntry(
  { name, peerURL }: Pick<NodeAddress, 'name' | 'peerURL'>,
  members: readonly Member[],
): Member | undefined {
  return (
    members.find(({ peerURLs }) => peerURLs.includes(peerURL)) ??
    members.find((member) => member.name === name)
  );
}
