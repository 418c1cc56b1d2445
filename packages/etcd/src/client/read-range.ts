/**
 * Reads keys and leases without loading the etcd3 library, for health checks and comparisons that run against a deadline.
 * The `data` commands use etcd3-keys.ts.
 */
import type { KeyPage, KeyValue, LeaseReader } from '../keys/key-client.js';
import { type KeyRange, wireRangeEnd } from '../keys/key-range.js';
import { KeyRecord } from '../keys/key-record.js';
import { encodeMessage, type ProtobufMessage } from '../protobuf.js';
import type { Rpc } from './rpc.js';

/** A page with one key cannot be split, so its size limit is above any practical `max-request-bytes`. */
const recordBytesMax = 256 * 1024 ** 2;
const leasesAtOnce = 32;
/** Sets `LeaseTimeToLiveRequest.keys`. */
const withKeys = 1n;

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
    revision: revisionOf(reply),
  };
}

/** Like `readRange`, but does not decode the keys. */
export async function readRecords(rpc: Rpc, query: RangeQuery): Promise<KeyPage<KeyRecord>> {
  const responseBytesMax = query.limit === 1 ? recordBytesMax : undefined;
  const reply = await rpc.call('KV/Range', rangeRequest(query), undefined, responseBytesMax);
  return {
    keys: reply.repeated(2).map((bytes) => new KeyRecord(bytes)),
    count: reply.number(4),
    revision: revisionOf(reply),
  };
}

export async function* listLeases(rpc: Rpc): ReturnType<LeaseReader['listLeases']> {
  const ids = (await rpc.call('Lease/LeaseLeases')).messages(2).map((lease) => lease.uint64(1));
  for (let at = 0; at < ids.length; at += leasesAtOnce)
    yield* await Promise.all(
      ids.slice(at, at + leasesAtOnce).map(async (id) => ({
        id: id.toString(16),
        keys: (await rpc.call('Lease/LeaseTimeToLive', encodeMessage(id, withKeys))).repeated(5),
      })),
    );
}

function revisionOf(reply: ProtobufMessage): string {
  return reply.message(1).decimal(3);
}

function rangeRequest(query: RangeQuery): Uint8Array {
  const flag = (isSet: boolean | undefined) => (isSet === true ? 1n : undefined);
  return encodeMessage(
    // etcd rejects an empty key. The smallest valid key is one zero byte.
    query.from.length === 0 ? Uint8Array.of(0) : query.from,
    wireRangeEnd(query),
    BigInt(query.limit ?? 0),
    BigInt(query.revision ?? 0),
    undefined,
    undefined,
    flag(query.serializable),
    flag(query.keysOnly),
    flag(query.countOnly),
  );
}
