/** Implements {@link KeyClient} with the etcd3 library. */
import type { IKeyValue } from 'etcd3';
import type {
  GuardedPut,
  KeyClient,
  KeyMetadata,
  KeyPage,
  KeyValue,
  LeaseReader,
  StoredKey,
} from '../keys/key-client.js';
import { leaseMapKey } from '../keys/key-client.js';
import { type KeyRange, wireRangeEnd } from '../keys/key-range.js';
import { encodeMessage } from '../protobuf.js';
import { featuresOf, parseEtcdVersion } from '../versions/versions.js';
import { EtcdError } from './admin.js';
import { bufferOf, etcd3Transport, withEtcd3 } from './etcd3-client.js';
import { createMemberClient } from './member-client.js';
import { listLeases } from './read-range.js';
import { type EtcdConnection, openRpc, type Rpc } from './rpc.js';

/** A field number that `MemberListRequest` does not define, so etcd skips its content. */
const paddingField = 100;

interface KeyConnection extends EtcdConnection {
  /**
   * Maximum response size, in bytes. Larger responses are rejected with a `tooLarge` error before they are read into
   * memory.
   */
  readonly responseBytesMax: number;
}

/** Creates a {@link KeyClient}. Connection behavior and errors are the same as for `connectEtcd`. */
export async function connectKeyClient(connection: KeyConnection): Promise<KeyClient & LeaseReader> {
  return new Etcd3Keys(openRpc(connection, await etcd3Transport(connection.responseBytesMax)));
}

class Etcd3Keys implements KeyClient, LeaseReader {
  readonly endpoint: string;

  constructor(private readonly rpc: Rpc) {
    this.endpoint = rpc.endpoint;
  }

  count(range: KeyRange, revision: string): Promise<{ readonly count: number; readonly revision: string }> {
    return withEtcd3(this.rpc, async ({ kv }) => {
      const reply = await kv.range({ ...bounds(range), revision, count_only: true });
      return { count: Number(reply.count), revision: reply.header.revision };
    });
  }

  page(range: KeyRange, limit: number, revision: string): Promise<KeyPage> {
    return withEtcd3(this.rpc, async ({ kv }) => {
      // Do not request a sort order, because etcd 3.4 and older would then read the whole range before applying the
      // limit. Results are sorted by key anyway.
      const reply = await kv.range({ ...bounds(range), limit, revision, keys_only: true });
      return {
        keys: reply.kvs.map(metadataOf),
        count: Number(reply.count),
        revision: reply.header.revision,
      };
    });
  }

  pageWithValues(
    range: KeyRange,
    limit: number,
    revision: string,
  ): Promise<KeyPage<KeyMetadata & StoredKey>> {
    return withEtcd3(this.rpc, async ({ kv }) => {
      const reply = await kv.range({ ...bounds(range), limit, revision });
      return {
        keys: reply.kvs.map((each) => Object.assign(metadataOf(each), { value: each.value })),
        count: Number(reply.count),
        revision: reply.header.revision,
      };
    });
  }

  async leases(): Promise<ReadonlyMap<string, string>> {
    const found = new Map<string, string>();
    const version = parseEtcdVersion((await createMemberClient(this.rpc).status()).version);
    if (version === undefined || featuresOf(version).keysOnlyReportsLease) return found;
    for await (const { id, keys } of this.listLeases())
      for (const key of keys) found.set(leaseMapKey(key), id);
    return found;
  }

  listLeases(): ReturnType<LeaseReader['listLeases']> {
    return listLeases(this.rpc);
  }

  read(key: Uint8Array): Promise<KeyValue | undefined> {
    return withEtcd3(this.rpc, async ({ kv }) => {
      const reply = await kv.range({ key: Buffer.from(key) });
      const [found] = reply.kvs;
      if (found === undefined) return undefined;
      return { ...metadataOf(found), value: found.value, revision: reply.header.revision };
    });
  }

  putIfUnchanged(puts: readonly GuardedPut[]): Promise<readonly GuardedPut[]> {
    return withEtcd3(this.rpc, async ({ kv }) => {
      // A single key needs no read to identify the conflict, which leaves more of the request for a large value.
      const isSingle = puts.length === 1;
      const reply = await kv
        .txn({
          compare: puts.map(({ key, modRevision }) => ({
            key: bufferOf(key),
            target: 'Mod',
            result: 'Equal',
            mod_revision: modRevision,
          })),
          success: puts.map(({ key, value }) => ({
            request_put: { key: bufferOf(key), value: bufferOf(value) },
          })),
          failure: isSingle
            ? []
            : puts.map(({ key }) => ({ request_range: { key: bufferOf(key), keys_only: true } })),
        })
        .catch((error: unknown) => {
          if (!/too many operations in txn request/.test(String(error))) throw error;
          throw new EtcdError('tooLarge', this.endpoint, 'the transaction exceeds max-txn-ops', error);
        });
      if (reply.succeeded) return [];
      const current = reply.responses.map(({ response_range }) => response_range.kvs[0]?.mod_revision ?? '0');
      const conflicts = puts.filter(({ modRevision }, at) => modRevision !== current[at]);
      return conflicts.length > 0 ? conflicts : puts;
    });
  }

  deleteRange(range: KeyRange): Promise<{ readonly deleted: number; readonly revision: string }> {
    return withEtcd3(this.rpc, async ({ kv }) => {
      const reply = await kv.deleteRange(bounds(range));
      return { deleted: Number(reply.deleted), revision: reply.header.revision };
    });
  }

  async ping(paddingBytes: number): Promise<void> {
    const omitted = Array.from({ length: paddingField - 1 }, () => undefined);
    await this.rpc.call('Cluster/MemberList', encodeMessage(...omitted, new Uint8Array(paddingBytes)));
  }

  close(): void {
    this.rpc.close();
  }
}

function bounds(range: KeyRange): { key: Buffer; range_end: Buffer } {
  return { key: Buffer.from(range.from), range_end: Buffer.from(wireRangeEnd(range)) };
}

function metadataOf(kv: IKeyValue): KeyMetadata {
  return {
    key: kv.key,
    createRevision: kv.create_revision,
    modRevision: kv.mod_revision,
    version: kv.version,
    lease: leaseId(kv.lease),
  };
}

function leaseId(text: string): string {
  return BigInt.asUintN(64, BigInt(text)).toString(16);
}
