/**
 * Checks whether the cause of an alarm has been resolved. If an alarm is disarmed too early, etcd either raises it
 * again on the next write or, worse, keeps serving inconsistent data. This module performs no I/O.
 */
import { effectiveQuota, featuresOf, fullRatio, parseEtcdVersion } from '@etcd-agent/etcd';
import type { MemberState } from '../../../cluster/core/plan/member-states.js';

/**
 * Returns any reasons why the NOSPACE alarm cannot be disarmed yet. All members are checked because writes are
 * replicated to all of them.
 * @param configured the quota from the topology, used if this etcd version does not report its quota
 */
export function noSpaceReasons(
  members: readonly MemberState[],
  configured: number = effectiveQuota({}),
): string[] {
  return members.flatMap(({ node, why, answers, fileBytes, version, ...told }) => {
    if (!answers || fileBytes === undefined) return [`${node} is not responding: ${why}`];
    const quotaBytes = told.quotaBytes ?? (tellsQuota(version) ? undefined : configured);
    if (quotaBytes === undefined) return [`${node} did not report its quota`];
    const ratio = fileBytes / quotaBytes;
    return ratio < fullRatio
      ? []
      : [
          `the database on ${node} uses ${Math.round(ratio * 100)} % of its quota (${fileBytes} of ${quotaBytes} bytes)`,
        ];
  });
}

function tellsQuota(text = ''): boolean {
  const version = parseEtcdVersion(text);
  return version === undefined || featuresOf(version).tellsQuota;
}

export interface MemberHash {
  readonly node: string;
  /** The member's etcd version. Different versions may compute different hashes for the same keys. */
  readonly version: string | undefined;
  /** The member's keyspace hash, or undefined if the request failed. */
  readonly hash: number | undefined;
  readonly compactRevision: string | undefined;
  readonly why: string;
}

/** Compares keyspace hashes taken at the same revision. Returns any reasons to suspect inconsistent data. */
export function corruptReasons(hashes: readonly MemberHash[]): string[] {
  const silent = hashes
    .filter(({ hash }) => hash === undefined)
    .map(({ node, why }) => `cannot get the keyspace hash from ${node}: ${why}`);
  if (silent.length > 0) return silent;
  if (areEqual(hashes)) return [];
  const versions = [...new Set(hashes.map(({ version }) => version))];
  if (versions.every((one) => areEqual(hashes.filter(({ version }) => version === one))))
    return [
      `the members run etcd ${versions.join(' and ')}, which may hash the same keys differently; bring all members to the same version, then disarm the alarm`,
    ];
  const each = hashes.map(
    ({ node, hash, compactRevision }) => `${node} ${hash?.toString(16)} (compacted at ${compactRevision})`,
  );
  return [`the keyspace hashes differ: ${each.join(', ')}`];
}

function areEqual(hashes: readonly MemberHash[]): boolean {
  return new Set(hashes.map(({ hash, compactRevision }) => `${hash} ${compactRevision}`)).size <= 1;
}
