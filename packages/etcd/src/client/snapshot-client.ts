/**
 * Takes a snapshot of one etcd member. The stream does not use the etcd3 library, whose snapshot call uses twice as much
 * CPU as etcdctl and sends no auth token.
 */

import { encodeMessage, ProtobufMessage } from '../protobuf.js';
import { EtcdError } from './admin.js';
import { etcd3Transport } from './etcd3-client.js';
import { toEtcdError } from './etcd3-errors.js';
import { readRange } from './read-range.js';
import { type EtcdConnection, grpcMethodPath, openRpc, type Rpc, type RpcMetadata } from './rpc.js';

export interface SnapshotChunk {
  readonly pieces: readonly Uint8Array[];
  /** Database bytes remaining after this chunk, excluding the trailing 32-byte checksum. */
  readonly remainingBytes: number;
}

/**
 * Opens a server-streaming gRPC call and yields messages in batches as they arrive. On failure, throws an Error whose
 * message starts with the gRPC status. The caller supplies the implementation, because it requires network I/O.
 */
export type RpcStreamFactory<Server = unknown> = (
  call: Server & { readonly path: string; readonly request: Uint8Array; readonly metadata: RpcMetadata },
  signal: AbortSignal,
) => AsyncIterable<readonly Uint8Array[]>;

/** A snapshot client for a single etcd endpoint. Failed calls throw EtcdError. */
export interface SnapshotClient {
  readonly endpoint: string;
  /**
   * Streams this member's database, followed by etcd's checksum. The request is served locally, so it works without
   * quorum. Data is fetched on demand with minimal buffering, and stopping the iteration cancels the request. Fails
   * with a `deadline` error if no data arrives for `stallMs`, or an `unreachable` error if `signal` is aborted.
   */
  snapshot(stallMs: number, signal?: AbortSignal): AsyncIterable<SnapshotChunk>;
  /**
   * Counts the keys at `revision`, reading from this member's local state. Fails with a `compacted` error if that
   * revision has been compacted.
   */
  countKeys(revision: string): Promise<number>;
  close(): void;
}

/**
 * Creates a {@link SnapshotClient}. Connection behavior and errors are the same as for `connectEtcd`, except that the
 * deadline does not apply to the snapshot stream.
 */
export async function connectSnapshotClient(
  connection: EtcdConnection,
  openStream: RpcStreamFactory<Pick<EtcdConnection, 'endpoint' | 'ca' | 'cert' | 'key'>>,
): Promise<SnapshotClient> {
  const { endpoint, ca, cert, key } = connection;
  const rpc = openRpc(connection, await etcd3Transport());
  return createSnapshotClient(rpc, (call, signal) =>
    openStream({ endpoint, ca, cert, key, ...call }, signal),
  );
}

export function createSnapshotClient(rpc: Rpc, openStream: RpcStreamFactory): SnapshotClient {
  return {
    endpoint: rpc.endpoint,
    async *snapshot(stallMs, signal) {
      // etcd checks the token before it sends the first chunk.
      const { chunks, first } = await rpc.authorized(async (metadata) => {
        const call = { path: grpcMethodPath('Maintenance/Snapshot'), request: encodeMessage(), metadata };
        const chunks = chunksOf(
          rpc.endpoint,
          (streamSignal) => openStream(call, streamSignal),
          stallMs,
          signal,
        );
        return { chunks, first: await chunks.next() };
      });
      try {
        if (first.done !== true) yield first.value;
        yield* chunks;
      } finally {
        await chunks.return(undefined);
      }
    },
    async countKeys(revision) {
      const allKeys = { from: Uint8Array.of(0), end: 'toLast' } as const;
      return (await readRange(rpc, { ...allKeys, revision, countOnly: true, serializable: true })).count;
    },
    close: () => rpc.close(),
  };
}

async function* chunksOf(
  endpoint: string,
  openStream: (signal: AbortSignal) => ReturnType<RpcStreamFactory>,
  stallMs: number,
  signal: AbortSignal | undefined,
): AsyncGenerator<SnapshotChunk> {
  const stalled = new AbortController();
  const watch = () => setTimeout(() => stalled.abort(), stallMs);
  let watching = watch();
  const streamSignal = signal === undefined ? stalled.signal : AbortSignal.any([stalled.signal, signal]);
  try {
    for await (const messages of openStream(streamSignal)) {
      clearTimeout(watching);
      const replies = messages.map((message) => new ProtobufMessage(message));
      // The idle timer is stopped during the `yield`, so a slow consumer cannot cause a timeout.
      yield {
        pieces: replies.map((reply) => reply.bytes(3)),
        remainingBytes: replies.at(-1)!.number(2),
      };
      watching = watch();
    }
  } catch (error) {
    if (stalled.signal.aborted)
      throw new EtcdError('deadline', endpoint, `no data received for ${stallMs} ms`, error);
    throw toEtcdError(endpoint, error);
  } finally {
    clearTimeout(watching);
  }
}
