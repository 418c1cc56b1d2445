/** The interface for taking a snapshot of one etcd member. Implemented in etcd3-snapshots.ts. */

/** Consecutive pieces of a snapshot. */
export interface SnapshotChunk {
  readonly pieces: readonly Uint8Array[];
  /** Database bytes remaining after this chunk, excluding the trailing 32-byte checksum. */
  readonly remainingBytes: number;
}

/**
 * Opens a server-streaming gRPC call and yields messages in batches as they arrive. On failure, throws an Error whose
 * message starts with the gRPC status. This function requires host I/O, so the caller must supply the implementation.
 */
export type OpenStream = (
  call: {
    readonly endpoint: string;
    readonly ca: string;
    readonly cert: string;
    readonly key: string;
    readonly path: string;
    readonly request: Uint8Array;
  },
  signal: AbortSignal,
) => AsyncIterable<readonly Uint8Array[]>;

/** A snapshot client for a single etcd endpoint. Failed calls throw EtcdError. */
export interface SnapshotClient {
  readonly endpoint: string;
  /**
   * Streams this member's current database, followed by etcd's checksum. Served locally, so it works without quorum.
   * The stream is lazy and buffers only a few pieces; ending the iteration cancels the call. Fails with `deadline` if
   * no data arrives for `stallMs`, and with `unreachable` if `signal` is aborted.
   */
  snapshot(stallMs: number, signal?: AbortSignal): AsyncIterable<SnapshotChunk>;
  /** Counts the keys at `revision` with a local read. Fails with `compacted` if the revision is too old. */
  countKeys(revision: string): Promise<number>;
  close(): void;
}
