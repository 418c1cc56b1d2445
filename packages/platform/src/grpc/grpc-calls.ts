/**
 * Calls of a gRPC server that are answered with one message, over one HTTP/2 connection: for a command that asks a few questions
 * and ends. To load a library for it takes longer than all the answers. What the messages say does not belong here.
 */
import { type ClientHttp2Stream, connect } from 'node:http2';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import { assertOk, endOf, failureOf, headBytes, requestOn, unavailable } from './grpc-wire.js';

export interface GrpcServer {
  /** `https://host:port`. */
  readonly endpoint: string;
  /** PEM: whom to trust, and what to show. */
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface GrpcCalls {
  /**
   * Sends a request once, to a path such as `/etcdserverpb.KV/Range`. Throws an Error whose text begins as gRPC's own do, `14
   * UNAVAILABLE: `, where no answer comes.
   */
  call(path: string, request: Uint8Array, deadlineMs: number): Promise<Uint8Array>;
  /** Calls under way fail. May be called twice. */
  close(): void;
}

/** A list of members or a status has some kilobytes. */
const answerBytesMax = 4 * 1024 * 1024;

/** Parsing the credentials costs more than a handshake, and a command uses the same ones for every connection. */
let cached: { readonly pem: string; readonly secureContext: SecureContext } | undefined;

/** Dials at once. Throws where the PEM cannot be used. */
export function openGrpc({ endpoint, ca, cert, key }: GrpcServer): GrpcCalls {
  const pem = [ca, cert, key].join('\0');
  if (cached?.pem !== pem) cached = { pem, secureContext: createSecureContext({ ca, cert, key }) };
  const session = connect(endpoint, { secureContext: cached.secureContext, settings: { enablePush: false } });
  const lost = failureOf(session);
  let last: unknown = unavailable('the connection was closed');
  return {
    async call(path, request, deadlineMs) {
      if (session.destroyed) {
        // Where the server refuses our certificate, Node destroys the session without any event.
        await Promise.race([lost, nextTurn()]);
        throw last;
      }
      const stream = requestOn(session, path, request, { 'grpc-timeout': `${Math.ceil(deadlineMs)}m` });
      let timer: NodeJS.Timeout | undefined;
      const late = new Promise<never>((_, reject) => {
        timer = setTimeout(() => reject(tooLate(deadlineMs, session.connecting)), deadlineMs);
      });
      try {
        return await Promise.race([answerOn(stream), lost, late]);
      } catch (error) {
        last = error;
        // What happened to the connection says more than what that did to the stream.
        await Promise.race([lost, nextTurn()]);
        throw error;
      } finally {
        clearTimeout(timer);
        stream.destroy();
      }
    },
    close: () => session.destroy(),
  };
}

async function answerOn(stream: ClientHttp2Stream): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  stream.on('data', (chunk: Buffer) => {
    length += chunk.length;
    if (length <= answerBytesMax) chunks.push(chunk);
    else stream.destroy(new Error(`an answer of more than ${answerBytesMax} bytes`));
  });
  assertOk(await endOf(stream));
  const bytes = Buffer.concat(chunks);
  if (bytes.length < headBytes || bytes[0] !== 0 || bytes.readUInt32BE(1) !== bytes.length - headBytes)
    throw unavailable('the answer is not one message');
  return bytes.subarray(headBytes);
}

/** gRPC's words for a server that was never reached are others than for one that does not answer. */
function tooLate(deadlineMs: number, isConnecting: boolean): Error {
  const why = isConnecting
    ? `Deadline exceeded after ${deadlineMs} ms: no connection`
    : `context deadline exceeded after ${deadlineMs} ms`;
  return new Error(`4 DEADLINE_EXCEEDED: ${why}`);
}
