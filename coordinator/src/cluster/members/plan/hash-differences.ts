/**
 * Decides whether members have the same data, given their keyspace hashes at one revision. etcd 3.3 to 3.7 compute the
 * same hash for the same keys, so members are compared regardless of their versions.
 */
import type { EtcdError, KeyHash } from '@etcd-agent/etcd';

export interface KnownMemberHash extends Pick<KeyHash, 'hash' | 'compactRevision'> {
  readonly node: string;
}

export type MemberHash = KnownMemberHash | { readonly node: string; readonly error: EtcdError };

export function isHashKnown(hash: MemberHash): hash is KnownMemberHash {
  return !('error' in hash);
}

/** Returns the reasons to suspect inconsistent data. The result is empty only if all hashes are known and equal. */
export function hashDifferences(hashes: readonly MemberHash[]): string[] {
  if (!hashes.every(isHashKnown))
    return hashes.flatMap((each) =>
      isHashKnown(each) ? [] : `cannot get the keyspace hash from ${each.node}: ${each.error.message}`,
    );
  if (new Set(hashes.map(({ hash, compactRevision }) => `${hash} ${compactRevision}`)).size <= 1) return [];
  const each = hashes.map(
    ({ node, hash, compactRevision }) => `${node} ${hash.toString(16)} (compacted at ${compactRevision})`,
  );
  return [`the keyspace hashes differ: ${each.join(', ')}`];
}

/** Like `hashDifferences`, for the result of `compareKeyspaces`. */
export function keyspaceDifferences(
  members: readonly { readonly node: string }[],
  groups: readonly number[],
): string[] {
  const sides = [...new Set(groups)].map((group) =>
    members.flatMap(({ node }, at) => (groups[at] === group ? node : [])).join(', '),
  );
  return sides.length <= 1
    ? []
    : [`the keys on ${sides[0]} differ from those on ${sides.slice(1).join(' and on ')}`];
}
