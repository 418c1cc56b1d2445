/** Connection setup, request framing and status handling shared by unary and streaming gRPC calls. */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type SecureClientSessionOptions,
} from 'node:http2';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** Message prefix: a one-byte compression flag and a four-byte length. */
export const messagePrefixBytes = 5;

/** HTTP/2 flow-control window. The default allows only 64 KiB per round trip. */
const windowBytes = 4 * 1024 * 1024;

/** Starts connecting. Each stream has a window, and so has the connection as a whole. */
export function openSession(endpoint: string, options: SecureClientSessionOptions): ClientHttp2Session {
  const settings = { initialWindowSize: windowBytes, enablePush: false };
  const session = connect(endpoint, { ...options, settings });
  session.once('remoteSettings', () => {
    if (!session.destroyed) session.setLocalWindowSize(windowBytes);
  });
  return session;
}

/**
 * Code that awaits a response resumes while Node's native HTTP/2 parser is still processing that frame. Destroying the
 * session there can free a stream that the parser then uses, which corrupts the heap. Await this first.
 */
export function leaveParser(): Promise<void> {
  return nextTurn();
}

/** Sends one framed gRPC request. `headers` are added to the standard headers. */
export function sendGrpcRequest(
  session: ClientHttp2Session,
  path: string,
  request: Uint8Array,
  headers: OutgoingHttpHeaders = {},
): ClientHttp2Stream {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  });
  stream.end(framed(request));
  return stream;
}

/** Returns a promise that rejects when the connection fails or closes. It never causes an unhandled rejection. */
export function watchSessionFailure(session: ClientHttp2Session): Promise<never> {
  const lost = new Promise<never>((_, reject) => {
    session.once('error', ({ message }) =>
      reject(
        grpcUnavailableError(
          session.connecting ? `No connection established. Last error: ${message}` : message,
        ),
      ),
    );
    session.once('close', () => reject(grpcUnavailableError('the connection was closed')));
  });
  lost.catch(() => {});
  return lost;
}

/** Resolves with the response headers, merged with the trailers if there are any. */
export function readTrailers(stream: ClientHttp2Stream): Promise<IncomingHttpHeaders> {
  let status: IncomingHttpHeaders = {};
  stream.once('response', (headers) => {
    status = headers;
  });
  const end = new Promise<IncomingHttpHeaders>((resolve, reject) => {
    stream.once('trailers', (trailers) => resolve({ ...status, ...trailers }));
    stream.once('close', () => resolve(status));
    stream.once('error', (error) =>
      reject(error instanceof ResponseTooLarge ? error : grpcUnavailableError(error.message)),
    );
  });
  end.catch(() => {});
  return end;
}

function framed(request: Uint8Array): Buffer {
  const head = Buffer.alloc(messagePrefixBytes);
  head.writeUInt32BE(request.length, 1);
  return Buffer.concat([head, request]);
}

/** gRPC status names, indexed by status code. */
const statusNames = [
  'OK',
  'CANCELLED',
  'UNKNOWN',
  'INVALID_ARGUMENT',
  'DEADLINE_EXCEEDED',
  'NOT_FOUND',
  'ALREADY_EXISTS',
  'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED',
  'FAILED_PRECONDITION',
  'ABORTED',
  'OUT_OF_RANGE',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
  'UNAUTHENTICATED',
];

export const grpcStatus = { unknown: 2, deadlineExceeded: 4, resourceExhausted: 8, unavailable: 14 } as const;

/** A failed call. The message has the standard form, such as `14 UNAVAILABLE: WHY`. */
export class GrpcError extends Error {
  constructor(
    readonly status: number,
    why: string,
  ) {
    super(`${status} ${statusNames[status] ?? 'UNKNOWN'}: ${why}`);
  }
}

/** The client canceled a call because the response exceeded its size limit. The status and wording are those of gRPC libraries. */
export class ResponseTooLarge extends GrpcError {
  constructor(bytesMax: number) {
    super(grpcStatus.resourceExhausted, `received message larger than max (${bytesMax} bytes)`);
  }
}

/** Throws GrpcError unless `grpc-status` is OK. A missing status means that the response was truncated. */
export function assertGrpcOk(headers: IncomingHttpHeaders): void {
  const status = headers['grpc-status'];
  if (status === '0') return;
  if (status === undefined)
    throw grpcUnavailableError(`the stream was cut off (HTTP ${String(headers[':status'])})`);
  throw new GrpcError(Number(status), decoded(String(headers['grpc-message'] ?? '')));
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function grpcUnavailableError(why: string): Error {
  return new GrpcError(grpcStatus.unavailable, why);
}
