/**
 * Whether the cause of an alarm is gone. One that is disarmed before is active again by the next write, or worse, is not active
 * while members hold different data. Pure.
 */
import { effectiveQuota, featuresOf, parseEtcdVersion } from '@etcd-agent/etcd';
import type { MemberState } from '../../../cluster/core/plan/member-states.js';

/** A file that is nearly as large as its quota is at the end of it again within minutes. */
export const fullRatio = 0.95;

/**
 * Reasons why there is no space still, of all members: each takes all writes. None: the cause is gone.
 * @param configured the quota of the topology: it stands for that of a member whose version does not tell its own
 */
export function noSpaceReasons(
  members: readonly MemberState[],
  configured: number = effectiveQuota({}),
): string[] {
  return members.flatMap(({ node, why, answers, fileBytes, version, ...told }) => {
    if (!answers || fileBytes === undefined) return [`${node} does not answer: ${why}`];
    const quotaBytes = told.quotaBytes ?? (tellsQuota(version) ? undefined : configured);
    if (quotaBytes === undefined) return [`${node} does not tell its quota`];
    const ratio = fileBytes / quotaBytes;
    return ratio < fullRatio
      ? []
      : [
          `the database file of ${node} has ${Math.round(ratio * 100)} % of its quota (${fileBytes} of ${quotaBytes} bytes)`,
        ];
  });
}

function tellsQuota(text = ''): boolean {
  const version = parseEtcdVersion(text);
  return version === undefined || featuresOf(version).tellsQuota;
}

export interface MemberHash {
  readonly node: string;
  /** Of its etcd: another one may hash the same keys differently. */
  readonly version: string | undefined;
  /** Undefined: it could not be asked. */
  readonly hash: number | undefined;
  readonly compactRevision: string | undefined;
  readonly why: string;
}

/** Reasons why data may differ still, by the hashes of all keys at one revision. */
export function corruptReasons(hashes: readonly MemberHash[]): string[] {
  const silent = hashes
    .filter(({ hash }) => hash === undefined)
    .map(({ node, why }) => `${node} tells no hash of its keys: ${why}`);
  if (silent.length > 0) return silent;
  if (areEqual(hashes)) return [];
  const versions = [...new Set(hashes.map(({ version }) => version))];
  if (versions.every((one) => areEqual(hashes.filter(({ version }) => version === one))))
    return [
      `the members run etcd ${versions.join(' and ')}, whose hashes of the same keys may differ: let all run one version, then disarm`,
    ];
  const each = hashes.map(
    ({ node, hash, compactRevision }) => `${node} ${hash?.toString(16)} (compacted at ${compactRevision})`,
  );
  return [`the hashes of the keys differ: ${each.join(', ')}`];
}

function areEqual(hashes: readonly MemberHash[]): boolean {
  return new Set(hashes.map(({ hash, compactRevision }) => `${hash} ${compactRevision}`)).size <= 1;
}
