/** The part of the observed state that the maintenance rules read, and the size thresholds that they share. */
import { fixedPatroniReleases, type MemberId } from '@etcd-agent/etcd';
import { type MaintenancePolicy, thresholds } from '@etcd-agent/protocol';
import type { PrefixReport } from './prefix-report.js';

export interface MaintenanceFacts {
  readonly policy: MaintenancePolicy;
  /** The quota that the local etcd was started with. */
  readonly quotaBytes: number;
  /** See `nearQuotaBytes`. */
  readonly nearBytes: number;
  /** The members that answered the status request. */
  readonly members: readonly MemberDbSize[];
  /** The step that is running in the background, if any. */
  readonly running: 'compact' | 'defragment' | 'measurePrefixes' | undefined;
  /** The operator's command that postpones all maintenance, if any. */
  readonly blockedBy: string | undefined;
  readonly isTakingSnapshot: boolean;
  /** The peers that were defragmenting a member when they last responded. */
  readonly defragmentingPeers: readonly string[];
  /** The time since any member's file was last seen near the quota. */
  readonly nearQuotaAgoMs: number | undefined;
  /** The following fields describe this agent's own actions since it started. */
  readonly lastCompaction: PastCompaction | undefined;
  readonly lastDefrag: PastDefrag | undefined;
  /** Defragmentations of other members, by node name. */
  readonly lastPeerDefrags: Readonly<Record<string, PastDefrag | undefined>>;
  readonly lastDisarmAgoMs: number | undefined;
  readonly prefixes: PastPrefixScan | undefined;
  /** Set only while a routine defragmentation is about to interrupt the member. */
  readonly patroni?: PatroniRisk | undefined;
}

/** Whether an interruption of the member could make a Patroni cluster demote its primary. */
export type PatroniRisk =
  | { readonly kind: 'checking' }
  | { readonly kind: 'unreadable'; readonly why: string }
  | { readonly kind: 'checked'; readonly endangered: readonly string[] };

/** Returns why a member must not stop, or undefined if it may. */
export function describePatroniRisk(risk: Exclude<PatroniRisk, { kind: 'checking' }>): string | undefined {
  if (risk.kind === 'unreadable') return `cannot check the Patroni clusters: ${risk.why}`;
  const [first] = risk.endangered;
  return (
    first &&
    `Patroni cluster ${first} is older than ${fixedPatroniReleases}, and can demote its primary if a member stops`
  );
}

export interface MemberDbSize {
  readonly id: MemberId;
  readonly node: string;
  readonly version: string;
  readonly fileBytes: number;
  /** Undefined before etcd 3.4. etcd updates this value on writes, so it can be too high during a NOSPACE alarm. */
  readonly usedBytes: number | undefined;
  readonly revision: string;
  readonly appliedIndex: string;
}

export interface PastCompaction {
  readonly agoMs: number;
  readonly revision: string;
  readonly failed: boolean;
  readonly wasAlarmed: boolean;
  /** The lowest `dataBytes` observed since the compaction. */
  readonly lowestBytes: number;
}

export interface PastDefrag {
  readonly agoMs: number;
  /** The member's revision when the defragmentation started. */
  readonly revision: string;
  readonly failed: boolean;
  readonly afterBytes: number;
  /** The number of consecutive attempts that failed or left the file near the quota. */
  readonly setbacks: number;
}

export interface PastPrefixScan extends PrefixReport {
  readonly agoMs: number;
  /** The member's revision when the scan started. */
  readonly revision: string;
}

/** etcd's default for `max-request-bytes`, plus the overhead that the quota check adds to a transaction. */
const requestBytesDefault = 1.5 * 1024 ** 2;
const requestOverheadBytes = 64 * 1024;

/**
 * Returns the size from which a database is near its quota. With a very small quota, the size is below `nearRatio`,
 * because a single request can raise the NOSPACE alarm.
 */
export function nearQuotaBytes(quotaBytes: number, requestBytes = requestBytesDefault): number {
  return Math.max(
    quotaBytes / 2,
    Math.min(quotaBytes * thresholds.quota.nearRatio, quotaBytes - requestBytes - requestOverheadBytes),
  );
}

/** The change in size that justifies repeating a compaction or defragmentation. */
export function significantChangeBytes({ quotaBytes }: Pick<MaintenanceFacts, 'quotaBytes'>): number {
  return quotaBytes * 0.05;
}

/** Returns the size of the keys and their history, or the file size if etcd does not report it. */
export function dataBytes({ fileBytes, usedBytes }: MemberDbSize): number {
  return usedBytes ?? fileBytes;
}

export function reclaimableBytes(member: MemberDbSize): number {
  return member.fileBytes - dataBytes(member);
}
