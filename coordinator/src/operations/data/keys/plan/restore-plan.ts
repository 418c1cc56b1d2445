/** Decides which keys `data restore` writes, and how many fit in a transaction. */
import type { GuardedPut, StoredKey } from '@etcd-agent/etcd';

export const keyDiffStates = [
  'missing',
  'changed',
  'identical',
  'leased',
  'controlsPostgres',
  'onlyInCluster',
] as const;
export type KeyDiffState = (typeof keyDiffStates)[number];

export interface LiveKey extends StoredKey {
  readonly modRevision: string;
}

/** One key in the source and in the cluster. At least one of the two is defined. */
export interface SourceAndLiveKey {
  readonly source: StoredKey | undefined;
  readonly live: LiveKey | undefined;
  /** Set for a key of Patroni or Stolon that must stay as it is. */
  readonly controlsPostgres?: true;
}

/**
 * A lease on either side excludes a key. Restoring it without its lease would make a lock or a registration permanent,
 * and overwriting it would detach it from its current lease.
 */
export function keyDiffStateOf({ source, live, controlsPostgres }: SourceAndLiveKey): KeyDiffState {
  if (controlsPostgres) return 'controlsPostgres';
  if (source === undefined) return 'onlyInCluster';
  if (source.lease !== '0' || (live !== undefined && live.lease !== '0')) return 'leased';
  if (live === undefined) return 'missing';
  return Buffer.compare(source.value, live.value) === 0 ? 'identical' : 'changed';
}

export function isWritten(pair: SourceAndLiveKey, overwrite: boolean): boolean {
  const state = keyDiffStateOf(pair);
  return state === 'missing' || (state === 'changed' && overwrite);
}

/** Returns the write for a key, or undefined if there is none. The bytes are copied, so that their page can be freed. */
export function guardedPutFor(pair: SourceAndLiveKey, overwrite: boolean): GuardedPut | undefined {
  if (!isWritten(pair, overwrite)) return undefined;
  const { key, value } = pair.source!;
  return { key: Buffer.from(key), value: Buffer.from(value), modRevision: pair.live?.modRevision ?? '0' };
}

export interface EtcdRequestLimits {
  readonly operations: number;
  readonly bytes: number;
}

/** Returns etcd's `max-txn-ops` and `max-request-bytes`, from the topology or etcd's defaults. */
export function etcdRequestLimits(etcd: {
  readonly maxRequestBytes?: number | undefined;
  readonly options?: Readonly<Record<string, string>> | undefined;
}): EtcdRequestLimits {
  return {
    operations: Number(etcd.options?.ETCD_MAX_TXN_OPS) || 128,
    bytes: etcd.maxRequestBytes ?? 1.5 * 1024 * 1024,
  };
}

/** A key appears in the comparison, the write and the read that identifies conflicts. The rest is protobuf framing. */
export function txnBytesPerKey(keyBytes: number, valueBytes: number): number {
  return 3 * keyBytes + valueBytes + 64;
}
