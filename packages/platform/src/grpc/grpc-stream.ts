/**
 * Makes a server-streaming gRPC call directly on a dedicated HTTP/2 connection. This avoids the overhead of a gRPC
 * library, which would dominate the cost of large transfers. Message encoding is left to the caller.
 */
import type { ClientHttp2Stream } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  assertGrpcOk,
  GrpcError,
  grpcStatus,
  grpcUnavailableError,
  leaveParser,
  messagePrefixBytes,
  openSession,
  readTrailers,
  sendGrpcRequest,
  watchSessionFailure,
} from './grpc-wire.js';

export interface GrpcCall {
  /** The server's URL, in the form `https://host:port` or `http://host:port`. */
  readonly endpoint: string;
  /** The trusted CA, client certificate and client key, in PEM format. Without `ca`, the public CAs are trusted. */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Additional request headers, such as etcd's auth token. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** The gRPC method path, such as `/etcdserverpb.Maintenance/Snapshot`. */
  readonly path: string;
  /** The encoded request message. */
  readonly request: Uint8Array;
}

/** Maximum size of one gRPC message. In practice, streamed messages are much smaller. */
const messageBytesMax = 16 * 1024 * 1024;
const batchBytes = 1024 * 1024;
/** The wait for more data. It is usually long enough for a full batch to arrive, and is well below any caller's timeout. */
const pauseMs = 50;

/**
 * Yields the response messages in order, in batches. To cancel the call, stop iterating or abort `signal`. If the
 * stream fails or ends early, throws GrpcError.
 */
export async function* grpcStream(call: GrpcCall, signal?: AbortSignal): AsyncGenerator<Uint8Array[]> {
  const session = openSession(call.endpoint, { ca: call.ca, cert: call.cert, key: call.key });
  const lost = watchSessionFailure(session);
  const close = () => leaveParser().then(() => session.destroy());
  const abort = () => void close();
  signal?.addEventListener('abort', abort);
  try {
    if (signal?.aborted === true) throw grpcUnavailableError('aborted');
    const stream = sendGrpcRequest(session, call.path, call.request, call.metadata);
    const end = readTrailers(stream);
    yield* messagesIn(stream, lost);
    const headers = await Promise.race([end, lost]);
    assertGrpcOk(headers);
  } finally {
    signal?.removeEventListener('abort', abort);
    await close();
  }
}

/** Splits the byte stream into batches of complete messages. */
async function* messagesIn(stream: ClientHttp2Stream, lost: Promise<never>): AsyncGenerator<Uint8Array[]> {
  const arrivals = new ChunkQueue(stream, lost);
  let rest: Buffer = Buffer.alloc(0);
  for (let chunks = await arrivals.next(); chunks.length > 0; chunks = await arrivals.next()) {
    const bytes = Buffer.concat([rest, ...chunks]);
    const messages: Uint8Array[] = [];
    let at = 0;
    while (bytes.length - at >= messagePrefixBytes) {
      const end = at + messagePrefixBytes + lengthIn(bytes.subarray(at, at + messagePrefixBytes));
      if (end > bytes.length) break;
      messages.push(bytes.subarray(at + messagePrefixBytes, end));
      at = end;
    }
    rest = bytes.subarray(at);
    if (messages.length > 0) yield messages;
  }
  if (rest.length > 0) throw grpcUnavailableError('the stream ended in the middle of a message');
}

/**
 * Batches incoming data, because awaiting each 16 KiB HTTP/2 frame separately uses too much CPU. Pauses the stream once
 * the buffer holds two full batches.
 */
class ChunkQueue {
  private chunks: Buffer[] = [];
  private bytes = 0;
  private ended = false;
  private failure: Error | undefined;
  private wake = () => {};

  constructor(
    private readonly stream: ClientHttp2Stream,
    private readonly lost: Promise<never>,
  ) {
    stream.on('data', (chunk: Buffer) => {
      this.chunks.push(chunk);
      this.bytes += chunk.length;
      if (this.bytes >= 2 * batchBytes) stream.pause();
      if (this.bytes >= batchBytes) this.wake();
    });
    stream.once('end', () => {
      this.ended = true;
      this.wake();
    });
    stream.once('error', (error) => {
      this.failure = grpcUnavailableError(error.message);
      this.wake();
    });
  }

  /**
   * Returns the next batch of data. An empty array means that the stream has ended; check the trailers to see whether
   * the call succeeded.
   */
  async next(): Promise<Buffer[]> {
    const isReady = () => this.bytes >= batchBytes || this.ended || this.failure !== undefined;
    if (!isReady()) {
      const ready = new Promise<void>((resolve) => {
        this.wake = resolve;
      });
      // Deliver a partial batch after a short wait, so that a slow stream still shows progress.
      await Promise.race([ready, this.lost, sleep(pauseMs)]);
      if (!isReady() && this.bytes === 0) return this.next();
    }
    // Prefer the connection error, which is more informative than the resulting stream error.
    if (this.failure !== undefined) await Promise.race([this.lost, sleep(pauseMs)]);
    if (this.failure !== undefined) throw this.failure;
    const { chunks } = this;
    this.chunks = [];
    this.bytes = 0;
    if (this.stream.isPaused()) this.stream.resume();
    return chunks;
  }
}

function lengthIn(head: Buffer): number {
  const length = head.readUInt32BE(1);
  if (head[0] !== 0 || length > messageBytesMax)
    throw new GrpcError(grpcStatus.unknown, 'the server sent an invalid or compressed message');
  return length;
}
