/** Pure rules for reclaiming database space, shared by the operator's commands and automatic maintenance. */
import { isAtLeast, parseEtcdVersion } from './versions.js';

/**
 * The fraction of the quota at which a database is considered full, because the remaining space would last only
 * minutes. The NOSPACE alarm must not be disarmed while any member is full.
 */
export const fullRatio = 0.95;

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

const baseMs = 60_000;
const msPerGiB = 60_000;

/** Returns the defragmentation timeout. Assumes a disk throughput of only 20 MB/s, because slow disks are common. */
export function defragMsMax({ fileBytes = 0 }: Sizes): number {
  return baseMs + Math.ceil((fileBytes / 1024 ** 3) * msPerGiB);
}

/**
 * Compaction timeout. Compaction can be slow because etcd scans the entire history and pauses between batches to let
 * writes through.
 */
export const compactMsMax = 10 * 60_000;

/** Maximum number of raft entries by which a member can lag and still count as caught up. */
const lagMax = 5_000n;

/** Reports members that lag behind the others. Skips etcd versions before 3.4, which report no applied index. */
export function lagging(
  members: readonly { readonly node: string; readonly appliedIndex?: string | undefined }[],
): string[] {
  const placed = members.flatMap(({ node, appliedIndex = '0' }) =>
    appliedIndex === '0' ? [] : [{ node, applied: BigInt(appliedIndex) }],
  );
  let newest = 0n;
  for (const { applied } of placed) if (applied > newest) newest = applied;
  return placed
    .filter(({ applied }) => newest - applied > lagMax)
    .map(({ node, applied }) => `${node} is ${newest - applied} raft entries behind the other members`);
}
