/**
 * Checks whether the cause of an alarm has been resolved. If an alarm is disarmed too early, etcd either raises it
 * again on the next write or, worse, keeps serving inconsistent data. This module performs no I/O.
 */
import { effectiveQuota, featuresOf, parseEtcdVersion, quorum, quotaFullRatio } from '@etcd-agent/etcd';
import { doubleQuotaCommand } from '../../../base/advice/double-quota.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import {
  hashDifferences,
  isHashKnown,
  type MemberHash,
} from '../../../cluster/members/plan/hash-differences.js';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';

/**
 * Returns any reasons why the NOSPACE alarm cannot be disarmed yet. A quorum must respond, and every member that
 * responds must have space. A member that returns with a full database raises the alarm again, which is no worse than
 * leaving it active.
 * @param configured the quota from the topology, used if this etcd version does not report its quota
 */
export function noSpaceDisarmBlockers(
  members: readonly MemberState[],
  configured: number = effectiveQuota({}),
): string[] {
  const hasQuorum = members.filter(({ responds }) => responds).length >= quorum(members.length);
  return members.flatMap(({ node, why, responds, fileBytes, version, ...reported }) => {
    if (!responds || fileBytes === undefined) return hasQuorum ? [] : [`${node} is not responding: ${why}`];
    const quotaBytes = reported.quotaBytes ?? (reportsQuota(version) ? undefined : configured);
    if (quotaBytes === undefined) return [`${node} did not report its quota`];
    const ratio = fileBytes / quotaBytes;
    return ratio < quotaFullRatio
      ? []
      : [
          `the database on ${node} uses ${Math.round(ratio * 100)} % of its quota (${fileBytes} of ${quotaBytes} bytes)`,
        ];
  });
}

/** A file below this share of the quota shows that the data fits, so the other members only need defragmentation. */
const fitsRatio = 0.8;

/**
 * Returns the next step toward disarming NOSPACE, or undefined if no member is full.
 * @param defragmented the nodes that have just been defragmented, for which repeating that would not help
 */
export function noSpaceRemedy(
  members: readonly MemberState[],
  configured: number = effectiveQuota({}),
  defragmented: readonly string[] = [],
): { readonly next: string } | undefined {
  const full = members.filter(
    ({ fileBytes = 0, quotaBytes = configured }) => fileBytes >= quotaBytes * quotaFullRatio,
  );
  if (full.length === 0) return undefined;
  const nodes = full.map(({ node }) => node);
  if (full.every(({ fileBytes = 0 }) => fileBytes < configured * quotaFullRatio))
    return refusalAdvice.otherQuotaRuns({ bytes: configured });
  if (nodes.some((node) => defragmented.includes(node)))
    return {
      next: `${doubleQuotaCommand(configured)}   # the database is still full; alternatively, delete keys, compact and defragment again`,
    };
  return members.some(({ fileBytes = configured }) => fileBytes < configured * fitsRatio)
    ? { next: `${coordinator()} defrag ${nodes.join(' ')}` }
    : refusalAdvice.databaseFull({ bytes: configured });
}

function reportsQuota(text = ''): boolean {
  const version = parseEtcdVersion(text);
  return version === undefined || featuresOf(version).reportsQuota;
}

/** Returns any reasons why the CORRUPT alarm cannot be disarmed yet, given each member's hash at the same revision. */
export function corruptDisarmBlockers(
  hashes: readonly MemberHash[],
  members: readonly Pick<MemberState, 'node' | 'version'>[],
): string[] {
  const reasons = hashDifferences(hashes);
  if (reasons.length === 0 || !hashes.every(isHashKnown)) return reasons;
  const versionOf = ({ node }: MemberHash) => members.find((each) => each.node === node)?.version;
  const versions = [...new Set(hashes.map(versionOf))];
  const differsWithin = (version: string | undefined) =>
    hashDifferences(hashes.filter((hash) => versionOf(hash) === version)).length > 0;
  if (versions.some(differsWithin)) return reasons;
  return [
    `the members run etcd ${versions.join(' and ')}, which may hash the same keys differently; bring all members to the same version, then disarm the alarm`,
  ];
}
