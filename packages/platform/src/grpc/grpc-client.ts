/**
 * A minimal client for unary gRPC calls over one HTTP/2 connection. With a full gRPC library, a short-lived command
 * would spend more time loading the library than making calls. Message encoding is left to the caller.
 */
import type { ClientHttp2Stream } from 'node:http2';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import {
  assertGrpcOk,
  GrpcError,
  grpcStatus,
  grpcUnavailableError,
  leaveParser,
  messagePrefixBytes,
  openSession,
  ResponseTooLarge,
  readTrailers,
  sendGrpcRequest,
  watchSessionFailure,
} from './grpc-wire.js';

export interface GrpcTarget {
  /** The server's URL, in the form `https://host:port` or `http://host:port`. */
  readonly endpoint: string;
  /** The trusted CA, client certificate and client key, in PEM format. Without `ca`, the public CAs are trusted. */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Maximum response size. Defaults to 4 MiB. */
  readonly responseBytesMax?: number | undefined;
}

export interface GrpcClient {
  /**
   * Calls a gRPC method such as `/etcdserverpb.KV/Range`. Does not retry. On failure, throws GrpcError.
   */
  call(
    path: string,
    request: Uint8Array,
    deadlineMs: number,
    metadata?: Readonly<Record<string, string>>,
    responseBytesMax?: number,
  ): Promise<Uint8Array>;
  /** Closes the connection and fails any calls in flight. Safe to call more than once. */
  close(): void;
}

/** Default maximum response size. A member list or status response is only a few kilobytes. */
const responseBytesDefault = 4 * 1024 * 1024;

/**
 * The most recently created TLS context. Parsing the credentials takes longer than a TLS handshake, so the context is
 * cached. One entry is enough, because a CLI command uses the same credentials for every connection.
 */
let cached: { readonly pem: string; readonly secureContext: SecureContext } | undefined;

/** Creates a gRPC client and starts connecting immediately. Throws if the PEM data is invalid. */
export function openGrpcClient(server: GrpcTarget): GrpcClient {
  return openGrpcConnection(server);
}

export interface GrpcConnection extends GrpcClient {
  /** A `closed` connection accepts no further calls, but may still complete those in flight. */
  state(): 'connecting' | 'open' | 'closed';
}

/** Like `openGrpcClient`, but also reports the state of the connection. */
export function openGrpcConnection({
  endpoint,
  ca,
  cert,
  key,
  responseBytesMax = responseBytesDefault,
}: GrpcTarget): GrpcConnection {
  const pem = [ca, cert, key].join('\0');
  if (cached?.pem !== pem) cached = { pem, secureContext: createSecureContext({ ca, cert, key }) };
  const attempt = new AbortController();
  const options = { secureContext: cached.secureContext, signal: attempt.signal };
  const session = openSession(endpoint, options);
  const lost = watchSessionFailure(session);
  // Calls do not wait on `lost` itself, because each wait would retain memory until the session ends.
  const inFlight = new Set<(error: unknown) => void>();
  let reason: unknown;
  lost.catch((error: unknown) => {
    reason = error;
    for (const fail of inFlight) fail(error);
  });
  let last: unknown = grpcUnavailableError('the connection was closed');
  return {
    async call(path, request, deadlineMs, metadata, bytesMax = responseBytesMax) {
      if (session.destroyed) {
        // Give Node.js a moment to report why the connection closed. Do not wait indefinitely, because it emits no
        // error if the server rejected our certificate.
        await nextTurn();
        throw reason ?? last;
      }
      const stream = sendGrpcRequest(session, path, request, {
        ...metadata,
        'grpc-timeout': `${Math.ceil(deadlineMs)}m`,
      });
      let timer: NodeJS.Timeout | undefined;
      let fail = (_: unknown) => {};
      try {
        return await new Promise<Uint8Array>((resolve, reject) => {
          fail = reject;
          inFlight.add(fail);
          timer = setTimeout(() => reject(tooLate(deadlineMs, session.connecting)), deadlineMs);
          readResponse(stream, bytesMax).then(resolve, reject);
        });
      } catch (error) {
        last = error;
        // Prefer the connection error, which is more informative than the resulting stream error.
        await nextTurn();
        throw reason ?? error;
      } finally {
        clearTimeout(timer);
        inFlight.delete(fail);
        await leaveParser();
        stream.destroy();
      }
    },
    state: () =>
      session.destroyed || session.closed ? 'closed' : session.connecting ? 'connecting' : 'open',
    close() {
      last = grpcUnavailableError('the connection was closed');
      const { connecting } = session;
      session.destroy();
      // Otherwise, the socket would stay open until a frozen server completes the handshake.
      if (connecting) attempt.abort();
    },
  };
}

async function readResponse(stream: ClientHttp2Stream, responseBytesMax: number): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  stream.on('data', (chunk: Buffer) => {
    length += chunk.length;
    if (length <= responseBytesMax) chunks.push(chunk);
    else stream.destroy(new ResponseTooLarge(responseBytesMax));
  });
  assertGrpcOk(await readTrailers(stream));
  const bytes = Buffer.concat(chunks);
  if (
    bytes.length < messagePrefixBytes ||
    bytes[0] !== 0 ||
    bytes.readUInt32BE(1) !== bytes.length - messagePrefixBytes
  )
    throw grpcUnavailableError('the response is not a single gRPC message');
  return bytes.subarray(messagePrefixBytes);
}

/**
 * Builds a standard gRPC DEADLINE_EXCEEDED error. The message says whether the call timed out while connecting or while
 * waiting for the response.
 */
function tooLate(deadlineMs: number, isConnecting: boolean): Error {
  const why = isConnecting
    ? `Deadline exceeded after ${deadlineMs} ms: no connection`
    : `context deadline exceeded after ${deadlineMs} ms`;
  return new GrpcError(grpcStatus.deadlineExceeded, why);
}
