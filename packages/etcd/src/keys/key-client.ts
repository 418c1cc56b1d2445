/**
 * The interface for binary-safe key access on one etcd member: count, list, read, write and delete. Implemented in
 * etcd3-keys.ts.
 */
import type { KeyRange } from './key-range.js';

/**
 * A key-value client for a single etcd endpoint. Calls have a deadline, are not retried, and throw EtcdError on
 * failure.
 */
export interface KeyClient {
  readonly endpoint: string;
  /** Counts keys with a linearizable read, without fetching them. Revision "0" means the latest. */
  count(range: KeyRange, revision: string): Promise<{ readonly count: number; readonly revision: string }>;
  /**
   * Returns the first `limit` keys in the range, without values, using a linearizable read. etcd scans the index for
   * the whole range, so a range with millions of keys is expensive regardless of the limit. Revision "0" means the
   * latest. Fails with `tooLarge` if the keys exceed the response size limit, and with `compacted` if `revision` is too
   * old.
   */
  page(range: KeyRange, limit: number, revision: string): Promise<KeyPage>;
  /** Like {@link page}, but includes the values. */
  pageWithValues(range: KeyRange, limit: number, revision: string): Promise<KeyPage<KeyMetadata & StoredKey>>;
  /**
   * Returns the lease ID of every leased key, indexed by {@link leaseMapKey}. Makes one request per lease. This is a
   * workaround for etcd 3.7, which omits lease IDs from key listings. Returns an empty map on versions whose listings
   * include the IDs.
   */
  leases(): Promise<ReadonlyMap<string, string>>;
  /** Fetches a key and its value with a linearizable read. */
  read(key: Uint8Array): Promise<KeyValue | undefined>;
  /**
   * Writes all keys in one transaction, or none if any key's revision differs from the expected one. Returns the puts
   * whose keys differ, so an empty result means success. Fails with `tooLarge` if the transaction exceeds
   * `max-request-bytes` or `max-txn-ops`.
   */
  putIfUnchanged(puts: readonly GuardedPut[]): Promise<readonly GuardedPut[]>;
  /** Deletes the whole range in one transaction. Safe to retry. */
  deleteRange(range: KeyRange): Promise<{ readonly deleted: number; readonly revision: string }>;
  /** Sends a request that the member answers from memory, without raft or the key store, so its time is the network's. */
  ping(paddingBytes: number): Promise<void>;
  /** Closes the connection and fails any calls in flight. Safe to call more than once. */
  close(): void;
}

export interface LeaseReader {
  /** Yields every lease with its keys. Makes one request per lease. */
  listLeases(): AsyncIterable<{ readonly id: string; readonly keys: readonly Uint8Array[] }>;
}

export interface GuardedPut {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The revision of the key's last write, or "0" if the key must not exist. */
  readonly modRevision: string;
}

/** A key's content, in a cluster or in a snapshot. */
export interface StoredKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The lease ID in hex, or "0" if there is none. */
  readonly lease: string;
}

export interface KeyPage<Key = KeyMetadata> {
  /** The keys on this page, in ascending order. */
  readonly keys: readonly Key[];
  /** The number of keys in the whole range. */
  readonly count: number;
  /** The store's revision as of this read. */
  readonly revision: string;
}

/** Key metadata. int64 values are kept as decimal strings. */
export interface KeyMetadata {
  readonly key: Uint8Array;
  readonly createRevision: string;
  readonly modRevision: string;
  /** The number of writes since the key was created. */
  readonly version: string;
  /** The lease ID in hex, or "0" if there is none. etcd 3.7 always reports "0" when listing keys without values. */
  readonly lease: string;
}

export interface KeyValue extends KeyMetadata {
  readonly value: Uint8Array;
  readonly revision: string;
}

/** Encodes a key for the {@link KeyClient.leases} map, since a Map compares byte arrays by identity. */
export function leaseMapKey(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1');
}
