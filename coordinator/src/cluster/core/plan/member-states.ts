/** What is decided from: plain values. */
import type { Alarm, Member } from '@etcd-agent/etcd';

/** One wanted member. What only an answering one tells is absent where it does not answer. */
export interface MemberState {
  readonly node: string;
  readonly endpoint: string;
  readonly answers: boolean;
  /** By a linearizable read. */
  readonly healthy: boolean;
  /** Why it is not healthy. */
  readonly why: string;
  /** Set if the TLS handshake failed. */
  readonly tlsError?: string | undefined;
  readonly memberId: string | undefined;
  readonly version?: string;
  readonly isLeader?: boolean;
  readonly fileBytes?: number;
  /** Undefined from servers older than 3.4. */
  readonly usedBytes?: number | undefined;
  /** What it runs with; undefined where it does not tell. */
  readonly quotaBytes?: number | undefined;
  readonly appliedIndex?: string;
}

export interface ClusterState {
  readonly members: readonly MemberState[];
  /** The member list. */
  readonly listed: readonly Member[];
  readonly alarms: readonly Alarm[];
}

export function memberSizes(members: readonly MemberState[]) {
  return members.map(({ node, fileBytes, usedBytes, quotaBytes, isLeader, why, answers }) => ({
    node,
    fileBytes: fileBytes ?? null,
    usedBytes: usedBytes ?? null,
    quotaBytes: quotaBytes ?? null,
    leads: isLeader === true,
    ...(answers ? {} : { why }),
  }));
}

export interface AlarmLine {
  readonly type: string;
  readonly memberId: string;
  readonly node: string | null;
}

export function alarmLines(alarms: readonly Alarm[], members: readonly MemberState[]): AlarmLine[] {
  return alarms.map(({ type, memberId }) => ({
    type,
    memberId,
    node: members.find((member) => member.memberId === memberId)?.node ?? null,
  }));
}
