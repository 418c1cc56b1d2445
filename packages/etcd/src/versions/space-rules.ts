/** Pure rules for database space and how to reclaim it, shared by the operator's commands and automatic maintenance. */
import { type EtcdVersion, isAtLeast, parseEtcdVersion } from './versions.js';

/** Returns the backend quota that etcd enforces, in bytes. If the setting is missing or 0, etcd's default applies. */
export function effectiveQuota({
  quotaBackendBytes,
}: {
  readonly quotaBackendBytes?: number | undefined;
}): number {
  return quotaBackendBytes || 2 * 1024 ** 3;
}

/** Below this much free space, the data disk could fill up within hours. */
export const dataDiskBytesMin = 256 * 1024 ** 2;
/** Enough for the WAL segments and raft snapshots that etcd retains, and for a second data directory. */
export const freeInodesMin = 64;
/** The free space that a WAL needs: etcd preallocates two 64 MB segments. */
export const walDiskBytesMin = 160 * 1024 ** 2;

/**
 * The fraction of the quota at which a database is considered full, because the remaining space would last only
 * minutes. The NOSPACE alarm must not be disarmed while any member is full.
 */
export const quotaFullRatio = 0.95;

/**
 * Returns why it is unsafe to defragment a member that runs `version`, or undefined if it is safe. In etcd 3.5.0 to
 * 3.5.5, a member that crashes during defragmentation reapplies entries on restart, so its revision diverges from the
 * rest of the cluster (etcd PR 14730).
 */
export function defragDefect(node: string, version: string): string | undefined {
  const parsed = parseEtcdVersion(version);
  if (parsed === undefined) return `${node} runs an unrecognized etcd version (${version})`;
  return isAtLeast(parsed, '3.5.0') && !isAtLeast(parsed, '3.5.6')
    ? `${node} runs etcd ${version}, in which a crash during defragmentation can leave the member with an inconsistent revision (fixed in 3.5.6)`
    : undefined;
}

/**
 * Whether a member stops checking permissions when NOSPACE is raised. A member that restarts or receives a snapshot
 * during the alarm checks them again, so with authentication enabled, only the others apply a forbidden delete.
 */
export function alarmSkipsPermissions(version: string): boolean {
  const parsed = parseEtcdVersion(version);
  return parsed !== undefined && !isAtLeast(parsed, '3.5.37');
}

/** Explains `alarmSkipsPermissions` to an operator. */
export const restartDuringAlarmRisk: string =
  'before etcd 3.5.37, only the members that restart during a NOSPACE alarm check permissions, so the members can diverge';

type Release = `${number}.${number}.${number}`;

/** Defects of online defragmentation, with the first fixed release of each minor version. An agent avoids most of them. */
const onlineDefects: readonly { risk: string; fixedIn: readonly Release[]; isAvoided: boolean }[] = [
  {
    risk: 'a snapshot received from the leader during defragmentation can corrupt the member',
    fixedIn: ['3.4.38', '3.5.23', '3.6.5'],
    isAvoided: false,
  },
  {
    risk: 'a power failure soon after defragmentation can bring back the old database file',
    fixedIn: ['3.5.37', '3.6.18', '3.7.5'],
    isAvoided: true,
  },
  {
    risk: 'a leftover member/snap/db.tmp is merged into the database',
    fixedIn: ['3.3.19', '3.4.4'],
    isAvoided: true,
  },
  {
    risk: 'the member crashes if its disk fills up during defragmentation',
    fixedIn: ['3.4.35', '3.5.17'],
    isAvoided: true,
  },
];

/**
 * Returns a warning for each defect of online defragmentation that `version` has.
 * @param hasAgent true if the member's agent prepares and completes the defragmentation
 */
export function onlineDefragRisks(version: string, hasAgent: boolean): string[] {
  const parsed = parseEtcdVersion(version);
  if (parsed === undefined) return [];
  return onlineDefects
    .filter(({ fixedIn, isAvoided }) => !(hasAgent && isAvoided) && !hasFix(parsed, fixedIn))
    .map(({ risk, fixedIn }) => `in etcd ${version}, ${risk} (fixed in ${fixedIn.join(', ')})`);
}

function hasFix(version: EtcdVersion, fixedIn: readonly Release[]): boolean {
  const ofMinor = fixedIn.find((release) => release.startsWith(`${version.major}.${version.minor}.`));
  return isAtLeast(version, ofMinor ?? fixedIn.at(-1)!);
}

interface Sizes {
  readonly fileBytes?: number | undefined;
  readonly usedBytes?: number | undefined;
}

/** Disk space reserved for other files that etcd writes during defragmentation. */
const otherFilesBytes = 64 * 1024 * 1024;

/** Returns the free disk space needed to copy the in-use part of the database. */
export function defragBytesNeeded({ fileBytes = 0, usedBytes }: Sizes): number {
  return (usedBytes ?? fileBytes) + otherFilesBytes;
}

/**
 * Returns true if an online defragmentation could block the member for a second or more, which endangers short leases.
 * A slow disk needs that long to copy 16 MiB, or to delete an old file of 128 MiB.
 */
export function isDefragPauseNoticeable({ fileBytes = 0, usedBytes = fileBytes }: Sizes): boolean {
  return usedBytes >= 16 * 1024 ** 2 || fileBytes >= 128 * 1024 ** 2;
}

const baseMs = 60_000;
const msPerGiB = 60_000;

/** Returns the defragmentation timeout. Assumes a disk throughput of only 20 MB/s, because slow disks are common. */
export function defragMsMax({ fileBytes = 0 }: Sizes): number {
  return baseMs + Math.ceil((fileBytes / 1024 ** 3) * msPerGiB);
}

/**
 * The time that the size of a database can add to loading, hashing, copying or compacting it: ten minutes per GiB. This
 * is the last resort for work whose progress is not visible, or that loops. Stalled work fails much sooner.
 */
export function extraTimeoutMsForSize(bytes: number): number {
  return Math.ceil((bytes / 1024 ** 3) * 10 * 60_000);
}

/** The timeout of a compaction or a temporary program. */
export function timeoutMsForSize(bytes: number): number {
  return 10 * 60_000 + extraTimeoutMsForSize(bytes);
}

/** Maximum number of raft entries by which a member can lag and still count as caught up. */
const lagMax = 5_000n;

interface Applied {
  readonly node: string;
  readonly appliedIndex?: string | undefined;
}

/** Reports the members that lag behind any of `others`. Skips etcd versions before 3.4, which report no applied index. */
export function laggingMembers(members: readonly Applied[], others: readonly Applied[] = members): string[] {
  const positions = members.flatMap(({ node, appliedIndex = '0' }) =>
    appliedIndex === '0' ? [] : [{ node, applied: BigInt(appliedIndex) }],
  );
  let newest = 0n;
  for (const { appliedIndex = '0' } of others)
    if (BigInt(appliedIndex) > newest) newest = BigInt(appliedIndex);
  return positions
    .filter(({ applied }) => newest - applied > lagMax)
    .map(({ node, applied }) => `${node} is ${newest - applied} raft entries behind the other members`);
}
