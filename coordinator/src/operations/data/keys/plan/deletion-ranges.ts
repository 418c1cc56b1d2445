/** Validates the prefixes to delete and converts them to key ranges, without contacting etcd. */
import {
  agentKeyPrefix,
  applicationKeyRanges,
  compareKeys,
  type KeyRange,
  prefixRange,
} from '@etcd-agent/etcd';

/** Returns the reason these prefixes cannot be deleted, or undefined if they are valid. */
export function invalidPrefixReason(prefixes: readonly Uint8Array[]): string | undefined {
  if (prefixes.length === 0) return 'no prefix was specified';
  if (prefixes.some(({ length }) => length === 0))
    return 'an empty prefix would match every key; check for an unset shell variable';
  const own = Buffer.from(agentKeyPrefix);
  if (prefixes.some((prefix) => compareKeys(prefix.subarray(0, own.length), own) === 0))
    return `keys under ${agentKeyPrefix} belong to the agents and are cleaned up automatically`;
  return undefined;
}

/** Merges overlapping prefixes into disjoint ranges and excludes etcd-agent's internal keys. */
export function deletionRanges(prefixes: readonly Uint8Array[]): readonly KeyRange[] {
  return applicationKeyRanges(prefixes.map(prefixRange));
}
