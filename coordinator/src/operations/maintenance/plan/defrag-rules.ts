/** Safety checks for defragmentation, in addition to the general checks for taking a member out of service. */
import { isAtLeast, parseEtcdVersion } from '@etcd-agent/etcd';
import { sizeText } from '@etcd-agent/protocol';
import type { MemberState } from '../../../cluster/core/plan/member-states.js';

/**
 * Blocks defragmentation on etcd 3.5.0 to 3.5.5 unless `force` is set. In these versions, a member that crashes during
 * defragmentation reapplies entries on restart, so its revision diverges from the rest of the cluster (etcd PR 14730).
 */
export function versionBlockers(members: readonly MemberState[], force: boolean): string[] {
  if (force) return [];
  return members.flatMap(({ node, version }) => {
    if (version === undefined) return [];
    const parsed = parseEtcdVersion(version);
    if (parsed === undefined)
      return [`${node} runs an unrecognized etcd version (${version}); use --force to continue anyway`];
    const isAffected = isAtLeast(parsed, '3.5.0') && !isAtLeast(parsed, '3.5.6');
    return isAffected
      ? [
          `${node} runs etcd ${version}, in which a crash during defragmentation can leave the member with an inconsistent revision (fixed in 3.5.6); use --force to continue anyway`,
        ]
      : [];
  });
}

/** Disk space reserved for other files that etcd writes during defragmentation. */
const besideBytes = 64 * 1024 * 1024;

/** Returns a message if there is not enough disk space to copy the in-use part of the database. */
export function freeSpaceBlocker(
  { node, fileBytes = 0, usedBytes }: MemberState,
  freeBytes: number,
): string | undefined {
  const needed = (usedBytes ?? fileBytes) + besideBytes;
  if (freeBytes >= needed) return undefined;
  return `${node} has ${sizeText(freeBytes)} of free disk space, but defragmentation needs up to ${sizeText(needed)} for a copy of the database`;
}

const baseMs = 60_000;
const msPerGiB = 60_000;

/** Returns the defragmentation timeout. Assumes a disk throughput of only 20 MB/s, because slow disks are common. */
export function defragMsMax({ fileBytes = 0 }: Pick<MemberState, 'fileBytes'>): number {
  return baseMs + Math.ceil((fileBytes / 1024 ** 3) * msPerGiB);
}
