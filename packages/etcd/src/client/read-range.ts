/**
 * Reads a key range without loading the etcd3 library, for health checks and comparisons that run against a deadline.
 * The `data` commands use etcd3-keys.ts.
 */
import type { KeyValue } from '../keys/key-client.js';
import type { KeyRange } from '../keys/key-range.js';
import { encodeMessage } from '../protobuf.js';
import { decodeResponseHeader } from './member-client.js';
import type { Rpc } from './rpc.js';

export interface RangeQuery extends KeyRange {
  /** Maximum number of keys to return. The default is no limit. */
  readonly limit?: number;
  /** The revision to read, in decimal. The default is the latest. */
  readonly revision?: string;
  /** Reads the member's local state, which works without quorum. */
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
}

export interface RangePage {
  /** The keys on this page, in ascending order. */
  readonly keys: readonly Omit<KeyValue, 'revision'>[];
  /** Whether the limit omitted any keys. */
  readonly more: boolean;
  /** The number of keys in the whole range. */
  readonly count: number;
  /** The store's latest revision, even if an older one was read. */
  readonly revision: string;
}

export async function readRange(rpc: Rpc, query: RangeQuery): Promise<RangePage> {
  const reply = await rpc.call('KV/Range', rangeRequest(query));
  const keys = reply.messages(2).map((kv) => ({
    key: kv.bytes(1),
    createRevision: kv.decimal(2),
    modRevision: kv.decimal(3),
    version: kv.decimal(4),
    value: kv.bytes(5),
    lease: kv.uint64(6).toString(16),
  }));
  return {
    keys,
    more: reply.flag(3),
    count: reply.number(4),
    revision: decodeResponseHeader(reply).revision,
  };
}

function rangeRequest(query: RangeQuery): Uint8Array {
  const flag = (isSet: boolean | undefined) => (isSet === true ? 1n : undefined);
  return encodeMessage(
    // etcd rejects an empty key. The smallest valid key is one zero byte.
    query.from.length === 0 ? Uint8Array.of(0) : query.from,
    query.end === 'toLast' ? Uint8Array.of(0) : query.end,
    BigInt(query.limit ?? 0),
    BigInt(query.revision ?? 0),
    undefined,
    undefined,
    flag(query.serializable),
    flag(query.keysOnly),
    flag(query.countOnly),
  );
}
