/** One HTTP request and its response, with time limits. Redirects are never followed. */
import { once } from 'node:events';
import {
  type Agent,
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request,
} from 'node:http';
import { isOffsiteError, OffsiteError } from '../formats/offsite-error.js';
import { connectionError } from './connection.js';

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The caller must iterate over it, at least in part, to release the connection. */
  readonly body: AsyncIterable<Buffer>;
}

export interface HttpTimeouts {
  /** The longest time without any traffic. */
  readonly idleMs: number;
  /** The longest time for one request, or for each 8 MiB of a download. */
  readonly requestMs: number;
  readonly signal?: AbortSignal | undefined;
}

const progressBytes = 8 * 1024 * 1024;
/** Writing in slices limits the copy that TLS makes, and each completed slice resets the idle timer. */
const sliceBytes = 256 * 1024;
/** Some servers ignore `Expect: 100-continue`. */
const continueMsMax = 1_000;

export async function sendHttpRequest(
  agent: Agent,
  http: HttpRequest,
  limits: HttpTimeouts,
): Promise<HttpResponse> {
  const { method, url, body } = http;
  // A server that rejects a large body closes the connection, and the write error would hide its explanation.
  const expectsContinue = body.length > sliceBytes;
  const outgoing = request({
    agent,
    method,
    // The agent chooses the address and the protocol.
    path: `${url.pathname}${url.search}`,
    headers: {
      ...http.headers,
      host: url.host,
      ...(method === 'PUT' || method === 'POST' ? { 'content-length': body.length } : {}),
      ...(expectsContinue ? { expect: '100-continue' } : {}),
    },
  });
  const finished = new AbortController();
  const end = (reason?: unknown) => {
    finished.abort(reason);
    clearTimeout(deadline);
    limits.signal?.removeEventListener('abort', cancel);
    if (reason !== undefined || !outgoing.writableFinished) outgoing.destroy();
  };
  const cancel = () => end(limits.signal?.reason);
  const deadline = setTimeout(
    () => end(timeout('the request did not finish in', limits.requestMs)),
    limits.requestMs,
  );
  limits.signal?.addEventListener('abort', cancel);
  if (limits.signal?.aborted) cancel();
  outgoing.setTimeout(limits.idleMs, () => end(timeout('the server did not respond for', limits.idleMs)));
  outgoing.on('error', (error) => end(isOffsiteError(error) ? error : connectionError(error)));
  // The request's error event or the response reports a failed send.
  send(outgoing, body, expectsContinue, finished.signal).catch(() => {});

  const [incoming] = (await once(outgoing, 'response', { signal: finished.signal }).catch(() => {
    throw finished.signal.reason;
  })) as [IncomingMessage];
  async function* receive(): AsyncGenerator<Buffer> {
    let received = 0;
    try {
      for await (const chunk of incoming as AsyncIterable<Buffer>) {
        received += chunk.length;
        if (received % progressBytes < chunk.length) deadline.refresh();
        yield chunk;
      }
      finished.signal.throwIfAborted();
    } catch (error) {
      throw finished.signal.aborted ? finished.signal.reason : connectionError(error);
    } finally {
      end();
    }
  }
  return { status: incoming.statusCode ?? 0, headers: incoming.headers, body: receive() };
}

/** Reads the body, but stops as soon as it is longer than `bytesMax`. */
export async function readUpTo(body: AsyncIterable<Buffer>, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of body) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > bytesMax) break;
  }
  return Buffer.concat(chunks);
}

async function send(
  outgoing: ClientRequest,
  body: Uint8Array,
  expectsContinue: boolean,
  signal: AbortSignal,
) {
  if (expectsContinue) {
    outgoing.flushHeaders();
    await new Promise((resolve) => {
      outgoing.once('continue', resolve);
      setTimeout(resolve, continueMsMax).unref();
    });
  }
  let offset = 0;
  for (; offset + sliceBytes < body.length; offset += sliceBytes) {
    signal.throwIfAborted();
    if (!outgoing.write(body.subarray(offset, offset + sliceBytes)))
      await once(outgoing, 'drain', { signal });
  }
  if (!signal.aborted) outgoing.end(body.subarray(offset));
}

function timeout(what: string, ms: number): OffsiteError {
  return new OffsiteError(
    'timeout',
    `${what} ${ms / 1000} s`,
    'The storage server is overloaded or hanging, or the network is dropping traffic. Check the server.',
  );
}
