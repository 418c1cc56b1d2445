/** Compares leased keys before and after a restore. Applications use them as locks, and a restore revives their leases. */
import { formatKey } from '@etcd-agent/etcd';

/** Maps keys, as latin1 strings, to digests of their values. Values are never shown, because they may be secret. */
export type ValueDigests = ReadonlyMap<string, string>;

export type LeasedKeyComparison =
  | {
      readonly kind: 'compared';
      readonly changed: readonly string[];
      readonly recreated: readonly string[];
      readonly deleted: readonly string[];
    }
  /** `keys` are the leased keys of the side that could be read. */
  | { readonly kind: 'unknown'; readonly reason: string; readonly keys: readonly string[] };

/** Both maps must cover every key that has a lease on either side. */
export function compareLeasedKeys(current: ValueDigests, restored: ValueDigests): LeasedKeyComparison {
  const differing = [...restored.keys()].filter((key) => current.get(key) !== restored.get(key));
  return {
    kind: 'compared',
    changed: printable(differing.filter((key) => current.has(key))),
    recreated: printable(differing.filter((key) => !current.has(key))),
    deleted: printable([...current.keys()].filter((key) => !restored.has(key))),
  };
}

export function unknownLeasedKeyComparison(reason: string, known: ValueDigests): LeasedKeyComparison {
  return { kind: 'unknown', reason, keys: printable([...known.keys()]) };
}

function printable(keys: string[]): string[] {
  return keys.sort().map((key) => formatKey(Buffer.from(key, 'latin1')));
}
