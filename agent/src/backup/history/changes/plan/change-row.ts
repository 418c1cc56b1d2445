/** One line of `data log`: a put, or the deletes of one or more revisions. */
import { decodeLatin1, type StoredChange } from '@etcd-agent/etcd';
import { historyLimits } from '@etcd-agent/protocol';

/** Keys are latin1 strings here, which compare bytewise. `revision` and `key` are those of the oldest change. */
export interface ChangeRow {
  readonly revision: number;
  readonly lastRevision: number;
  readonly operation: StoredChange['operation'];
  readonly key: string;
  readonly lastKey: string;
  readonly prefix: string;
  readonly keys: number;
  /** The number of deleted keys that had a lease. */
  readonly leased: number;
  /** May be truncated. */
  readonly value: string;
  readonly valueBytes: number;
}

export function toChangeRow({ revision, operation, value, ...change }: StoredChange): ChangeRow {
  const key = decodeLatin1(change.key);
  return {
    revision,
    lastRevision: revision,
    operation,
    key,
    lastKey: key,
    prefix: key,
    keys: 1,
    leased: 0,
    value: decodeLatin1(value.subarray(0, historyLimits.valueBytesMax)),
    valueBytes: value.length,
  };
}

export function mergeChangeRows<T extends ChangeRow>(newer: T, older: ChangeRow): T {
  let length = 0;
  while (length < newer.prefix.length && newer.prefix[length] === older.prefix[length]) length += 1;
  return {
    ...newer,
    revision: older.revision,
    key: older.key,
    prefix: newer.prefix.slice(0, length),
    keys: newer.keys + older.keys,
    leased: newer.leased + older.leased,
  };
}

/** Returns the key, or the directory of several keys. It is never shorter than the prefix that was searched. */
export function displayKey({ prefix, keys }: ChangeRow, searchedBytes: number): string {
  const directoryBytes = prefix.lastIndexOf('/') + 1;
  return keys > 1 && directoryBytes > 1 ? prefix.slice(0, Math.max(searchedBytes, directoryBytes)) : prefix;
}
